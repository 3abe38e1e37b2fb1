// Buffers the latest value or tombstone of each written key. Flushing many keys in order touches each database page
// only once. Records are packed into byte blocks, which creates no garbage and lets the worker read them directly:
//
// ```text
// record  family (1) · length of the key (4) · room for a value (4) · length of the value (4) · key · room
// ```
//
// `room` is the capacity reserved for the value, which allows overwriting it in place.
import type { Bytes } from "../../../../core/entry.ts";
import type { SystemRecord } from "../../../machine/state_machine.ts";
import { Slab } from "../../../wire/slab.ts";
import { OrderedMap } from "../ordered_map.ts";
import {
  KEY_LENGTH,
  RECORD_HEADER,
  REMOVED,
  sortedKeys,
  SUPERSEDED,
  VALUE_LENGTH,
  VALUE_ROOM,
} from "./sorted_records.ts";
import { free } from "./blob.ts";

/** The default block size in bytes. A larger record gets a block of its own. */
export const BLOCK = 1 << 20;

const MAX_BLOCKS = 1 << 20;

const MIN_SLOTS = 1024;

/** A slot of the hash table has three integers: the key's hash, the number of its block, and its offset in the block. */
const SLOT_STRIDE = 3;
const SLOT_BLOCK = 1;
const SLOT_OFFSET = 2;
/** The block number of an empty slot. Blocks are therefore numbered from 1. */
const EMPTY_SLOT = 0;

/** Backs the copies that `get` returns. Records can be overwritten in place, so views would be unsafe. */
const VALUE_SLAB = new Slab();

interface Block {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly view: DataView<ArrayBuffer>;
  used: number;
}

/** The key order of one family. It is built by the first scan, so that writes pay for it only when it is used. */
interface KeyOrder {
  /** Iterates over the keys that the family had at the first scan. */
  readonly initial: (start: Bytes) => Iterator<Bytes, void>;
  /** The keys that were added since. */
  readonly added: OrderedMap<true>;
}

/** An open-addressing hash table from keys to the records in its blocks. */
export class Memtable {
  /** The log index of the last batch in this memtable. */
  index = 0;
  /** The system records that have changed. */
  readonly records = new Map<string, Bytes | null>();
  /** Families that were cleared. Older memtables and the database must not be consulted for them. */
  #cleared: readonly number[] = [];
  readonly #blocks: Block[] = [];
  /** By family. */
  readonly #orders: (KeyOrder | undefined)[] = [];
  /** The slots, with linear probing. */
  #table: Int32Array<ArrayBuffer>;
  /** The number of slots, which is a power of two, minus 1. */
  #mask: number;
  #keyCount = 0;
  #recordBytes = 0;

