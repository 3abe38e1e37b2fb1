// Checks memtables against a plain map.
import { assert, assertEquals, assertGreater, assertLess, assertNotEquals } from "@std/assert";
import fc from "fast-check";
import type { Bytes } from "../../../core/mod.ts";
import { BLOCK, hashKey, Memtable } from "../../../effects/kv/store/sqlite/memtable.ts";
import { Memtables } from "../../../effects/kv/store/sqlite/memtables.ts";
import { forEachSorted } from "../../../effects/kv/store/sqlite/sorted_records.ts";
import { compareBytes, concatBytes } from "../../../effects/base/bytes.ts";
import { bytes } from "../../support/bytes.ts";
import { record } from "./kv_support.ts";
import { times } from "../../support/times.ts";
import { landingTest } from "../../support/tiers.ts";

/** A write. A null value deletes the key. */
interface Change {
  readonly family: number;
  readonly key: Bytes;
  readonly value: Bytes | null;
}

const anyChange: fc.Arbitrary<Change> = record({
  family: fc.nat({ max: 2 }),
  key: fc.oneof(fc.nat({ max: 40 }).map((n) => bytes(String(n))), fc.uint8Array({ maxLength: 3 })),
  value: fc.option(fc.uint8Array({ maxLength: 20 })),
});

landingTest("Memtable", async (t) => {
  await t.step("behaves like a map and flushes each key once, in order", () => {
    fc.assert(
      fc.property(fc.array(anyChange, { maxLength: 200 }), (changes) => {
        const memtable = new Memtable();
        const model = new Map<string, Change>();
        for (const change of changes) {
          memtable.set(change.family, change.key, hash(change), change.value);
          model.set(`${change.family} ${change.key.toHex()}`, change);
        }
        for (const change of model.values()) {
          assertEquals(memtable.get(change.family, change.key, hash(change)), change.value);
        }
        assertEquals(memtable.get(0, bytes("no such key"), hashKey(7, 0, bytes("no such key"))), undefined);
        assertEquals(inOrder(memtable), sorted([...model.values()]));
      }),
      { seed: 1, numRuns: times(300) },
    );
  });

  await t.step("sorts keys with arbitrary shared prefixes", () => {
    const key = fc.oneof(
      fc.string({ unit: fc.constantFrom("0", "1", "9"), maxLength: 25 }),
      fc.string({ unit: fc.constantFrom("\0", "a"), maxLength: 8 }),
      fc.string({ unit: "binary", maxLength: 6 }),
    );
    fc.assert(
      fc.property(fc.string({ maxLength: 3 }), fc.array(key, { maxLength: 60 }), (prefix, keys) => {
        const memtable = new Memtable();
        for (const key of keys) memtable.set(1, bytes(prefix + key), hashKey(7, 1, bytes(prefix + key)), bytes("v"));
        const expected = [...new Set(keys)].map((key) => ({ family: 1, key: bytes(prefix + key), value: bytes("v") }));
        const given = inOrder(memtable);
        for (let i = 1; i < given.length; i++) assertLess(compareBytes(given[i - 1].key, given[i].key), 0);
        assertEquals(given.length, new Set(expected.map(({ key }) => key.toHex())).size);
      }),
      { seed: 1, numRuns: times(500, 20) },
    );
  });

  await t.step("distinguishes keys with the same hash", () => {
    const memtable = new Memtable();
    for (let i = 0; i < 300; i++) memtable.set(0, bytes(String(i)), 5, bytes(`v${i}`));
    for (let i = 0; i < 300; i++) assertEquals(memtable.get(0, bytes(String(i)), 5), bytes(`v${i}`));
    assertEquals(memtable.get(1, bytes("1"), 5), undefined);
  });

  await t.step("holds many keys, and values larger than a block", () => {
    const memtable = new Memtable();
    const long = new Uint8Array(2 * BLOCK).fill(3);
    for (let i = 0; i < 20_000; i++) memtable.set(0, bytes(String(i)), hashKey(7, 0, bytes(String(i))), bytes(`v${i}`));
    memtable.set(0, bytes("long"), hashKey(7, 0, bytes("long")), long);
    memtable.set(0, bytes("after"), hashKey(7, 0, bytes("after")), bytes("x"));
    assertEquals(memtable.get(0, bytes("19999"), hashKey(7, 0, bytes("19999"))), bytes("v19999"));
    assertEquals(memtable.get(0, bytes("long"), hashKey(7, 0, bytes("long"))), long);
    assertEquals(inOrder(memtable).length, 20_002);
    assertGreater(memtable.size, 2 * BLOCK);
  });

  await t.step("overwrites in place if the value fits, without changing earlier reads", () => {
    const memtable = new Memtable();
    const put = (value: string | null) => memtable.set(0, bytes("k"), 1, value === null ? null : bytes(value));
    put("12345");
    const { size } = memtable;
    const read = memtable.get(0, bytes("k"), 1);
    for (const value of ["abcde", "x", null, "", "54321"]) {
      put(value);
      assertEquals(memtable.get(0, bytes("k"), 1), value === null ? null : bytes(value));
    }
    assertEquals([memtable.size, read], [size, bytes("12345")]);
    put("123456");
    assertGreater(memtable.size, size);
    assertEquals(inOrder(memtable), [{ family: 0, key: bytes("k"), value: bytes("123456") }]);
  });
});

