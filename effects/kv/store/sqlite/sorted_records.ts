// Sorts a memtable's records by key, so that a flush touches each database page once.
//
// A record has a family byte and three little-endian 32-bit words: the length of its key, the room for its value, and the
// length of its value. The key and the value follow. The room may exceed the length, so that a value can be overwritten.
import type { Bytes } from "../../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../../base/bytes.ts";
import { STORED_FAMILIES } from "../pair.ts";
import { type KeyReader, sortByKey } from "./sort_by_key.ts";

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
    for (let i = low; i < sorted.length; i++) yield records.key(sorted[i]);
  };
}

/** Concatenated records, each identified by its offset. */
class Records implements KeyReader {
  readonly #bytes: Uint8Array<ArrayBuffer>;
  readonly #view: DataView<ArrayBuffer>;

  constructor(bytes: Uint8Array<ArrayBuffer>) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset);
  }

  key(at: number): Bytes {
    return this.#bytes.subarray(at + RECORD_HEADER, at + RECORD_HEADER + this.keyLength(at));
  }

  value(at: number): Bytes | null {
    const from = at + RECORD_HEADER + this.keyLength(at);
    const length = this.#view.getUint32(at + VALUE_LENGTH, true);
    return length === REMOVED ? null : this.#bytes.subarray(from, from + length);
  }

  /** The offset of the next record. */
  after(at: number): number {
    return at + RECORD_HEADER + this.keyLength(at) + this.#view.getUint32(at + VALUE_ROOM, true);
  }

  /** Returns the offsets of a family's live records in key order. */
  sorted(family: number): readonly number[] {
    return sortByKey(this, this.#live(family));
  }

  #live(family: number): number[] {
    const records: number[] = [];
    for (let at = 0; at < this.#bytes.length; at = this.after(at)) {
      if (this.#bytes[at] === family && family !== SUPERSEDED) records.push(at);
    }
    return records;
  }

  keyLength(at: number): number {
    return this.#view.getUint32(at + KEY_LENGTH, true);
  }

  keyByte(at: number, position: number): number {
    return this.#bytes[at + RECORD_HEADER + position];
  }
}
