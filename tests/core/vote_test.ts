import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../core/configuration.ts";
import { checkVote, isAsUpToDate, recordVote, whyNoVote } from "../../core/vote.ts";
import { after, EARLY, entry, follower, FROM_1, LAST, outputs, preCandidate } from "./nodes.ts";

describe("Voting", () => {
  const VOTE = { type: "RequestVote", ...FROM_1, last: LAST, transfer: false } as const;
  const PRE_VOTE = { ...VOTE, type: "RequestPreVote" } as const;

  it("names the reason against a request of each term", () => {
    for (const request of [VOTE, PRE_VOTE]) {
      const reasons = [0, 1, 2, 3].map((term) =>
        O.toNullable(whyNoVote(follower({ lead: O.some(3) }), { ...request, term }))?.type
      );
      assertEquals(reasons, ["InvalidTerm", "StaleTerm", "LeaderKnown", "LeaderActive"]);
    }
  });

  it("only a pre-vote for a later term disregards the node's vote", () => {
    const node = follower({ vote: O.some(3) });
    assertEquals([VOTE, PRE_VOTE].map((request) => E.isRight(checkVote(node, { ...request, term: 3 }))), [false, true]);
  });

  it("compares logs by term, and then by index", () => {
    const ends = [entry(1, 3), entry(5, 2), entry(4, 2), entry(9, 1)];
    assertEquals(ends.map((last) => isAsUpToDate(last, { index: 5, term: 2 })), [true, true, false, false]);
  });

  it("counts the first response of a voter", () => {
    assertEquals(recordVote(recordVote([], 1, false), 1, true), [{ from: 1, granted: false }]);
  });

  it("a better rival's earlier support no longer counts", () => {
    const node = preCandidate({ election: { early: EARLY } }, [{ from: 1, granted: true }, { from: 2, granted: true }]);
    assertEquals(after(node, { ...PRE_VOTE, term: 3 }).own, [{ from: 2, granted: true }, { from: 1, granted: false }]);
  });

  it("a node goes first only against a rival for the same term with the same log", () => {
    const grants = (changes: object) =>
      O.isNone(whyNoVote(preCandidate({ election: { early: EARLY } }), { ...PRE_VOTE, from: 3, term: 3, ...changes }));
    assertEquals([{}, { term: 4 }, { last: { index: 1, term: 2 } }].map(grants), [false, true, true]);
  });

  it("a removed node reports its commit index only to a candidate whose log is behind", () => {
    const configuration = ofVoters(1, 3);
    assertEquals(outputs(follower({ configuration }), { ...VOTE, last: { index: 0, term: 0 } }), [
      "RequestVoteResponse",
      "CommitNotice",
    ]);
    assertEquals(outputs(follower({ configuration, vote: O.some(3) }), VOTE), ["RequestVoteResponse"]);
  });
});
