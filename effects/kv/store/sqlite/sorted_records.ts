// Sorts a memtable's records by key, so that a flush touches each database page once.
//
// A record has a family byte and three little-endian 32-bit words: the length of its key, the room for its value, and the
// length of its value. The key and the value follow. The room may exceed the length, so that a value can be overwritten.
import type { Bytes } from "../../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../../base/bytes.ts";
import { STORED_FAMILIES } from "../pair.ts";

/** The family byte of a record that a later record replaces. */
export const SUPERSEDED = 255;

/** The value length that marks a tombstone. */
export const REMOVED = 0xffff_ffff;

/** The size of a record's header in bytes. */
export const RECORD_HEADER = 13;

// The offsets of the header's words.
export const KEY_LENGTH = 1;
export const VALUE_ROOM = 5;
export const VALUE_LENGTH = 9;

/** Receives views of a record's key and value. `value` is null for a tombstone. */
export type RecordCallback = (family: number, key: Bytes, value: Bytes | null) => void;

/** Visits the live records of concatenated blocks, ordered by family and key. */
export function forEachSorted(bytes: Uint8Array<ArrayBuffer>, visit: RecordCallback): void {
  const records = new Records(bytes);
  for (let family = 0; family < STORED_FAMILIES.length; family++) {
    for (const at of records.sorted(family)) visit(family, records.key(at), records.value(at));
  }
}

/** Visits the live records in the order in which they were added. */
export function forEachStored(bytes: Uint8Array<ArrayBuffer>, visit: RecordCallback): void {
  const records = new Records(bytes);
  for (let at = 0; at < bytes.length; at = records.after(at)) {
    if (bytes[at] !== SUPERSEDED) visit(bytes[at], records.key(at), records.value(at));
  }
}

/** Encodes one record, without spare room for its value. */
export function encodeRecord(family: number, key: Bytes, value: Bytes | null): Bytes {
  const record = new Uint8Array(RECORD_HEADER + key.length + (value?.length ?? 0));
  const view = new DataView(record.buffer);
  record[0] = family;
  view.setUint32(KEY_LENGTH, key.length, true);
  view.setUint32(VALUE_ROOM, value?.length ?? 0, true);
  view.setUint32(VALUE_LENGTH, value?.length ?? REMOVED, true);
  record.set(key, RECORD_HEADER);
  record.set(value ?? [], RECORD_HEADER + key.length);
  return record;
}

/** Sorts the keys that `family` has in `blocks`. Returns a function that iterates over them from a start key. */
export function sortedKeys(blocks: readonly Bytes[], family: number): (start: Bytes) => Iterator<Bytes, void> {
  const records = new Records(concatBytes(blocks));
  const sorted = records.sorted(family);
  return function* (start) {
    let low = 0;
    let high = sorted.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compareBytes(records.key(sorted[middle]), start) < 0) low = middle + 1;
      else high = middle;
    }
    while (low < sorted.length) yield records.key(sorted[low++]);
  };
}

/** The limit for numeric sorting: of a double's 53 bits, 32 hold the key prefix and 21 the record number. */
const MAX_PACKED_RECORDS = 1 << 21;

const MAX_DIGITS = 16;

/** Maps a key byte to a digit: 0 past the end of the key, otherwise `byte - min + 1`. */
interface Digit {
  readonly base: number;
  readonly min: number;
}

/** Concatenated records, each identified by its offset. */
class Records {
  readonly #bytes: Uint8Array<ArrayBuffer>;
  readonly #view: DataView<ArrayBuffer>;

