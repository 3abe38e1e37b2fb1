import { assertEquals, assertGreater, assertLess, assertNotEquals } from "@std/assert";
import { type Random, seededRandom } from "../../effects/base/random/random.ts";
import { logCodec } from "../../effects/machine/machine_codecs.ts";
import { ReplyHasher, SCHEME, type Scheme, SCHEMES } from "../../effects/machine/marks/reply_hash.ts";
import { hashInSteps, hashValue } from "../../effects/machine/marks/state_hash.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { drawGraph } from "./values/graphs.ts";
import { SAMPLE } from "./values/sample.ts";

function hashReply(reply: unknown, scheme: Scheme = SCHEME.plain): number {
  return new ReplyHasher(scheme).hash(reply);
}

const SMALL = { a: [1, -2.5, "é😀", null, true, false, 0], b: { c: {}, d: [], e: "x".repeat(100) } };

/** A value that a healthy replica may have in place of `value`. */
function disguised(value: unknown, random: Random): unknown {
  if (value === 0) return -0;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return Object.assign(value.map((item) => disguised(item, random)), { input: "dropped" });
  const fields = Object.entries(value).reverse().map(([key, field]) => [key, disguised(field, random)]);
  return Object.assign(random.next() < 0.5 ? {} : Object.create(null), Object.fromEntries(fields), { no: undefined });
}

/** An object that counts how often its field is read. */
function counted(reads: { count: number }, value: unknown): object {
  return Object.defineProperty({}, "value", { enumerable: true, get: () => (reads.count++, value) });
}

Deno.test("the hashes of states and replies never change, because they are stored", () => {
  assertEquals([hashValue(SMALL), hashValue(SAMPLE), hashReply(SMALL), hashReply(SAMPLE, SCHEME.former)], [
    "9d94427a",
    "73b4e56c",
    483799857,
    -152005830,
  ]);
});

Deno.test("different values and shapes have different hashes", () => {
  const primitives = [null, undefined, true, false, 0, 1, 1n, 2 ** 53, 0.1, "", "0", "ab", "ba"];
  const arrays = [[], [[]], [null], [undefined], [1, 2], [2, 1], [[1], 2], Uint8Array.of(1), Uint8Array.of(2)];
  const objects = [{}, { a: null }, { b: null }, { a: 1, b: 2 }, { a: 2, b: 1 }, { a: { b: 1 } }];
  const others = [new Date(1), new Date(2), new Set([1]), new Set([2]), new Map([[1, 2]]), new Map([[2, 1]])];
  const values = [...primitives, ...arrays, ...objects, ...others];
  for (const hash of [hashValue, hashReply]) assertEquals(new Set(values.map((one) => hash(one))).size, values.length);
});

Deno.test("the order of keys, undefined fields, named fields of arrays and the sign of zero change no hash", () => {
  for (const hash of [hashValue, hashReply]) assertEquals(hash(disguised(SMALL, seededRandom(1))), hash(SMALL));
});

Deno.test("the records of a large table hash like other objects", () => {
  const rows = [SMALL, { a: undefined, b: [undefined, 1n] }, [[], {}], {
    wide: Array.from({ length: 300 }, (_, i) => ({ i })),
  }];
  const table = Array.from({ length: 40 }, (_, i) => structuredClone(rows[i % rows.length]));
  // A null prototype or a named field keeps an object from being a record.
  for (const seed of [1, 2, 3]) assertEquals(hashValue(disguised(table, seededRandom(seed))), hashValue(table));
  const withDate = (time: number) => hashValue([...table, { nested: [new Date(time)] }]);
  assertNotEquals(withDate(1), withDate(2));
});

Deno.test("the hash of a state sees the order of a collection, and any depth, cycle or index", () => {
  const kinds: readonly ((n: number) => unknown)[] = [
    (n) => new Set([n, 1 - n]),
    (n) => new Map([[n, "a"], [1 - n, "a"]]),
    (n) => new Map([[{ n }, 1]]),
    (n) => Float64Array.of(n),
    (n) => Array.from({ length: 20_000 }).reduce((next) => ({ next }), { n }),
    (n) => Object.assign([], { [1_800_000_000 + n]: "a" }),
    (n) => Object.assign([], { 1_800_000_000_000: n }),
    (n) => {
      const parent: Record<string, unknown> = {};
      return Object.assign(parent, { children: [{ parent, n }] });
    },
  ];
  const hashes = kinds.flatMap((create) => [0, 1].map((n) => hashValue({ value: create(n) })));
  assertEquals(new Set([...hashes, null]).size, 2 * kinds.length + 1, `${hashes}`);
});

