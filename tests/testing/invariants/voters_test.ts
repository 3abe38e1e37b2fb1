import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { ORIGIN } from "../../../core/entry.ts";
import type { Message, Outbox } from "../../../core/mod.ts";
import { ownProgress, unknownProgress } from "../../../core/progress.ts";
import {
  matchesOnlyGrow,
  onlyVotersCampaign,
  votersAreLoyal,
  votersWait,
} from "../../../effects/testing/invariants/mod.ts";
import { assertViolation, follower, History, leader, vote } from "./history.ts";

const REQUEST: Message = { type: "RequestVote", from: 2, to: 1, term: 3, last: ORIGIN, transfer: false };

function persist(...then: Extract<Outbox[number], { type: "Persist" }>["then"]): Outbox {
  return [{ type: "Persist", hardState: O.none, entries: [], snapshot: O.none, sync: true, then }];
}

describe("A vote restarts the election timer", () => {
  it("accepts a refusal that leaves the timer running", () => {
    const history = new History(votersWait()).start(follower(1, { term: 3, electionElapsed: 7 }));
    history.step(follower(1, { term: 3, electionElapsed: 7 }), REQUEST, persist(vote(1, 2, 3, false)));
    history.step(follower(1, { term: 3, vote: O.some(2) }), REQUEST, persist(vote(1, 2, 3)));
  });

  it("reports a grant that leaves the timer running", () => {
    const history = new History(votersWait()).start(follower(1, { term: 3, electionElapsed: 7 }));
    const impatient = follower(1, { term: 3, vote: O.some(2), electionElapsed: 7 });
    assertViolation(
      () => history.step(impatient, REQUEST, persist(vote(1, 2, 3))),
      "node 1 voted for node 2 without resetting its election timer (7 ticks)",
    );
  });
});

describe("No vote against a known leader", () => {
  it("accepts a vote in the next term", () => {
    const history = new History(votersAreLoyal()).start(follower(1, { term: 2, lead: O.some(3) }));
    history.step(follower(1, { term: 3, vote: O.some(2) }), REQUEST, persist(vote(1, 2, 3)));
  });

  it("reports a vote in the leader's term", () => {
    const history = new History(votersAreLoyal()).start(follower(1, { term: 3, lead: O.some(3) }));
    assertViolation(
      () => history.step(follower(1, { term: 3, vote: O.some(2) }), REQUEST, persist(vote(1, 2, 3))),
      "node 1 voted for node 2 while following node 3 in term 3",
    );
  });
});

describe("Only voters campaign", () => {
  it("accepts a voter's campaign", () => {
    const history = new History(onlyVotersCampaign()).start(follower(1));
    history.step({ ...follower(1, { term: 1 }), role: "candidate", own: [] }).step(follower(4)).step(follower(4));
  });

  it("reports a non-voter's campaign", () => {
    const history = new History(onlyVotersCampaign()).start(follower(4));
    assertViolation(
      () => history.step({ ...follower(4, { term: 1 }), role: "preCandidate", own: [] }),
      "node 4 campaigned in term 1, but is not a voter",
    );
  });
});

describe("matchesOnlyGrow()", () => {
  const knows = (match: number) => ({
    progress: [ownProgress(9), { ...unknownProgress(9), match }, unknownProgress(1)],
  });

  it("accepts a reset in a new term", () => {
    const first = leader(1, { term: 1 }, knows(5));
    const { configuration } = first;
    const history = new History(matchesOnlyGrow()).start(first);
    history.step(leader(1, { term: 1, configuration }, knows(6)));
    history.step(leader(1, { term: 2, configuration }, knows(0)));
  });

  it("reports a decrease within a term", () => {
    const first = leader(1, { term: 1 }, knows(5));
    const { configuration } = first;
    const history = new History(matchesOnlyGrow()).start(first);
    assertViolation(
      () => history.step(leader(1, { term: 1, configuration }, knows(4))),
      "leader 1 lowered the match index of node 2 from 5 to 4",
    );
  });
});
