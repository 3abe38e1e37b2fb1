import { assertEquals, assertGreater, assertLess, assertNotEquals } from "@std/assert";
import { hashState, hashValue } from "../../effects/machine/marks/state_hash.ts";
import { logCodec } from "../../effects/machine/machine_codecs.ts";
import { right } from "../support/either.ts";
import { drawGraph } from "./values/graphs.ts";
import { SAMPLE } from "./values/sample.ts";
import { type Random, seededRandom } from "../../effects/base/random/random.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";

const hashes = (state: unknown, index = 7) => [hashState(state, "sample", index), hashState(state, "whole", index)];

const SMALL = { a: [1, -2.5, "é😀", null, true, false], b: { c: {}, d: [], e: "x".repeat(100) } };

function table(rows: number, row = (i: number): unknown => ({ id: i, tags: ["a"], name: `user ${i}` })) {
  return Object.fromEntries(Array.from({ length: rows }, (_, i) => [`key ${i}`, row(i)]));
}

/** A state that a snapshot does not distinguish from `value`. */
function disguised(value: unknown, random: Random): unknown {
  if (value === 0) return -0;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => disguised(item, random));
  const fields = Object.entries(value).reverse()
    .flatMap((
      [key, field],
    ) => [[key, disguised(field, random)], ...random.next() < 0.5 ? [[`no ${key}`, undefined]] : []]);
  return Object.assign(random.next() < 0.5 ? {} : Object.create(null), Object.fromEntries(fields));
}

// Marks are stored, so a failure of these two tests means that the next release raises false alarms.
Deno.test("the hash of a small state is that of 0.15.0", () => {
  assertEquals(hashes(SMALL), ["689c2ffc", "689c2ffc"]);
});

landingTest("the hashes of a large state are those of 0.15.0", () => {
  const state = { rows: table(40_000), list: Array.from({ length: 50_000 }, (_, i) => i), text: "abc".repeat(400_000) };
  assertEquals([...hashes(state), hashState(state, "sample", 8)], ["9d1afeee", "ad1679d9", "30cd73b"]);
});

Deno.test("different values and shapes have different hashes", () => {
  const states = [null, true, false, 0, 1, 2 ** 53, 0.1, "", "0", "ab", "ba", [], {}, [[]], [null], [1, 2], [2, 1], [[
    1,
  ], 2]];
  const objects = [{ a: null }, { b: null }, { a: 1, b: 2 }, { a: 2, b: 1 }, { a: { b: 1 } }, new Date(1), new Date(2)];
  const all = [...states, ...objects].map((state) => hashState(state, "sample", 1));
  assertEquals(new Set(all).size, all.length);
});

Deno.test("a cycle, too great a depth and a getter that throws give no hash", () => {
  const cycle: Record<string, unknown> = {};
  Object.assign(cycle, { left: cycle, right: cycle });
  const nested = (depth: number): unknown => depth === 0 ? null : [nested(depth - 1)];
  const throwing = Object.defineProperty({}, "a", { enumerable: true, get: () => JSON.parse("") });
  for (const state of [cycle, nested(501), throwing]) assertEquals(hashes(state), [null, null]);
  assertNotEquals(hashState(nested(500), "whole", 1), null);
});

landingTest("the order of keys, undefined fields and the sign of zero change no hash, at any size", () => {
  const random = seededRandom(1);
  // The second and third are just below and above the size of a sample.
  const states = [SMALL, table(99_999, () => 0), table(100_000, () => 0), {
    a: table(30, () => table(1_000)),
    b: SMALL,
  }];
  for (const state of states) {
    for (let index = 0; index < times(10, 1); index++) {
      assertEquals(hashes(disguised(state, random), index), hashes(state, index));
    }
  }
});

landingTest("a sample covers all of a state that fits it, and the small fields beside a large table", () => {
  const fitting = { tables: table(10, () => table(9_000, () => 1)) };
  assertEquals(hashState(fitting, "sample", 1), hashState(fitting, "whole", 1));
  const rows = table(60_000);
  assertNotEquals(
    hashState({ rows, settings: { fee: 2 } }, "sample", 1),
    hashState({ rows, settings: { fee: 3 } }, "sample", 1),
  );
});

