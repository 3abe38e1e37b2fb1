// The memtables of a SQLite store, read as one. A memtable buffers writes until they are flushed to the database. There
// is the active one, the frozen ones that are being flushed, and the last flushed one, which is kept as a cache because
// recent writes are likely to be read. A tombstone is a memtable's record of a deleted key.
import type { Bytes } from "../../../../core/entry.ts";
import type { SystemRecord } from "../../../machine/state_machine.ts";
import { hashKey, Memtable } from "./memtable.ts";
import { compareBytes } from "../../../base/bytes.ts";
import type { Pair } from "../pair.ts";

/** A key range that is known to hold no live key. A null `end` means the end of the family. */
interface Gap {
  readonly start: Bytes;
  end: Bytes | null;
}

/** Reads the newest value of a key from all memtables. */
export class Memtables {
  /** The memtable that receives writes. */
  current: Memtable = new Memtable();
  /** Whether a batch is open. The memtable must not be frozen then, or half a batch would be flushed. */
  isInBatch = false;
  readonly #seed: number;
  #frozen: Memtable[] = [];
  /** Per family, the last run of tombstones that a scan started with. Draining a queue would otherwise be quadratic. */
  #gaps: (Gap | undefined)[] = [];
  #lastFlushed: Memtable | null = null;

  /** `seed` keys the hash function and must be unpredictable to clients. */
  constructor(seed: number) {
    this.#seed = seed | 0;
  }

  /** Returns the value, null for a tombstone, or undefined if the caller must query the database. */
  get(family: number, key: Bytes): Bytes | null | undefined {
    const hash = hashKey(this.#seed, family, key);
    let value = this.current.get(family, key, hash);
    for (let i = this.#frozen.length - 1; i >= 0 && value === undefined; i--) {
      value = this.#frozen[i].get(family, key, hash);
    }
    return value === undefined && this.#lastFlushed !== null ? this.#lastFlushed.get(family, key, hash) : value;
  }

  /** Like `get`, but returns only the value's length. */
  lengthOf(family: number, key: Bytes): number | null | undefined {
    const hash = hashKey(this.#seed, family, key);
    let length = this.current.lengthOf(family, key, hash);
    for (let i = this.#frozen.length - 1; i >= 0 && length === undefined; i--) {
      length = this.#frozen[i].lengthOf(family, key, hash);
    }
    return length === undefined && this.#lastFlushed !== null ? this.#lastFlushed.lengthOf(family, key, hash) : length;
  }

  /** Iterates over the live pairs from `start`, merging the unflushed writes with the database's `stored` pairs. */
  *scan(family: number, start: Bytes, stored: (start: Bytes) => Iterator<Pair, void>): Generator<Pair, void> {
    const gap = this.#gaps[family];
    const from = gap !== undefined && contains(gap, start) ? gap.end : start;
    if (from === null) return;
    const merged = this.#merge(family, from, stored);
    let next = merged.next().value;
    if (next?.value === null) {
      while (next?.value === null) next = merged.next().value;
      this.#gaps[family] = { start: new Uint8Array(start), end: next?.key ?? null };
    }
    for (; next; next = merged.next().value) {
      if (next.value !== null) yield { key: next.key, value: next.value };
    }
  }

  /** Merges the memtables' sorted keys with the database's rows. A memtable's value or tombstone replaces the row. */
  *#merge(
    family: number,
    start: Bytes,
    stored: (start: Bytes) => Iterator<Pair, void>,
  ): Generator<{ readonly key: Bytes; readonly value: Bytes | null }, undefined> {
    const tables = [...this.#frozen, this.current];
    // A memtable that has cleared the family hides the older memtables and the database.
    const lastCleared = tables.findLastIndex((table) => table.cleared.includes(family));
    const runs = tables.slice(Math.max(lastCleared, 0)).flatMap((table) => table.keysFrom(family, start));
    const keys = new MergedKeys(runs);
    const rows = lastCleared < 0 ? stored(start) : null;
    let row = rows?.next().value;
    for (let key = keys.peek(); key !== null; key = keys.peek()) {
      for (; row && compareBytes(row.key, key) < 0; row = rows?.next().value) yield row;
      yield { key: key.slice(), value: this.get(family, key) ?? null };
      if (row && compareBytes(row.key, key) === 0) row = rows?.next().value;
      keys.skip(key);
    }
    for (; row; row = rows?.next().value) yield row;
  }

  /** A null value writes a tombstone. */
  set(family: number, key: Bytes, value: Bytes | null): void {
    this.isInBatch = true;
    const gap = this.#gaps[family];
    if (gap !== undefined && value !== null && contains(gap, key)) gap.end = new Uint8Array(key);
    this.current.set(family, key, hashKey(this.#seed, family, key), value);
  }

  /** Removes all keys of a family. Returns an undo function that is valid until the batch ends. */
  clearFamily(family: number): () => void {
    this.isInBatch = true;
    const before = this.current;
    this.current = before.without(family);
    return () => {
      this.current = before;
      this.#gaps = [];
    };
  }

  endBatch(index: number, records: readonly SystemRecord[]): void {
    this.isInBatch = false;
    this.current.index = index;
    for (const { key, value } of records) this.current.records.set(key, value);
  }

  /** Starts a new active memtable and returns the previous one. */
  freeze(): Memtable {
    const memtable = this.current;
    this.current = new Memtable(memtable);
    if (!memtable.isEmpty) this.#frozen.push(memtable);
    return memtable;
  }

  /** Call when the oldest frozen memtable has been flushed. */
  markFlushed(memtable: Memtable): void {
    this.#frozen.shift();
    this.#lastFlushed?.release();
    this.#lastFlushed = memtable;
  }

  /** Discards all memtables after the database has been replaced. */
  clear(): void {
    this.current = new Memtable();
    this.#frozen = [];
    this.#gaps = [];
    this.isInBatch = false;
    this.#lastFlushed = null;
  }
}

/** The keys of several sorted runs, in order and without duplicates. */
class MergedKeys {
  readonly #runs: readonly Iterator<Bytes, void>[];
  /** The next key of each run, or undefined if the run has ended. */
  readonly #heads: (Bytes | void)[];

  constructor(runs: readonly Iterator<Bytes, void>[]) {
    this.#runs = runs;
    this.#heads = runs.map((run) => run.next().value);
  }

  /** The smallest remaining key, or null. */
  peek(): Bytes | null {
    let smallest: Bytes | null = null;
    for (const head of this.#heads) {
      if (head && (smallest === null || compareBytes(head, smallest) < 0)) smallest = head;
    }
    return smallest;
  }

  /** Advances every run whose next key is `key`. */
  skip(key: Bytes): void {
    for (const [i, head] of this.#heads.entries()) {
      if (head && compareBytes(head, key) === 0) this.#heads[i] = this.#runs[i].next().value;
    }
  }
}

function contains({ start, end }: Gap, key: Bytes): boolean {
  return compareBytes(start, key) <= 0 && (end === null || compareBytes(key, end) < 0);
}
