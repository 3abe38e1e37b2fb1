// Tests the log against an array model, under appends, truncations, compactions and forks.
import { assertEquals, assertLess, assertStrictEquals } from "@std/assert";
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../core/configuration.ts";
import { entryAt, ORIGIN } from "../../core/entry.ts";
import { DEFAULT_OPTIONS, type Entry, type EntryId, Log, proposal, start } from "../../core/mod.ts";
import { times } from "../support/times.ts";
import { deepFreeze } from "./properties/freeze.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

/** The entries in a chunk and in a block of the log. Edge cases occur near their multiples. */
const CHUNK = 16;
const BLOCK = 4096;

interface Model {
  readonly snapshot: EntryId;
  readonly entries: readonly Entry[];
}

/** A version of the log and its expected content. */
interface Version {
  readonly log: Log;
  readonly model: Model;
}

/** An operation on the version at position `of`, modulo the number of versions. */
type Operation =
  | {
    readonly type: "append";
    readonly of: number;
    readonly back: number;
    readonly count: number;
    readonly term: number;
  }
  | { readonly type: "compact"; readonly of: number; readonly ahead: number }
  | { readonly type: "restore"; readonly of: number; readonly ahead: number };

const operations: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant("append" as const),
      of: fc.nat({ max: 30 }),
      back: fc.oneof(fc.constant(0), fc.nat({ max: 4 }), fc.nat({ max: 3 * CHUNK }), fc.nat({ max: 1100 })),
      count: fc.oneof({ weight: 9, arbitrary: fc.integer({ min: 1, max: 4 }) }, {
        weight: 1,
        arbitrary: fc.integer({ min: CHUNK - 2, max: 2 * CHUNK + 2 }),
      }),
      term: fc.nat({ max: 1 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant("compact" as const),
      of: fc.nat({ max: 30 }),
      ahead: fc.oneof(fc.nat({ max: 4 }), fc.nat({ max: 1100 }), fc.integer({ min: BLOCK - 2, max: BLOCK + 2 })),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constant("restore" as const), of: fc.nat({ max: 30 }), ahead: fc.nat({ max: 4 }) }),
  },
);