Deno.test("Memtables", async (t) => {
  await t.step("returns the newest value or tombstone across memtables", () => {
    const memtables = new Memtables(9);
    const get = () => ["a", "b", "c"].map((key) => memtables.get(0, bytes(key)));
    const freeze = () => {
      memtables.current.index = 1;
      return memtables.freeze();
    };
    for (const key of ["a", "b", "c"]) memtables.set(0, bytes(key), bytes("1"));
    const first = freeze();
    memtables.set(0, bytes("b"), bytes("2"));
    const second = freeze();
    memtables.set(0, bytes("c"), null);
    assertEquals(get(), [bytes("1"), bytes("2"), null]);
    memtables.markFlushed(first);
    assertEquals(get(), [bytes("1"), bytes("2"), null]); // The last flushed memtable serves as a cache.
    memtables.markFlushed(second);
    assertEquals(get(), [undefined, bytes("2"), null]);
    memtables.clear();
    assertEquals(get(), [undefined, undefined, undefined]);
  });
});

Deno.test("hashKey()", async (t) => {
  await t.step("depends on the seed, on the family and on every byte", () => {
    const keys = ["", "a", "ab", "bb", "ac", "ab\0", "ba"].map(bytes);
    const hashes = keys.flatMap((key) => [0, 1, 2].map((family) => hashKey(1, family, key)));
    assertEquals(new Set(hashes).size, hashes.length);
    assertNotEquals(hashKey(1, 0, bytes("ab")), hashKey(2, 0, bytes("ab")));
  });

  await t.step("distributes similar keys evenly", () => {
    const slots = new Set<number>();
    for (let i = 0; i < 10_000; i++) slots.add(hashKey(3, 0, bytes(`key:${i}`)) & 0xffff);
    assert(slots.size > 9000, `10,000 keys take only ${slots.size} of 65,536 slots`); // A uniform hash gives about 9,275.
  });
});

function hash({ family, key }: Change): number {
  return hashKey(7, family, key);
}

function inOrder(memtable: Memtable): readonly Change[] {
  const changes: Change[] = [];
  forEachSorted(concatBytes([...memtable.copies()]), (family, key, value) => {
    changes.push({ family, key: key.slice(), value: value === null ? null : value.slice() });
  });
  return changes;
}

function sorted(changes: Change[]): readonly Change[] {
  return changes.sort((a, b) => a.family - b.family || compareBytes(a.key, b.key));
}
