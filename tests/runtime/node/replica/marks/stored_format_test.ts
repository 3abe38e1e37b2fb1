// Marks are stored, and later releases must reproduce them. Never change a value here: add a kind of mark instead.
import { assertEquals } from "@std/assert";
import * as t from "io-ts";
import { O } from "../../../../../core/fp_ts.ts";
import type { MarkKind } from "../../../../../core/marks/mark.ts";
import { decodeGuard, encodeGuard } from "../../../../../effects/machine/marks/stored_marks.ts";
import { TimeSlice } from "../../../../../effects/base/clock/clock.ts";
import { SimulatedClock, stateMachineOf, valueCodec } from "../../../../../effects/mod.ts";
import { hashMachine } from "../../../../../effects/runtime/node/replica/mark_hashes.ts";
import { Sessions } from "../../../../../effects/runtime/session/sessions.ts";
import { landingTest } from "../../../../support/tiers.ts";
import { fee, STATE_CODEC } from "./service.ts";

landingTest("the hashes of marks are those of 0.16.0", async () => {
  const rows = Object.fromEntries(Array.from({ length: 60_000 }, (_, n) => [n, { fee: n, tags: ["a"] }]));
  const plain = stateMachineOf({ ...fee(2), initial: { rows } });
  const encoded = stateMachineOf({ ...fee(2), initial: { rows: { a: 1 } }, stateCodec: STATE_CODEC });
  const machines: readonly (readonly [MarkKind, Parameters<typeof hashMachine>[0]])[] = [
    ["part", plain],
    ["full", plain],
    ["decoded", encoded],
    ["digested", { ...encoded, digest: () => "a:b" }],
  ];
  const sessions = new Sessions();
  const verdict = sessions.judge({ type: "Keyed", key: "a", command: Uint8Array.of(1) }, 7);
  if (verdict.type === "Apply" && verdict.kept !== null) verdict.kept.reply = Uint8Array.of(2, 3);
  const hashes = await Promise.all(machines.map(([kind, machine]) => hashMachine(machine, kind, 7)));
  assertEquals([...hashes, await sessions.hashReplies(new TimeSlice(new SimulatedClock()))], [
    "69330276",
    "9b01fcc4",
    "73c979e5:3876f1d2",
    "73c979e5:3041a608",
    "99483e48",
  ]);
});

Deno.test("tagged replies are hashed in slices, as they were at the call, and as in 0.16.0", async () => {
  const sessions = new Sessions();
  for (const [index, reply] of [new Date(1), { none: undefined }].entries()) {
    const verdict = sessions.judge({ type: "Keyed", key: `${index}`, command: Uint8Array.of(1) }, index + 1);
    if (verdict.type === "Apply" && verdict.kept !== null) verdict.kept.reply = valueCodec(t.unknown).encode(reply);
  }
  let pauses = 0;
  const pause = (): Promise<void> => {
    pauses++;
    sessions.forgetReplies();
    return Promise.resolve();
  };
  const atOnce = await sessions.hashReplies({ isOver: false, pause });
  assertEquals([atOnce, await sessions.hashReplies({ isOver: true, pause }), pauses], ["5b009fa4", "5b009fa4", 2]);
});

Deno.test("the stored form of marks is that of 0.16.0", () => {
  const stored = [[7, 2, "part", "ab", 1, [5], "cd"], { outvoted: [9, 2, "decoded", "a:b", 1], majority: [2, 3] }, {
    obeyed: "2@5e0c41b2a7",
  }];
  const mark = { index: 7, term: 2, kind: "part", hash: "ab", appVersion: 1, skipped: [5], replies: "cd" } as const;
  const theirs = { ...mark, index: 9, kind: "decoded", hash: "a:b", skipped: [], replies: "" } as const;
  const guard = decodeGuard(stored);
  assertEquals(guard, {
    marks: [mark],
    verdict: O.some({ type: "Outvoted", mark: theirs, majority: [2, 3] } as const),
    obeyed: "2@5e0c41b2a7",
  });
  assertEquals(encodeGuard(guard), stored);
  assertEquals(decodeGuard([{ split: 9 }]).verdict, O.some({ type: "Split", index: 9 }));
});
