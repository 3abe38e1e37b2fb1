import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../../core/mod.ts";
import { electionSafety, electionsHaveMajorities, oneVotePerTerm } from "../../../effects/testing/invariants/mod.ts";
import { assertViolation, follower, History, leader, vote } from "./history.ts";

describe("Election Safety", () => {
  it("accepts one leader in each term", () => {
    const history = new History(electionSafety());
    history.step(leader(1, { term: 1 })).step(leader(1, { term: 1, commit: 1 })).step(leader(2, { term: 2 }));
  });

  it("reports two leaders of a term", () => {
    const history = new History(electionSafety()).step(leader(1, { term: 2 }));
    assertViolation(
      () => history.step(leader(3, { term: 2 })),
      "node 1 (start 1) and node 3 (start 1) both lead term 2",
    );
  });

  it("reports a leader that restarts after a crash and leads the same term again", () => {
    const history = new History(electionSafety()).step(leader(1, { term: 2 })).lose(1, "power");
    history.start(follower(1, { term: 2 }));
    assertViolation(
      () => history.step(leader(1, { term: 2 })),
      "node 1 (start 1) and node 1 (start 2) both lead term 2",
    );
  });

  it("reports a leader that moves to a term that already has a leader", () => {
    const history = new History(electionSafety()).step(leader(2, { term: 3 })).step(leader(1, { term: 2 }));
    assertViolation(
      () => history.step(leader(1, { term: 3 })),
      "node 2 (start 1) and node 1 (start 1) both lead term 3",
    );
  });
});

describe("A node votes once in a term", () => {
  it("accepts a new vote in the next term", () => {
    const history = new History(oneVotePerTerm());
    history.step(follower(1, { term: 1, vote: O.some(2) })).step(follower(1, { term: 1, vote: O.some(2), commit: 1 }));
    history.step(follower(1, { term: 2 })).step(follower(1, { term: 2, vote: O.some(3) }));
    history.release(vote(1, 2, 1), vote(1, 2, 1), vote(1, 3, 2), vote(1, 2, 2, false));
  });

  it("reports a changed vote", () => {
    const history = new History(oneVotePerTerm()).step(follower(1, { term: 1 }));
    history.step(follower(1, { term: 1, vote: O.some(2) }));
    const other = follower(1, { term: 1, vote: O.some(3) });
    assertViolation(() => history.step(other), "in term 1, node 1 changed its vote from 2 to 3");
  });

  it("reports a cleared vote", () => {
    const history = new History(oneVotePerTerm()).step(follower(1, { term: 1 }));
    history.step(follower(1, { term: 1, vote: O.some(2) }));
    assertViolation(
      () => history.step(follower(1, { term: 1 })),
      "in term 1, node 1 changed its vote from 2 to nobody",
    );
  });

  it("reports a second grant, even after a crash", () => {
    const history = new History(oneVotePerTerm()).release(vote(1, 2, 4)).lose(1, "power").start(follower(1));
    assertViolation(() => history.release(vote(1, 3, 4)), "in term 4, node 1 voted for both node 2 and node 3");
  });
});

describe("An election has a majority of votes", () => {
  const joint = { ...ofVoters(1, 2, 3), votersOutgoing: [1, 4, 5], members: [1, 2, 3, 4, 5] };

  it("accepts two votes out of three", () => {
    const history = new History(electionsHaveMajorities()).step(follower(1, { term: 1 }), vote(1, 1, 1));
    history.release(vote(2, 1, 1)).step(leader(1, { term: 1 }));
  });

  it("reports the leader that only voted for itself", () => {
    const history = new History(electionsHaveMajorities()).step(follower(1, { term: 1 }), vote(1, 1, 1));
    history.release(vote(2, 1, 1, false));
    assertViolation(
      () => history.step(leader(1, { term: 1 })),
      "node 1 leads term 1 without votes from a majority of nodes 1, 2, 3 (only [1])",
    );
  });

  it(
    "reports votes of another term, of other candidates and of nodes that do not vote",
    () => {
      const history = new History(electionsHaveMajorities()).step(follower(1, { term: 2 }), vote(1, 1, 2));
      history.release(vote(2, 1, 1), vote(3, 2, 2), vote(4, 1, 2));
      assertViolation(
        () => history.step(leader(1, { term: 2 })),
        "node 1 leads term 2 without votes from a majority of nodes 1, 2, 3 (only [1])",
      );
    },
  );

  it("requires both majorities of a joint configuration", () => {
    const history = new History(electionsHaveMajorities()).step(follower(1, { term: 1 }), vote(1, 1, 1));
    history.release(vote(2, 1, 1), vote(3, 1, 1));
    assertViolation(
      () => history.step(leader(1, { term: 1, configuration: joint })),
      "node 1 leads term 1 without votes from a majority of nodes 1, 4, 5 (only [1])",
    );
    history.release(vote(5, 1, 1)).step(follower(1, { term: 1 })).step(leader(1, { term: 1, configuration: joint }));
  });
});
