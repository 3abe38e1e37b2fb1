// Marks are stored, and later releases must reproduce them. Never change a value here: add a kind of mark instead.
import { assertEquals } from "@std/assert";
import { O } from "../../../../../core/fp_ts.ts";
import type { MarkKind } from "../../../../../core/marks/mark.ts";
import { decodeGuard, encodeGuard } from "../../../../../effects/machine/marks/stored_marks.ts";
import { stateMachineOf } from "../../../../../effects/mod.ts";
import { hashMachine } from "../../../../../effects/runtime/node/replica/mark_hashes.ts";
import { landingTest } from "../../../../support/tiers.ts";
import { fee, STATE_CODEC } from "./service.ts";

landingTest("the hashes of marks are those of the release that introduced their kind", async () => {
  const rows = Object.fromEntries(Array.from({ length: 60_000 }, (_, n) => [n, { fee: n, tags: ["a"] }]));
  const plain = stateMachineOf({ ...fee(2), initial: { rows } });
  const encoded = stateMachineOf({ ...fee(2), initial: { rows: { a: 1 } }, stateCodec: STATE_CODEC });
  const machines: readonly (readonly [MarkKind, Parameters<typeof hashMachine>[0]])[] = [
    ["part", plain],
    ["full", plain],
    ["decoded", encoded],
    ["digested", { ...encoded, digest: () => "a:b" }],
    ["value", plain],
    ["encoded", encoded],
    ["valueDigested", { ...plain, digest: () => "a:b" }],
  ];
  const hashes = await Promise.all(machines.map(([kind, machine]) => hashMachine(machine, kind, 7)));
  assertEquals(hashes, [
    "69330276",
    "9b01fcc4",
    "73c979e5:3876f1d2",
    "73c979e5:3041a608",
    "fffc0754",
    "73c979e5:25465219",
    "fffc0754:3041a608",
  ]);
});

Deno.test("the stored form of marks is that of 0.16.0", () => {
  const stored = [[7, 2, "part", "ab", 1, [5], "cd"], { outvoted: [9, 2, "decoded", "a:b", 1], majority: [2, 3] }, {
    obeyed: "2@5e0c41b2a7",
  }];
  const mark = { index: 7, term: 2, kind: "part", hash: "ab", appVersion: 1, skipped: [5] } as const;
  const theirs = { ...mark, index: 9, kind: "decoded", hash: "a:b", skipped: [] } as const;
  const guard = decodeGuard(stored);
  assertEquals(guard, {
    marks: [mark],
    verdict: O.some({ type: "Outvoted", mark: theirs, majority: [2, 3] } as const),
    obeyed: "2@5e0c41b2a7",
  });
  // 0.16.0 has appended a hash of its cached replies.
  assertEquals(encodeGuard(guard), [[7, 2, "part", "ab", 1, [5]], ...stored.slice(1)]);
  assertEquals(decodeGuard([{ split: 9 }]).verdict, O.some({ type: "Split", index: 9 }));
});
