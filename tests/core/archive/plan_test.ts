import { assertEquals } from "@std/assert";
import {
  type Base,
  DAY_MS,
  expiredIn,
  groupsToMerge,
  isBaseDue,
  reachOf,
  type Span,
} from "../../../core/archive/plan.ts";

function base(index: number, time = 0): Base {
  return { name: `base ${index}`, index, time };
}

function span(first: number, last: number, node = 1, isMerged = false): Span {
  return { name: `${first}-${last}`, first, last, node, isMerged };
}

Deno.test("an archive reaches from its newest base to the first gap, through the files of any node", () => {
  const spans = [span(1, 3), span(6, 9), span(7, 8, 2), span(10, 12, 2), span(14, 20)];
  assertEquals(reachOf({ bases: [], spans }), 0);
  assertEquals(reachOf({ bases: [base(4)], spans }), 4);
  assertEquals(reachOf({ bases: [base(1), base(5)], spans }), 12);
  assertEquals(reachOf({ bases: [base(5), base(13)], spans }), 20);
});

Deno.test("the newest base before the kept period stays, with all that follows it", () => {
  const listing = {
    bases: [base(2, 100), base(5, 200), base(9, 300)],
    spans: [span(1, 2), span(3, 4), span(5, 5), span(6, 5), span(6, 9)],
  };
  assertEquals(expiredIn(listing, 100), []);
  assertEquals(expiredIn(listing, 200), []);
  assertEquals(expiredIn(listing, 201), ["base 2", "1-2", "3-4"]);
  assertEquals(expiredIn(listing, 9_000), ["base 2", "base 5", "1-2", "3-4", "5-5", "6-5"]);
  assertEquals(expiredIn(listing, -Infinity), []);
});

Deno.test("a node merges only its own recent spans, and not across a gap or an overlap", () => {
  const spans = [span(1, 2, 1, true), span(3, 4), span(3, 9, 2), span(5, 4), span(5, 6), span(6, 7), span(9, 9)];
  const names = groupsToMerge(spans, 1).map((group) => group.map(({ name }) => name));
  assertEquals(names, [["3-4", "5-4", "5-6"], ["6-7"], ["9-9"]]);
  assertEquals(groupsToMerge(spans, 3), []);
});

Deno.test("a base is due after a change, by its age or by the size of the entries", () => {
  const MIB = 2 ** 20;
  const isDue = ({ age = 0, baseBytes = 0, entryBytes = 0, keepDays = 30, lastIndex = 6 }): boolean =>
    isBaseDue({ base: { index: 5, time: 1e12, bytes: baseBytes }, entryBytes, lastIndex }, 1e12 + age, keepDays);
  assertEquals([isDue({ age: DAY_MS }), isDue({ age: DAY_MS + 1 })], [false, true]);
  assertEquals([isDue({ age: DAY_MS / 2, keepDays: 0.5 }), isDue({ age: DAY_MS / 2 + 1, keepDays: 0.5 })], [
    false,
    true,
  ]);
  assertEquals(isDue({ age: -2 * DAY_MS }), true, "after a reset of log time");
  assertEquals([isDue({ entryBytes: 64 * MIB }), isDue({ entryBytes: 64 * MIB + 1 })], [false, true]);
  assertEquals([80 * MIB, 80 * MIB + 1].map((entryBytes) => isDue({ baseBytes: 80 * MIB, entryBytes })), [false, true]);
  assertEquals(isDue({ age: 9 * DAY_MS, entryBytes: 99 * MIB, lastIndex: 5 }), false);
});
