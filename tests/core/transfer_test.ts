import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { Leader } from "../../core/node.ts";
import { retryTimeoutNow } from "../../core/transfer.ts";
import { after, follower, FROM_1, leader, outputs, preCandidate } from "./nodes.ts";

describe("A leadership transfer", () => {
  const REQUEST = { type: "TransferLeader", ticket: 1, transferee: 1 } as const;

  it("restarts the timer only as a successful quorum check", () => {
    const started = (recentActive: boolean, checkQuorum: boolean) => {
      const node = leader({ electionElapsed: 5, options: { checkQuorum } }, {}, {
        1: { recentActive },
        3: { recentActive },
      });
      const { electionElapsed, own } = after(node, REQUEST) as Leader;
      return [electionElapsed, own.progress[0].recentActive];
    };
    assertEquals([started(true, true), started(false, true), started(true, false)], [[0, false], [5, false], [
      0,
      true,
    ]]);
  });

  it("keeps a TimeoutNow only while applying entries could remove the obstacle", () => {
    const nodes = [
      follower({ id: 4, applied: 0 }),
      follower({ id: 4 }),
      follower({ applied: 0, status: { stalled: true } }),
      follower({ applied: 0, election: { promisedMs: 1 } }),
    ];
    const kept = nodes.map((node) => O.isSome(after(node, { type: "TimeoutNow", ...FROM_1 }).election.timeoutNow));
    assertEquals(kept, [true, false, false, false]);
  });

  it("drops a kept TimeoutNow once the node campaigns by itself", () => {
    const [{ election, role }] = retryTimeoutNow(
      preCandidate({ election: { timeoutNow: O.some({ from: 1, term: 2 }) } }),
    );
    assertEquals([role, election.timeoutNow, retryTimeoutNow(follower())[1]], ["preCandidate", O.none, []]);
  });

  it("a follower forwards a request to its leader, unless another follower has done so", () => {
    const forwarded = (term: number) =>
      outputs(follower({ lead: O.some(3) }), { type: "ForwardedTransferLeader", ...FROM_1, term, transferee: 1 });
    assertEquals([outputs(follower(), REQUEST), forwarded(0), forwarded(2)], [
      ["NoLeader"],
      ["ForwardedTransferLeader"],
      ["TermOnForwarded"],
    ]);
  });
});
