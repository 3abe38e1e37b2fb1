/**
 * The active memtable, the frozen ones that are being flushed, and the last flushed one, which is kept as a read cache
 * because recent writes are likely to be read.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import type { SystemRecord } from "../../../runtime/node/state_machine.ts";
import { hashKey, Memtable } from "./memtable.ts";

/** Reads the newest value of a key from all memtables. */
export class Memtables {
  /** The memtable that receives writes. */
  current: Memtable = new Memtable();
  /** Whether a batch is open. The memtable must not be frozen then, or half a batch would be flushed. */
  isInBatch = false;
  readonly #seed: number;
  #frozen: Memtable[] = [];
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

  /** A null value writes a tombstone. */
  set(family: number, key: Bytes, value: Bytes | null): void {
    this.isInBatch = true;
    this.current.set(family, key, hashKey(this.#seed, family, key), value);
  }

  /** Removes all keys of a family. Returns an undo function that is valid until the batch ends. */
  clearFamily(family: number): () => void {
    this.isInBatch = true;
    const before = this.current;
    this.current = before.without(family);
    return () => this.current = before;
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
    this.#lastFlushed = memtable;
  }

  /** Discards all memtables after the database has been replaced. */
  clear(): void {
    this.current = new Memtable();
    this.#frozen = [];
    this.#lastFlushed = null;
  }
}