  constructor(bytes: Uint8Array<ArrayBuffer>) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset);
  }

  key(at: number): Bytes {
    return this.#bytes.subarray(at + RECORD_HEADER, at + RECORD_HEADER + this.#keyLength(at));
  }

  value(at: number): Bytes | null {
    const from = at + RECORD_HEADER + this.#keyLength(at);
    const length = this.#view.getUint32(at + VALUE_LENGTH, true);
    return length === REMOVED ? null : this.#bytes.subarray(from, from + length);
  }

  /** The offset of the next record. */
  after(at: number): number {
    return at + RECORD_HEADER + this.#keyLength(at) + this.#view.getUint32(at + VALUE_ROOM, true);
  }

  /** Returns the offsets of a family's live records in key order. */
  sorted(family: number): readonly number[] {
    const records = this.#live(family);
    if (records.length > MAX_PACKED_RECORDS) return records.sort((a, b) => this.#compare(a, b));
    const sortKeys = this.#sortKeys(records).sort();
    const sorted = new Array<number>(records.length);
    for (let i = 0; i < sorted.length; i++) sorted[i] = records[sortKeys[i] % MAX_PACKED_RECORDS];
    this.#sortRuns(sorted, sortKeys);
    return sorted;
  }

  #live(family: number): number[] {
    const records: number[] = [];
    for (let at = 0; at < this.#bytes.length; at = this.after(at)) {
      if (this.#bytes[at] === family && family !== SUPERSEDED) records.push(at);
    }
    return records;
  }

  /**
   * Packs each record's first distinguishing key bytes and its index into one number. Sorting these numbers orders most
   * records and is much faster than comparing keys scattered in memory.
   */
  #sortKeys(records: readonly number[]): Float64Array<ArrayBuffer> {
    const shared = this.#sharedPrefix(records);
    const digits = this.#digits(records, shared);
    const sortKeys = new Float64Array(records.length);
    for (let i = 0; i < records.length; i++) {
      const length = this.#keyLength(records[i]) - shared;
      const from = records[i] + RECORD_HEADER + shared;
      let packed = 0;
      for (let j = 0; j < digits.length; j++) {
        const { base, min } = digits[j];
        packed = base * packed + (j < length ? this.#bytes[from + j] - min + 1 : 0);
      }
      sortKeys[i] = packed * MAX_PACKED_RECORDS + i;
    }
    return sortKeys;
  }

  /** Chooses a radix for each byte after the shared prefix. Narrower byte ranges let more bytes fit into 32 bits. */
  #digits(records: readonly number[], shared: number): readonly Digit[] {
    const digits: Digit[] = [];
    let size = 1;
    for (let j = 0; j < MAX_DIGITS; j++) {
      let min = 255;
      let max = 0;
      for (const at of records) {
        if (shared + j >= this.#keyLength(at)) continue;
        const byte = this.#bytes[at + RECORD_HEADER + shared + j];
        if (byte < min) min = byte;
        if (byte > max) max = byte;
      }
      const base = Math.max(0, max - min + 1) + 1; // The extra digit makes shorter keys sort first.
      size *= base;
      if (size > 2 ** 32) break;
      digits.push({ base, min });
    }
    return digits;
  }

  #sharedPrefix(records: readonly number[]): number {
    if (records.length === 0) return 0;
    let shared = this.#keyLength(records[0]);
    const first = records[0] + RECORD_HEADER;
    for (const at of records) {
      const length = Math.min(shared, this.#keyLength(at));
      const from = at + RECORD_HEADER;
      shared = 0;
      while (shared < length && this.#bytes[from + shared] === this.#bytes[first + shared]) shared++;
    }
    return shared;
  }

  /** Breaks ties between equal packed prefixes by comparing the full keys. */
  #sortRuns(records: number[], sortKeys: Float64Array): void {
    let from = 0;
    while (from < records.length) {
      const nextPrefix = (Math.floor(sortKeys[from] / MAX_PACKED_RECORDS) + 1) * MAX_PACKED_RECORDS;
      let to = from + 1;
      while (to < records.length && sortKeys[to] < nextPrefix) to++;
      if (to - from > 1) {
        const run = records.slice(from, to).sort((a, b) => this.#compare(a, b));
        for (let i = 0; i < run.length; i++) records[from + i] = run[i];
      }
      from = to;
    }
  }

  #compare(a: number, b: number): number {
    const bytes = this.#bytes;
    const lengthOfA = this.#keyLength(a);
    const lengthOfB = this.#keyLength(b);
    const length = Math.min(lengthOfA, lengthOfB);
    const keyA = a + RECORD_HEADER;
    const keyB = b + RECORD_HEADER;
    for (let i = 0; i < length; i++) {
      const difference = bytes[keyA + i] - bytes[keyB + i];
      if (difference !== 0) return difference;
    }
    return lengthOfA - lengthOfB;
  }

  #keyLength(at: number): number {
    return this.#view.getUint32(at + KEY_LENGTH, true);
  }
}
