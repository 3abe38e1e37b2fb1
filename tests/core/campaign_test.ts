import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { campaign, isPromotable } from "../../core/campaign.ts";
import { ofVoters } from "../../core/configuration.ts";
import type { Node } from "../../core/node.ts";
import { after, candidate, EARLY, follower, FROM_1, leader, outputs, preCandidate, SNAPSHOT } from "./nodes.ts";

describe("Campaigning", () => {
  it("names the reason why a node does not campaign", () => {
    const announced = (term: number) => follower({ election: { announced: O.some({ term, remainingMs: 1 }) } });
    const rows = [
      [leader(), "election", "AlreadyLeader"],
      [follower({ status: { corrupt: true } }), "election", "Corrupt"],
      [follower({ election: { promisedMs: 1 } }), "election", "Promised"],
      [follower({ status: { stalled: true } }), "transfer", "Stalled"],
      [follower({ status: { stalled: true } }), "election", "campaigns"],
      [announced(3), "election", "HigherTermAnnounced"],
      [announced(2), "election", "campaigns"],
    ] as const;
    for (const [node, kind, expected] of rows) {
      const result = campaign(node, kind);
      assertEquals(E.isLeft(result) ? result.left.type : "campaigns", expected);
    }
  });

  it("a node is promotable only as a voter without a pending snapshot", () => {
    const nodes = [follower(), follower({ id: 4 }), follower({ pendingSnapshot: O.some(SNAPSHOT) })];
    assertEquals(nodes.map(isPromotable), [true, false, false]);
  });

  it("an announced term ends only a campaign for that term or an earlier one", () => {
    const roles = (node: Node) => [1, 2, 3].map((term) => after(node, { type: "TermAnnounced", term, ms: 1 }).role);
    assertEquals(roles(candidate()), ["candidate", "follower", "follower"]);
    assertEquals(roles(preCandidate()), ["preCandidate", "preCandidate", "follower"]);
    assertEquals(after(follower({ lead: O.some(1) }), { type: "TermAnnounced", term: 3, ms: 1 }).lead, O.some(1));
  });

  it("a fact does not restart an early pre-vote", () => {
    assertEquals(outputs(preCandidate({ election: { early: EARLY } }), { type: "ClusterFound" }), []);
  });

  it("a node that was removed after its pre-vote does not vote for itself", () => {
    const removed = preCandidate({ configuration: ofVoters(1) });
    assertEquals(outputs(removed, { type: "RequestPreVoteResponse", ...FROM_1, term: 3, granted: true }), [
      "RequestVote",
    ]);
  });
});
