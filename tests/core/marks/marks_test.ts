import { assert, assertEquals } from "@std/assert";
import { NO_BYTES, ORIGIN } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { Log } from "../../../core/log.ts";
import { type Mark, type MarkKind, markKinds, marksToCheck, withMark } from "../../../core/marks/mark.ts";
import { compareSamples } from "../../../core/marks/peers.ts";
import { beginReplay, checkNextMark, isInDoubt, type Replay } from "../../../core/marks/replay.ts";
import { afterHashing, initialSchedule, isMarkDue, type Occasion } from "../../../core/marks/schedule.ts";

function mark(index: number, kind: MarkKind = "sample", rest: Partial<Mark> = {}): Mark {
  return { index, term: 1, kind, hash: `h${index}`, appVersion: 0, skipped: [], ...rest };
}

const indexesOf = (marks: readonly Mark[]): readonly number[] => marks.map(({ index }) => index);

Deno.test("a plain state always has marks, and a digest only for a strict node", () => {
  const base = { hasPlainState: false, hasDigest: false, isDurable: false, isStrict: false, integrityCheckMs: 1 };
  const plain = { ...base, hasPlainState: true, hasDigest: true };
  assertEquals(
    [base, plain, { ...base, hasDigest: true }, { ...base, hasDigest: true, isStrict: true }].map(markKinds),
    ["NoHash", { running: "sample", closing: "whole" }, "NotStrict", { running: "digest", closing: "digest" }],
  );
  assertEquals([{ ...plain, isDurable: true }, { ...plain, integrityCheckMs: 0 }].map(markKinds), [
    "Durable",
    "ChecksAreOff",
  ]);
});

Deno.test("the last 16 marks are kept, and only the last of the whole state", () => {
  const many = Array.from({ length: 20 }, (_, i) => mark(i + 1));
  assertEquals(many.reduce(withMark, []), many.slice(4));
  assertEquals(indexesOf([mark(1, "whole"), mark(2), mark(3, "whole")].reduce(withMark, [])), [2, 3]);
});

Deno.test("a start checks only the marks of entries that it replays as they were", () => {
  const entries = [1, 2, 3, 4, 5, 6].map((
    index,
  ) => ({ index, term: 1, type: "normal", data: NO_BYTES, size: 0 } as const));
  const kinds = { running: "sample", closing: "whole" } as const;
  const start = { log: Log.of(ORIGIN, entries), applied: 2, commit: 5, kinds, skipEntries: [] };
  const stored = [
    mark(5, "whole"),
    mark(2),
    mark(3),
    mark(4, "digest"),
    mark(4, "sample", { term: 2 }),
    mark(6),
    mark(7),
  ];
  assertEquals(indexesOf(marksToCheck(stored, start)), [3, 5]);
  const skipping = [mark(3), mark(4), mark(5, "sample", { skipped: [4] })];
  assertEquals(indexesOf(marksToCheck(skipping, { ...start, skipEntries: [1, 4] })), [3, 5]);
});

Deno.test("a mark is due at common indexes, and less often for a state that is slow to hash", () => {
  const cheap = afterHashing(initialSchedule(60_000), { index: 1, at: 0 }, 50);
  const slow = afterHashing(cheap, cheap.last, 51);
  const crossing = (to: number): Occasion => ({ type: "TimeAdvancing", from: to - 1, to });
  const quiet = (quietMs: number): Occasion => ({ type: "Quiet", quietMs });
  const rows: readonly (readonly [Occasion, now: number, ifCheap: boolean, ifSlow: boolean])[] = [
    [crossing(5_000), 5_000, true, false],
    [crossing(10_000), 5_000, true, true],
    [crossing(10_001), 5_000, false, false],
    [crossing(10_000), 1_000, false, false],
    [quiet(1_000), 5_000, true, false],
    [quiet(999), 10_000, false, false],
    [{ type: "Reconfigured" }, 0, true, true],
  ];
  for (const [occasion, now, ...expected] of rows) {
    assertEquals([cheap, slow].map((one) => isMarkDue(one, occasion, 2, now)), expected, JSON.stringify(occasion));
    assertEquals(isMarkDue(cheap, occasion, 1, now), false);
  }
});

Deno.test("one slow hash stretches the period only a little, and several as far as necessary", () => {
  let schedule = initialSchedule(60_000);
  const periods = [10_000, 1, 2_000, 2_000, 2_000, 2_000].map((ms) =>
    (schedule = afterHashing(schedule, schedule.last, ms)).periodMs
  );
  assertEquals(periods, [20_000, 5_000, 20_000, 80_000, 320_000, 320_000]);
});

Deno.test("a replay is in doubt until its last mark has matched, and after a difference", () => {
  const after = (...hashes: readonly (string | null)[]): Replay =>
    hashes.reduce((replay: Replay, hash) => {
      assert(replay.type === "Checking", replay.type);
      return checkNextMark(replay, O.fromNullable(hash));
    }, beginReplay([mark(3), mark(5)], 1));
  assertEquals(after(null, "h5"), { type: "Matched", marks: [mark(5)] });
  assertEquals(after("h3", "other"), { type: "Differs", first: 2, matchedAt: O.some(3), mark: mark(5) });
  assertEquals([after("h3"), after("other"), after("h3", "h5"), beginReplay([], 1)].map(isInDoubt), [
    true,
    true,
    false,
    false,
  ]);
});

Deno.test("samples differ at the earliest index that the most nodes have, whatever matches later", () => {
  // Each letter is a node's hash at the next index, and a space stands for none.
  const compare = (...nodes: readonly string[]) => {
    const hashesOf = (text: string) =>
      new Map([...text].flatMap((hash, i) => hash === " " ? [] : [[i + 1, hash] as const]));
    return O.toNullable(compareSamples(new Map(nodes.map((text, i) => [i + 1, hashesOf(text)]))));
  };
  assertEquals([compare("ab", "ab", "a"), compare("a ", " b")], [null, null]);
  assertEquals(compare("axxxe", "abcde", "a cde"), { index: 3, groups: [[2, 3], [1]], matchedAt: O.some(1) });
  assertEquals(compare("x", "y"), { index: 1, groups: [[1], [2]], matchedAt: O.none });
});