describe("Log", () => {
  it(
    "matches the array model in every version, including old ones",
    LANDING,
    () => {
      fc.assert(
        fc.property(
          fc.constantFrom(0, 7),
          fc.constantFrom(0, 3, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK, 1024, BLOCK - 1, BLOCK, BLOCK + CHUNK + 1),
          fc.array(operations, { maxLength: 25 }),
          (snapshotIndex, count, list) => {
            const snapshot = { index: snapshotIndex, term: snapshotIndex === 0 ? 0 : 1 };
            const entries = entriesFrom(snapshot.index + 1, count, 1);
            const versions: Version[] = [{ log: Log.of(snapshot, entries), model: { snapshot, entries } }];
            for (const operation of list) versions.push(operate(versions[operation.of % versions.length], operation));
            for (const version of versions) assertAgrees(version);
          },
        ),
        { seed: 1, numRuns: times(400, 25) },
      );
    },
  );

  it("no longer refers to the entries that it has compacted", () => {
    const log = Log.of(ORIGIN, entriesFrom(1, BLOCK + 3 * CHUNK + 5, 1));
    for (const index of [1, CHUNK, CHUNK + 1, BLOCK - 1, BLOCK, BLOCK + CHUNK + 1, log.lastIndex - 2]) {
      const kept = entriesIn(log.compact(index - 1).compact(index)).map((entry) => entry.index);
      assertEquals([Math.min(...kept), new Set(kept).size], [index + 1, log.lastIndex - index]);
    }
  });

  it("copies a bounded amount for each append to a million entries", LANDING, () => {
    const [entry] = entriesFrom(1, 1, 1);
    let log = Log.of(ORIGIN, new Array<Entry>(1_000_000).fill(entry).with(-1, { ...entry, index: 1_000_000 }));
    const known = new Set<unknown>();
    const newWords = (value: unknown): number => {
      if (typeof value !== "object" || value === null || "data" in value || known.has(value)) return 0;
      known.add(value);
      return Object.values(value).reduce((sum, field) => sum + 1 + newWords(field), 0);
    };
    newWords(log);
    let words = 0;
    for (const next of entriesFrom(1_000_001, 1_000, 1)) words += newWords(log = log.append([next]));
    assertLess(words / 1_000, 50);
  });

  it("starts empty after its snapshot", () => {
    const log = Log.after({ index: 5, term: 2 });
    assertEquals([log.first, log.length, log.last, log.snapshot], [6, 0, { index: 5, term: 2 }, { index: 5, term: 2 }]);
    assertEquals(Log.after().last, ORIGIN);
  });

  it("keeps only the position of a whole snapshot", () => {
    const snapshot = { index: 5, term: 2, configuration: NO_MEMBERS, data: new Uint8Array(3) };
    for (const log of [Log.after(snapshot), Log.of(snapshot, entriesFrom(6, 2, 3))]) {
      assertEquals(log.snapshot, { index: 5, term: 2 });
    }
  });

  it("knows the term at the position of its snapshot, and none before it", () => {
    const log = Log.of({ index: 5, term: 2 }, entriesFrom(6, 2, 3));
    assertEquals([4, 5, 6, 7, 8].map((index) => log.knows(index)), [false, true, true, true, false]);
    assertEquals([4, 5, 6, 7, 8].map((index) => log.termAt(index)), [0, 2, 3, 3, 0]);
  });

  it("prefers the log with the higher last term, whatever the lengths (§5.4.1)", () => {
    const log = Log.of(ORIGIN, [...entriesFrom(1, 3, 1), ...entriesFrom(4, 1, 2)]);
    assertEquals(log.isUpToDate({ index: 1, term: 3 }), true);
    assertEquals(log.isUpToDate({ index: 9, term: 1 }), false);
  });

  it("prefers the longer log if the last terms are equal (§5.4.1)", () => {
    const log = Log.of(ORIGIN, entriesFrom(1, 3, 1));
    assertEquals([2, 3, 4].map((index) => log.isUpToDate({ index, term: 1 })), [false, true, true]);
  });

  it("counts the leading entries that it already contains", () => {
    const log = Log.of(ORIGIN, entriesFrom(1, 5, 1));
    assertEquals(log.agreement(entriesFrom(2, 2, 1)), 2);
    assertEquals(log.agreement([...entriesFrom(4, 2, 1), ...entriesFrom(6, 1, 1)]), 2);
    assertEquals(log.agreement(entriesFrom(2, 2, 2)), 0);
    assertEquals(log.agreement([]), 0);
  });

  it("finds the last entry at or below a term, to skip whole terms (end of §5.3)", () => {
    const log = Log.of({ index: 2, term: 1 }, [...entriesFrom(3, 2, 1), ...entriesFrom(5, 2, 4)]);
    assertEquals(log.lastWithTermUpTo(4, 6), { index: 6, term: 4 });
    assertEquals(log.lastWithTermUpTo(3, 6), { index: 4, term: 1 });
    // An unknown term is reported as 0.
    assertEquals(log.lastWithTermUpTo(0, 6), { index: 1, term: 0 });
    assertEquals(log.lastWithTermUpTo(3, 9), { index: 9, term: 0 });
    assertEquals(Log.of(ORIGIN, entriesFrom(1, 2, 3)).lastWithTermUpTo(2, 2), ORIGIN);
  });

  it("pages as many entries as fit, and at least one", () => {
    const log = Log.of(ORIGIN, entriesFrom(1, 5, 1));
    const { size } = log.at(1);
    assertEquals([0, size, 2 * size, 3 * size - 1, Infinity].map((max) => log.page(2, max).length), [1, 1, 2, 2, 4]);
    assertEquals(log.page(6, Infinity), []);
  });

  it("accepts appends after being fully compacted", () => {
    const log = Log.of(ORIGIN, entriesFrom(1, 3, 2)).compact(3);
    assertEquals([log.first, log.length, log.last], [4, 0, { index: 3, term: 2 }]);
    assertEquals(log.append(entriesFrom(4, 1, 2)).slice(4, 4), entriesFrom(4, 1, 2));
  });

  it("returns itself for a redundant compaction or an empty append", () => {
    const log = Log.of({ index: 5, term: 2 }, entriesFrom(6, 2, 3));
    assertStrictEquals(log.compact(5), log);
    assertStrictEquals(log.compact(3), log);
    assertStrictEquals(log.append([]), log);
  });
});