releaseTest("samples of a large state differ from index to index, and each visits a bounded part", () => {
  let visits = 0;
  const counted = (i: number) => Object.defineProperty({}, "id", { enumerable: true, get: () => (visits++, i) });
  for (
    const collect of [(rows: Record<string, unknown>): unknown => rows, (rows: object): unknown => Object.values(rows)]
  ) {
    const [right, wrong] = [table(110_000, (i) => ({ id: i })), table(110_000, (i) => ({ id: i < 20 ? -1 : i }))].map(
      collect,
    );
    const noticed = Array.from(
      { length: 12 },
      (_, index) => hashState(right, "sample", index) !== hashState(wrong, "sample", index),
    );
    assertEquals(new Set(noticed).size, 2);
    visits = 0;
    hashState(collect(table(300_000, counted)), "sample", 1);
    assertGreater(visits, 1_000);
    assertLess(visits, 100_000);
  }
});

Deno.test("the exact hash sees into every value that the codec keeps", () => {
  const kinds: readonly ((n: number) => unknown)[] = [
    (n) => new Map([["a", { n }]]),
    (n) => new Map([[{ n }, 1]]),
    (n) => new Set([n]),
    (n) => BigInt(n) << 70n,
    (n) => Uint8Array.of(1, n),
    (n) => Float64Array.of(n),
    (n) => new Date(n),
    (n) => [[null], [undefined]][n],
    (n) => ({ list: Array.from({ length: 300 }).reduce((next) => ({ next }), { n }) }),
    (n) => {
      const parent: Record<string, unknown> = {};
      return Object.assign(parent, { children: [{ parent, n }] });
    },
  ];
  for (const kind of ["sample", "whole"] as const) {
    const hashes = kinds.flatMap((create) => [0, 1].map((n) => hashValue({ value: create(n) }, kind, 7)));
    assertEquals(new Set(hashes.filter((hash) => hash !== null)).size, 2 * kinds.length, `${hashes}`);
  }
  const chain = (n: number): unknown => Array.from({ length: 2_000 }).reduce((next) => ({ next }), { n });
  assertEquals(new Set([0, 1].map((n) => hashValue(chain(n), "whole", 7))).size, 2);
});

landingTest("the exact hash is the same after a restore, and ignores order, sharing and undefined fields", () => {
  const codec = logCodec<unknown>("stateCodec", undefined);
  const stateOf = (isOther: boolean, size: number): unknown => {
    const [root, tags]: Record<string, unknown>[] = [{}, { list: [0] }];
    const numbers = Array.from({ length: size }, (_, n) => isOther ? size - 1 - n : n);
    const rowOf = (n: number) => isOther ? { tags: { list: [-0] }, root, n, none: undefined } : { n, root, tags };
    return Object.assign(root, { rows: new Map(numbers.map((n) => [n, rowOf(n)])), set: new Set(numbers.map(rowOf)) });
  };
  for (const kind of ["sample", "whole"] as const) {
    for (const size of [3, times(20_000, 1_200)]) {
      assertEquals(hashValue(stateOf(true, size), kind, 7), hashValue(stateOf(false, size), kind, 7) ?? "none");
    }
    for (let seed = 1; seed <= times(1_000, 20); seed++) {
      const value = drawGraph(seededRandom(seed), 40);
      const restored = right(codec.decode(codec.encode(value)));
      assertEquals(hashValue(restored, kind, seed), hashValue(value, kind, seed) ?? "none", `seed ${seed}`);
    }
  }
});

Deno.test("the exact hash of the stored sample never changes", () => {
  assertEquals([hashValue(SAMPLE, "sample", 7), hashValue(SAMPLE, "whole", 7)], ["893d77e", "f776c04c"]);
});

Deno.test("an array whose indexes are times is hashed by its items", () => {
  const hashOf = (index: number, item: string) => hashValue(Object.assign([], { [index]: item }), "whole", 1);
  const time = 1_800_000_000;
  assertEquals(hashOf(time, "a"), hashOf(time, "a"));
  assertEquals(new Set([hashOf(time, "a"), hashOf(time, "b"), hashOf(time + 1, "a"), null]).size, 4);
});

landingTest("a sample of a cycle reads no more values than that of a tree", () => {
  let reads = 0;
  const cycle = {};
  const get = () => (reads++, cycle);
  Object.defineProperties(cycle, { left: { get, enumerable: true }, right: { get, enumerable: true } });
  assertNotEquals(hashValue(cycle, "sample", 1), null);
  assertLess(reads, 500_000);
});
