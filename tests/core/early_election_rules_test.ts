import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { ofVoters } from "../../core/configuration.ts";
import { awaitsSupport, isFromDeposedLeader, reviewDeposal } from "../../core/early_election.ts";
import type { Node } from "../../core/node.ts";
import { after, candidate, EARLY, follower, FROM_1, LAST, leader, outputs, peer, preCandidate } from "./nodes.ts";

describe("The conditions of an early election", () => {
  const status = { connected: true };

  it("a node that may have led leaves the start to the others, if they are a majority", () => {
    const starts = (vote: number, ...voters: number[]) => {
      const node = follower({ vote: O.some(vote), configuration: ofVoters(...voters) });
      return after(node, { type: "OwnStatus", ...node.election.status, ...status }).election.early !== undefined;
    };
    assertEquals([starts(2, 1, 2, 3), starts(1, 1, 2, 3), starts(2, 1, 2)], [false, true, true]);
  });

  it("only a watching leader that was deposed without a successor campaigns early", () => {
    const transfer = O.some({ transferee: 1, ticket: O.none });
    const rows = [
      [leader(), follower({ status }), true],
      [leader(), follower(), false],
      [leader(), follower({ status, options: { preVote: false } }), false],
      [leader(), follower({ status, lead: O.some(1) }), false],
      [leader({}, { transfer }), follower({ status }), false],
      [candidate(), follower({ status }), false],
    ] as const;
    for (const [before, node, isEarly] of rows) assertEquals("early" in reviewDeposal(before, node).election, isEarly);
  });

  it("a leader counts as deposed only if it campaigns for a later term", () => {
    const isDeposed = (term: number) =>
      isFromDeposedLeader(follower({ status, lead: O.some(1) }), {
        type: "RequestVote",
        ...FROM_1,
        term,
        last: LAST,
        transfer: false,
      });
    assertEquals([2, 3].map(isDeposed), [false, true]);
  });

  it("an early pre-vote starts again only when a voter's connection closes", () => {
    const election = { early: EARLY };
    const restarts = (node: Node, connected: boolean) =>
      outputs(node, { type: "PeerStatus", ...peer(1, { connected }) }).length > 0;
    const nodes = [preCandidate({ election }), preCandidate(), candidate({ election })];
    assertEquals([...nodes.map((node) => restarts(node, false)), restarts(nodes[0], true)], [
      true,
      false,
      false,
      false,
    ]);
  });

  it("only the first round of an early pre-vote waits for every connected voter", () => {
    const at = (ticks: number) => ({ election: { early: { ...EARLY, ticks }, peers: [peer(1, status)] } });
    const nodes = [preCandidate(at(1)), preCandidate(at(2)), candidate(at(1))];
    assertEquals(nodes.map((node) => awaitsSupport(node, [])), [true, false, false]);
  });

  it("a leader whose connection is unreported stays", () => {
    assertEquals(after(follower({ status, lead: O.some(1) }), { type: "ClusterFound" }).lead, O.some(1));
  });
});