Deno.test("a getter that throws gives a state no hash, and does not fail a reply", () => {
  const throwing = Object.defineProperty({}, "a", { enumerable: true, get: () => JSON.parse("") });
  assertEquals([hashValue(throwing), typeof hashReply(throwing)], [null, "number"]);
});

Deno.test("a shared object is not hashed for each reference, and hashes like its copies", () => {
  const reads = { count: 0 };
  const product = () => counted(reads, "a long text ".repeat(100));
  const shared = product();
  const hash = hashValue(Array.from({ length: 1_000 }, () => ({ product: shared })));
  assertEquals(reads.count, 1);
  assertEquals(hashValue(Array.from({ length: 1_000 }, () => ({ product: product() }))), hash);
  assertNotEquals(hashValue(Array.from({ length: 60 }).reduce((half) => [half, half], 1)), null);
});

landingTest("one row of a large state counts, and hashing pauses often", () => {
  const table = (last: number) => Array.from({ length: 100_000 }, (_, id) => ({ id: id === 54_321 ? last : id }));
  assertNotEquals(hashValue(table(1)), hashValue(table(2)));
  const cyclic = { rows: table(1), self: {} };
  cyclic.self = cyclic;
  for (const state of [table(1), table(1).map(({ id }) => id), cyclic]) {
    assertGreater([...hashInSteps(state)].length, 8);
  }
});

landingTest("the hash of a state is the same after a restore", () => {
  const codec = logCodec<unknown>("stateCodec", undefined);
  for (let seed = 1; seed <= times(1_000, 100); seed++) {
    const value = drawGraph(seededRandom(seed), 40);
    assertEquals(hashValue(right(codec.decode(codec.encode(value)))), hashValue(value) ?? "none", `seed ${seed}`);
  }
});

Deno.test("the hash of a reply reads a bounded part of it", () => {
  const reads = { count: 0 };
  const cycle: unknown[] = [];
  cycle.push(counted(reads, cycle), counted(reads, cycle));
  const rows = Array.from({ length: 100 }, () => Array.from({ length: 100 }, () => counted(reads, 1)));
  for (const reply of [cycle, rows, rows.flat()]) hashReply(reply);
  assertLess(reads.count, 1_024);
});

Deno.test("an undefined field takes none of a reply's budget, except in the scheme of 0.17.0", () => {
  const reply = { items: Array.from({ length: 200 }, (_, i) => i), name: "a" };
  const isIgnored = SCHEMES.map((scheme) =>
    hashReply({ ...reply, note: undefined }, scheme) === hashReply(reply, scheme)
  );
  assertEquals(isIgnored, [false, true, true]);
});

Deno.test("an object that once was too large for a reply's hash has the hash of its restored copy", () => {
  const table: Record<string, number> = Object.fromEntries(Array.from({ length: 600 }, (_, i) => [`row ${i}`, i]));
  hashReply(table);
  for (let i = 1; i < 600; i++) delete table[`row ${i}`];
  assertEquals(hashReply(table), hashReply({ ...table }));
});

Deno.test("only one scheme sees the fields and getters of instances", () => {
  class Open {
    constructor(readonly isPaid: boolean) {}
  }
  class Private {
    readonly #isPaid: boolean;
    constructor(isPaid: boolean) {
      this.#isPaid = isPaid;
    }
    get isPaid(): boolean {
      return this.#isPaid;
    }
  }
  for (
    const [a, b] of [[new Open(true), new Open(false)], [new Private(true), new Private(false)], [
      Error("a"),
      Error("b"),
    ]]
  ) {
    assertEquals(SCHEMES.map((scheme) => hashReply(a, scheme) === hashReply(b, scheme)), [true, true, false]);
  }
});
