import { assertEquals } from "@std/assert";
import { isSameState, type Mark, markKindOf, marksToStore, markToCheck, withMarks } from "../../../core/marks/mark.ts";
import { differenceAmong, isUndecidedAmong } from "../../../core/marks/peers.ts";
import { afterHashing, afterSwitch, initialSchedule, isMarkDue, type Occasion } from "../../../core/marks/schedule.ts";
import { mark, START } from "./guards.ts";

const indexesOf = (marks: readonly Mark[]): readonly number[] => marks.map(({ index }) => index);

Deno.test("a digest decides the kind of the marks, and a hidden state without one has none", () => {
  const kinds = (hasDigest: boolean) =>
    (["plain", "encoded", "hidden"] as const).map((state) => markKindOf({ state, hasDigest }));
  assertEquals([kinds(false), kinds(true)], [["value", "encoded", null], ["valueDigested", "digested", "digested"]]);
});

Deno.test("one equal part of a hash suffices, but only in the same position", () => {
  assertEquals(["a:b", "a:x", "x:b", "b:a"].map((hash) => isSameState("a:b", hash)), [true, true, true, false]);
});

Deno.test("the last marks are kept", () => {
  const many = Array.from({ length: 20 }, (_, i) => mark(i + 1));
  const kept = withMarks(many.slice(0, 10), many.slice(10));
  assertEquals([kept, indexesOf(marksToStore(kept))], [many.slice(4), [18, 19, 20]]);
});

Deno.test("a start checks the latest mark that it can", () => {
  const useless = [mark(1), mark(5, { term: 2 }), mark(6), mark(7)];
  const check = (...marks: readonly Mark[]) => markToCheck([...useless, ...marks], START)?.index;
  assertEquals([check(), check(mark(2)), check(mark(4), mark(3))], [undefined, 2, 4]);
});

Deno.test("a mark after a newly skipped entry is not checked", () => {
  const check = (...marks: readonly Mark[]) => markToCheck(marks, { ...START, skipEntries: [1, 4] })?.index;
  assertEquals([check(mark(3), mark(4)), check(mark(3), mark(5, { skipped: [4] }))], [3, 5]);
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
    [{ type: "Reconfigured" }, 0, true, false],
    [{ type: "Reconfigured" }, 1_250, true, true],
  ];
  for (const [occasion, now, ...expected] of rows) {
    assertEquals([cheap, slow].map((one) => isMarkDue(one, occasion, 2, now)), expected, JSON.stringify(occasion));
    assertEquals(isMarkDue(cheap, occasion, 1, now), false);
  }
});

Deno.test("a switch is followed by a mark only if the state is cheap to hash", () => {
  const cheap = afterHashing(initialSchedule(60_000), { index: 1, at: 0 }, 50);
  const slow = afterHashing(cheap, cheap.last, 51);
  const isDueAfterSwitch = [cheap, slow].map((one) =>
    isMarkDue(afterSwitch(one, 60_000), { type: "Reconfigured" }, 2, 60_000)
  );
  assertEquals(isDueAfterSwitch, [true, false]);
});

Deno.test("one slow hash stretches the period only a little, and several as far as necessary", () => {
  let schedule = initialSchedule(60_000);
  const periods = [10_000, 1, 2_000, 2_000, 2_000, 2_000].map((ms) =>
    (schedule = afterHashing(schedule, schedule.last, ms)).periodMs
  );
  assertEquals(periods, [20_000, 5_000, 20_000, 80_000, 320_000, 320_000]);
});

Deno.test("the first difference counts, whatever matches later", () => {
  // Each letter is a node's hash at the next index, and a space stands for none.
  const compare = (...nodes: readonly string[]) => {
    const marksOf = (text: string) => [...text].flatMap((hash, i) => hash === " " ? [] : [mark(i + 1, { hash })]);
    return differenceAmong(1, new Map(nodes.map((text, i) => [i + 1, marksOf(text)])));
  };
  assertEquals([compare("ab", "ab", "a"), compare("a ", " b")], [null, null]);
  assertEquals(compare("a xxe", "abcde", "a cde"), { index: 3, groups: [[2, 3], [1]] });
});

Deno.test("a difference between voters is undecided until a majority has had one state", () => {
  const isUndecided = (...nodes: Record<number, string>[]) => {
    const marks = nodes.map((hashes) => Object.entries(hashes).map(([index, hash]) => mark(+index, { hash })));
    return isUndecidedAmong(new Map(marks.map((own, i) => [i + 1, own])), [1, 2, 3]);
  };
  assertEquals(isUndecided({ 1: "a" }, { 1: "a", 2: "b" }, { 1: "a", 2: "c" }), true);
  assertEquals(isUndecided({ 3: "d" }, { 2: "b" }, { 2: "c" }), true);
  assertEquals(isUndecided({ 3: "d" }, { 2: "b" }, { 2: "c", 3: "d" }), false);
  assertEquals(isUndecided({ 2: "c" }, { 2: "b" }, { 2: "c" }), false);
  assertEquals(isUndecided({ 1: "a" }, { 2: "b" }, {}, { 2: "of a learner" }), false);
});
