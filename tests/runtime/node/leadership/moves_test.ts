import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { Moves } from "../../../../effects/runtime/node/leadership/moves.ts";

/** The reason for the election of node 2, `ms` after these transfers were announced. */
function reasonAfter(ms: number, ...transfers: (readonly [to: number, reason: string])[]): string | undefined {
  let now = 0;
  const moves = new Moves({ clock: { now: () => now }, settings: { electionMs: 1_000 } } as never);
  moves.elected(1, 5);
  for (const [to, reason] of transfers) moves.expect({ term: 5, to: O.some(to), reason });
  now = ms;
  return moves.elected(2, 6);
}

Deno.test("an election has the reason of a recent transfer to its winner", () => {
  assertEquals(reasonAfter(1_999, [2, "Requested"]), "Requested");
  assertEquals(reasonAfter(2_000, [2, "Requested"]), undefined);
  assertEquals(reasonAfter(0, [3, "Requested"]), undefined);
});

Deno.test("a revoked lease does not hide the reason of the transfer that revoked it", () => {
  assertEquals(reasonAfter(0, [3, "SlowToMajority"], [2, "LeaseRevoked"]), "SlowToMajority");
  assertEquals(reasonAfter(0, [2, "LeaseRevoked"]), "LeaseRevoked");
  assertEquals(reasonAfter(0, [2, "Requested"], [2, "LeaseRevoked"]), "Requested");
  assertEquals(reasonAfter(0, [3, "Requested"], [2, "LeaseRevoked"]), "LeaseRevoked");
});

Deno.test("a transfer that ends the term in time keeps its reason during a slow election", () => {
  function reason(term: number, leaderlessAt: number, electedAt: number): string | undefined {
    let now = 0;
    const moves = new Moves({ clock: { now: () => now }, settings: { electionMs: 1_000 } } as never);
    moves.leaderless(5);
    moves.elected(1, 5);
    moves.expect({ term: 5, to: O.some(2), reason: "HigherPriority" });
    for (now of [leaderlessAt, electedAt]) moves.leaderless(term);
    return moves.elected(2, 6);
  }
  assertEquals(reason(6, 1_999, 7_998), "HigherPriority");
  assertEquals(reason(6, 1_999, 7_999), undefined);
  assertEquals(reason(6, 2_000, 2_100), undefined);
  assertEquals(reason(5, 100, 2_100), undefined);
});