function operate({ log, model }: Version, operation: Operation): Version {
  const { snapshot, entries } = model;
  const last = snapshot.index + entries.length;
  deepFreeze(log);
  switch (operation.type) {
    case "append": {
      const first = Math.max(last + 1 - operation.back, snapshot.index + 1);
      const kept = entries.slice(0, first - snapshot.index - 1);
      const term = (kept.length > 0 ? kept[kept.length - 1].term : snapshot.term) + operation.term;
      const added = entriesFrom(first, operation.count, term);
      return { log: log.append(added), model: { snapshot, entries: [...kept, ...added] } };
    }
    case "compact": {
      const index = Math.min(snapshot.index + operation.ahead, last);
      const count = index - snapshot.index;
      const at = count === 0 ? snapshot : { index, term: entries[count - 1].term };
      return { log: log.compact(index), model: { snapshot: at, entries: entries.slice(count) } };
    }
    case "restore": {
      const at = { index: last + operation.ahead, term: 9 };
      return {
        log: log.restore({ ...at, configuration: NO_MEMBERS, data: new Uint8Array(0) }),
        model: { snapshot: at, entries: [] },
      };
    }
  }
}

function assertAgrees({ log, model: { snapshot, entries } }: Version): void {
  const last = snapshot.index + entries.length;
  const lastTerm = entries.length > 0 ? entries[entries.length - 1].term : snapshot.term;
  assertEquals([log.first, log.length], [snapshot.index + 1, entries.length]);
  assertEquals({ index: log.last.index, term: log.last.term }, { index: last, term: lastTerm });
  assertEquals({ index: log.snapshot.index, term: log.snapshot.term }, snapshot);
  // Compare by identity, because deep comparison of whole logs is slow.
  const wrong = entries.findIndex((entry) => log.at(entry.index) !== entry || log.termAt(entry.index) !== entry.term);
  assertEquals(wrong, -1, "at() and termAt() differ from the array");
  const slice = log.slice(log.first, last);
  assertEquals(slice.length, entries.length);
  assertEquals(slice.filter((entry, i) => entry !== entries[i]), []);
  for (const index of [snapshot.index - 1, snapshot.index, snapshot.index + 1, last - 1, last, last + 1, CHUNK]) {
    const held = index > snapshot.index && index <= last ? entries[index - snapshot.index - 1].term : 0;
    const term = index === snapshot.index ? snapshot.term : held;
    const known = index >= snapshot.index && index <= last;
    assertEquals([log.knows(index), log.termAt(index)], [known, term]);
    assertEquals([log.matches(index, term), log.matches(index, term + 1)], [known, false]);
    if (!known) continue;
    const { index: at, term: of } = log.idAt(index);
    assertEquals([at, of], [index, term]);
    if (index > snapshot.index) assertEquals(log.slice(index, last).length, last - index + 1);
  }
}

/** Creates distinct entry objects, so that identity comparisons can distinguish versions. */
function entriesFrom(first: number, count: number, term: number): readonly Entry[] {
  return Array.from({ length: count }, (_, i) => entryAt(proposal(Uint8Array.of(i & 255)), first + i, term));
}

/** The entries that are reachable from `value`. */
function entriesIn(value: unknown): readonly Entry[] {
  if (typeof value !== "object" || value === null) return [];
  return "data" in value ? [value as Entry] : Object.values(value).flatMap(entriesIn);
}

describe("start", () => {
  it("accepts a log that was compacted beyond the stored commit index, if those entries are applied", () => {
    const log = Log.of({ index: 5, term: 1 }, entriesFrom(6, 2, 1));
    const hardState = O.some({ term: 1, vote: O.none, commit: 0 });
    const durable = { hardState, log, snapshot: O.none, configuration: { ...NO_MEMBERS, voters: [1] } };
    const commitAfter = (applied: number) => {
      const started = start({ id: 1, options: DEFAULT_OPTIONS }, { ...durable, applied });
      return started._tag === "Right" ? started.right[0].commit : started.left.type;
    };
    assertEquals([0, 5, 6].map(commitAfter), ["CommitOutOfRange", 5, 6]);
  });
});