  /** Creates an empty memtable, presized for as many keys as `like` holds. */
  constructor(like?: Memtable) {
    const keys = like === undefined ? 0 : like.#keyCount;
    this.#mask = MIN_SLOTS - 1;
    while (this.#mask >> 1 < keys) this.#mask = 2 * this.#mask + 1;
    this.#table = new Int32Array(SLOT_STRIDE * (this.#mask + 1));
  }

  /** The total size of the records in bytes. */
  get size(): number {
    return this.#recordBytes;
  }

  get keyCount(): number {
    return this.#keyCount;
  }

  /** True until the first batch is committed. */
  get isEmpty(): boolean {
    return this.index === 0;
  }

  /** Returns a copy of the value, null for a tombstone, or undefined if this memtable has no record of `key`. */
  get(family: number, key: Bytes, hash: number): Bytes | null | undefined {
    const entry = this.#find(family, key, hash);
    const table = this.#table;
    const block = table[entry + SLOT_BLOCK];
    if (block === EMPTY_SLOT) return this.#cleared.includes(family) ? null : undefined;
    const { bytes, view } = this.#blocks[block - 1];
    const at = table[entry + SLOT_OFFSET];
    const length = view.getUint32(at + VALUE_LENGTH, true);
    if (length === REMOVED) return null;
    const from = at + RECORD_HEADER + key.length;
    return VALUE_SLAB.copy(bytes, from, from + length);
  }

  /** Like `get`, but returns only the value's length. */
  lengthOf(family: number, key: Bytes, hash: number): number | null | undefined {
    const entry = this.#find(family, key, hash);
    const block = this.#table[entry + SLOT_BLOCK];
    if (block === EMPTY_SLOT) return this.#cleared.includes(family) ? null : undefined;
    const length = this.#blocks[block - 1].view.getUint32(this.#table[entry + SLOT_OFFSET] + VALUE_LENGTH, true);
    return length === REMOVED ? null : length;
  }

  /** Stores a copy of the key and value. A null value writes a tombstone. */
  set(family: number, key: Bytes, hash: number, value: Bytes | null): void {
    const entry = this.#find(family, key, hash);
    const table = this.#table;
    const blockNumber = table[entry + SLOT_BLOCK];
    const isNewKey = blockNumber === EMPTY_SLOT;
    if (!isNewKey) {
      const block = this.#blocks[blockNumber - 1];
      if (this.#overwrite(block, table[entry + SLOT_OFFSET], key.length, value)) return;
    }
    const at = this.#append(family, key, value);
    table[entry] = hash;
    table[entry + SLOT_BLOCK] = this.#blocks.length;
    table[entry + SLOT_OFFSET] = at;
    if (!isNewKey) return;
    this.#keyCount++;
    if (this.#keyCount > this.#mask >> 1) this.#grow(); // the table stays at most half full
    const { bytes } = this.#blocks[this.#blocks.length - 1];
    this.#orders[family]?.added.set(bytes.subarray(at + RECORD_HEADER, at + RECORD_HEADER + key.length), true);
  }

  /** Returns sorted runs that together hold the family's keys from `start`, including tombstones. */
  keysFrom(family: number, start: Bytes): readonly Iterator<Bytes, void>[] {
    const { initial, added } = this.#orders[family] ??= {
      initial: sortedKeys(this.#blocks.map(({ bytes, used }) => bytes.subarray(0, used)), family),
      added: new OrderedMap(),
    };
    return [initial(start), added.from(start).map(({ key }) => key)];
  }

  /** Families to clear in the database before the records are written. */
  get cleared(): readonly number[] {
    return this.#cleared;
  }

  /** Returns a copy of this memtable in which `family` is cleared. */
  without(family: number): Memtable {
    const rest = new Memtable();
    rest.index = this.index;
    for (const [key, value] of this.records) rest.records.set(key, value);
    rest.#cleared = [...this.#cleared.filter((other) => other !== family), family];
    const table = this.#table;
    for (let entry = 0; entry < table.length; entry += SLOT_STRIDE) {
      if (table[entry + SLOT_BLOCK] !== EMPTY_SLOT) {
        rest.#copyRecord(this.#blocks[table[entry + SLOT_BLOCK] - 1], table[entry + SLOT_OFFSET], table[entry]);
      }
    }
    return rest;
  }

  /** Copies a record of another memtable, unless it belongs to the family that was cleared last. */
  #copyRecord({ bytes, view }: Block, at: number, hash: number): void {
    const family = bytes[at];
    if (this.#cleared.at(-1) === family) return;
    const from = at + RECORD_HEADER + view.getUint32(at + KEY_LENGTH, true);
    const length = view.getUint32(at + VALUE_LENGTH, true);
    const value = length === REMOVED ? null : bytes.subarray(from, from + length);
    this.set(family, bytes.subarray(at + RECORD_HEADER, from), hash, value);
  }

  /** Yields copies of the blocks, which can be transferred to the worker. */
  *copies(): Generator<Uint8Array<ArrayBuffer>, void> {
    for (const { bytes, used } of this.#blocks) yield bytes.slice(0, used);
  }

  /** Frees the blocks. The memtable must not be used afterwards. */
  release(): void {
    for (const { bytes } of this.#blocks) free(bytes);
  }

  changedRecords(): readonly SystemRecord[] {
    return Array.from(this.records, ([key, value]) => ({ key, value }));
  }

  /** Overwrites the record in place if the value fits. Otherwise marks it superseded and returns false. */
  #overwrite({ bytes, view }: Block, at: number, keyLength: number, value: Bytes | null): boolean {
    if (value === null) {
      view.setUint32(at + VALUE_LENGTH, REMOVED, true);
      return true;
    }
    if (value.length > view.getUint32(at + VALUE_ROOM, true)) {
      bytes[at] = SUPERSEDED;
      return false;
    }
    view.setUint32(at + VALUE_LENGTH, value.length, true);
    bytes.set(value, at + RECORD_HEADER + keyLength);
    return true;
  }

  /** Adds a record to the last block, and returns its offset there. */
  #append(family: number, key: Bytes, value: Bytes | null): number {
    const room = value === null ? 0 : value.length;
    const length = RECORD_HEADER + key.length + room;
    const block = this.#blockFor(length);
    const { bytes, view, used } = block;
    bytes[used] = family;
    view.setUint32(used + KEY_LENGTH, key.length, true);
    view.setUint32(used + VALUE_ROOM, room, true);
    view.setUint32(used + VALUE_LENGTH, value === null ? REMOVED : room, true);
    bytes.set(key, used + RECORD_HEADER);
    if (value !== null) bytes.set(value, used + RECORD_HEADER + key.length);
    block.used += length;
    this.#recordBytes += length;
    return used;
  }

  /** A block with room for `length` bytes. The first block is small, because many memtables hold only a few records. */
  #blockFor(length: number): Block {
    const last = this.#blocks.at(-1);
    if (last !== undefined && last.used + length <= last.bytes.length) return last;
    if (this.#blocks.length === MAX_BLOCKS) throw new RangeError("The batch is too large for the memtable.");
    const bytes = new Uint8Array(Math.max(length, this.#blocks.length === 0 ? BLOCK >> 4 : BLOCK));
    const block: Block = { bytes, view: new DataView(bytes.buffer), used: 0 };
    this.#blocks.push(block);
    return block;
  }

  /** Returns the table offset of the key's slot, or of the empty slot where it belongs. */
  #find(family: number, key: Bytes, hash: number): number {
    const table = this.#table;
    const mask = this.#mask;
    const blocks = this.#blocks;
    for (let slot = hash & mask;; slot = (slot + 1) & mask) {
      const entry = SLOT_STRIDE * slot;
      const block = table[entry + SLOT_BLOCK];
      if (block === EMPTY_SLOT) return entry;
      if (table[entry] === hash && hasKey(blocks[block - 1], table[entry + SLOT_OFFSET], family, key)) return entry;
    }
  }

  /** Doubles the number of slots. */
  #grow(): void {
    const table = this.#table;
    const mask = 2 * this.#mask + 1;
    this.#mask = mask;
    const grown = new Int32Array(SLOT_STRIDE * (mask + 1));
    this.#table = grown;
    for (let from = 0; from < table.length; from += SLOT_STRIDE) {
      if (table[from + SLOT_BLOCK] === EMPTY_SLOT) continue;
      let slot = table[from] & mask;
      while (grown[SLOT_STRIDE * slot + SLOT_BLOCK] !== EMPTY_SLOT) slot = (slot + 1) & mask;
      grown[SLOT_STRIDE * slot] = table[from];
      grown[SLOT_STRIDE * slot + SLOT_BLOCK] = table[from + SLOT_BLOCK];
      grown[SLOT_STRIDE * slot + SLOT_OFFSET] = table[from + SLOT_OFFSET];
    }
  }
}

function hasKey({ bytes, view }: Block, at: number, family: number, key: Bytes): boolean {
  if (bytes[at] !== family || view.getUint32(at + KEY_LENGTH, true) !== key.length) return false;
  const from = at + RECORD_HEADER;
  for (let i = 0; i < key.length; i++) if (bytes[from + i] !== key[i]) return false;
  return true;
}

/**
 * Hashes a key. A secret `seed` prevents clients from choosing keys that collide.
 *
 * ```ts
 * import { assertNotEquals } from "@std/assert";
 * import { hashKey } from "./memtable.ts";
 *
 * assertNotEquals(hashKey(1, 0, new Uint8Array([1, 2])), hashKey(1, 0, new Uint8Array([2, 1])));
 * ```
 */
export function hashKey(seed: number, family: number, key: Bytes): number {
  let hash = Math.imul(seed ^ (family + 1), 0x3c6ef35f);
  for (let i = 0; i < key.length; i++) hash = Math.imul((hash ^ (hash >>> 15)) + key[i], 0x2c1b3c6d);
  hash = Math.imul(hash ^ (hash >>> 12), 0x297a2d39);
  return hash ^ (hash >>> 15);
}
