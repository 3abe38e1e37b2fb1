// The snapshot stream that all stores share, with its encoder and decoder. Sizes are in bytes.
//
// ```text
// stream  "RFKV" · major (1) · minor (1) · pairs · end
// pair    family (1) · length of the key (4) · length of the value (4) · key · value
// end     255 · number of pairs (8)
// ```
//
// Pairs are unique and sorted by family and key. Chunk boundaries can fall inside a pair. Version 1.1 added the
// families `attributes` and `due`. System records are stored outside this stream.
//
// `elements` and `system` stay empty until all members support them, so they need no new version.
import { RAFTKV_MAGIC } from "../../runtime/backup/backup_file.ts";
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../base/bytes.ts";
import { STORED_FAMILIES } from "./pair.ts";
import { StoreFailure } from "./store.ts";

/** The maximum chunk size in bytes. */
export const CHUNK = 1 << 20;

/** The current version. Readers reject a newer major version and accept a newer minor version. */
export const VERSION: readonly [major: number, minor: number] = [1, 1];

/** The size of the stream header in bytes. */
export const HEADER = 6;

/** The value of the family byte that marks the end of the stream. */
export const END = 255;

/** The size in bytes of a pair's header, and of the end marker. */
const PAIR_HEADER = 9;

/** The offsets of the fields in a pair's header, and in the end marker. */
const KEY_LENGTH_AT = 1;
const VALUE_LENGTH_AT = 5;
const PAIR_COUNT_AT = 1;

const LITTLE_ENDIAN = true;

/** Encodes pairs into fixed-size chunks. */
export class SnapshotEncoder {
  /** Completed chunks. The caller drains this array. */
  readonly ready: Uint8Array<ArrayBuffer>[] = [];
  #chunk: Uint8Array<ArrayBuffer> = new Uint8Array(CHUNK);
  #used = 0;
  #pairs = 0;
  readonly #pairHeader = new Uint8Array(PAIR_HEADER);
  readonly #pairHeaderView = new DataView(this.#pairHeader.buffer);

  constructor() {
    this.#write(Uint8Array.of(...RAFTKV_MAGIC, ...VERSION));
  }

  /** Appends a pair. Pairs must be added in order. `family` is an index into `STORED_FAMILIES`. */
  add(family: number, key: Bytes, value: Bytes): void {
    this.#writePairHeader(family, key.length, value.length);
    this.#write(key);
    this.#write(value);
  }

  /** Appends the pairs concatenated in `bytes`. `lengths` alternates key and value lengths. */
  addMany(family: number, bytes: Bytes, lengths: readonly number[]): void {
    let at = 0;
    for (let i = 0; i < lengths.length; i += 2) {
      const end = at + lengths[i] + lengths[i + 1];
      this.#writePairHeader(family, lengths[i], lengths[i + 1]);
      this.#write(bytes, at, end);
      at = end;
    }
  }

  /** Writes the end marker and moves the last chunk to `ready`. */
  end(): void {
    this.#pairHeader[0] = END;
    this.#pairHeaderView.setBigUint64(PAIR_COUNT_AT, BigInt(this.#pairs), LITTLE_ENDIAN);
    this.#write(this.#pairHeader);
    this.ready.push(this.#chunk.slice(0, this.#used));
  }

  #writePairHeader(family: number, keyLength: number, valueLength: number): void {
    this.#pairHeader[0] = family;
    this.#pairHeaderView.setUint32(KEY_LENGTH_AT, keyLength, LITTLE_ENDIAN);
    this.#pairHeaderView.setUint32(VALUE_LENGTH_AT, valueLength, LITTLE_ENDIAN);
    this.#write(this.#pairHeader);
    this.#pairs++;
  }

  /** Copies a range of `bytes` into the current chunk, and starts a new chunk whenever that is full. */
  #write(bytes: Bytes, start = 0, end: number = bytes.length): void {
    for (let from = start; from < end;) {
      const to = Math.min(end, from + CHUNK - this.#used);
      this.#chunk.set(to - from === bytes.length ? bytes : bytes.subarray(from, to), this.#used);
      this.#used += to - from;
      from = to;
      if (this.#used < CHUNK) continue;
      this.ready.push(this.#chunk);
      this.#chunk = new Uint8Array(CHUNK);
      this.#used = 0;
    }
  }
}

/** Receives a decoded pair. `family` is an index into `STORED_FAMILIES`. */
export type PairCallback = (family: number, key: Bytes, value: Bytes) => void;

/** Decodes pairs from chunks. Throws a {@linkcode StoreFailure} if the snapshot is malformed. */
export class SnapshotDecoder {
  readonly #onPair: PairCallback;
  /** Buffered bytes of an incomplete pair. Decoding resumes once `#needed` bytes are available. */
  #parts: Bytes[] = [];
  #length = 0;
  #needed = HEADER;
  #hasHeader = false;
  #ended = false;
  #pairs = 0;
  /** The family and key of the previous pair, for checking the order. */
  #family = 0;
  #lastKey: Bytes | null = null;

  /** The callback receives views into a chunk and must copy any bytes it keeps. */
  constructor(onPair: PairCallback) {
    this.#onPair = onPair;
  }

  push(chunk: Bytes): void {
    this.#parts.push(chunk);
    this.#length += chunk.length;
    if (this.#length < this.#needed) {
      this.#parts[this.#parts.length - 1] = chunk.slice(); // The caller may reuse the chunk when this returns.
      return;
    }
    const bytes = this.#parts.length === 1 ? chunk : concatBytes(this.#parts);
    const rest = bytes.slice(this.#readAll(bytes));
    this.#parts = rest.length === 0 ? [] : [rest];
    this.#length = rest.length;
  }

  /** Call after the last chunk. Throws if the stream is truncated. */
  end(): void {
    if (!this.#ended || this.#length > 0) throw new StoreFailure("Cannot restore a snapshot: it is not complete.");
  }

  /** Decodes all complete pairs and returns the number of bytes consumed. */
  #readAll(bytes: Bytes): number {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let at = 0;
    if (!this.#hasHeader) at = this.#readStreamHeader(bytes);
    for (;;) {
      this.#needed = PAIR_HEADER;
      if (this.#ended && at < bytes.length) {
        throw new StoreFailure("Cannot restore a snapshot: unexpected data after the end marker.");
      }
      if (bytes.length - at < PAIR_HEADER) break;
      if (bytes[at] === END) {
        this.#readEndMarker(view.getBigUint64(at + PAIR_COUNT_AT, LITTLE_ENDIAN));
        at += PAIR_HEADER;
        continue;
      }
      const keyAt = at + PAIR_HEADER;
      const valueAt = keyAt + view.getUint32(at + KEY_LENGTH_AT, LITTLE_ENDIAN);
      const end = valueAt + view.getUint32(at + VALUE_LENGTH_AT, LITTLE_ENDIAN);
      this.#needed = end - at;
      if (end > bytes.length) break;
      this.#acceptPair(bytes[at], bytes.subarray(keyAt, valueAt), bytes.subarray(valueAt, end));
      at = end;
    }
    // Copy the last key: the order check needs it after the caller has reused the chunk.
    if (this.#lastKey !== null) this.#lastKey = this.#lastKey.slice();
    return at;
  }

  #readStreamHeader(bytes: Bytes): number {
    if (RAFTKV_MAGIC.some((byte, i) => bytes[i] !== byte)) {
      throw new StoreFailure("Cannot restore a snapshot: it is not a RaftKV snapshot.");
    }
    const [major, minor] = bytes.subarray(RAFTKV_MAGIC.length, HEADER);
    if (major > VERSION[0]) {
      throw new StoreFailure(
        `Cannot restore a snapshot of version ${major}.${minor}: this release supports versions up to ` +
          `${VERSION.join(".")}.`,
      );
    }
    this.#hasHeader = true;
    return HEADER;
  }

  #acceptPair(family: number, key: Bytes, value: Bytes): void {
    if (family >= STORED_FAMILIES.length) {
      throw new StoreFailure(`Cannot restore a snapshot: unknown column family ${family}.`);
    }
    const inOrder = this.#lastKey === null || family > this.#family ||
      (family === this.#family && compareBytes(this.#lastKey, key) < 0);
    if (!inOrder) throw new StoreFailure("Cannot restore a snapshot: its keys are not in order.");
    this.#family = family;
    this.#lastKey = key;
    this.#pairs++;
    this.#onPair(family, key, value);
  }

  #readEndMarker(pairs: bigint): void {
    if (pairs !== BigInt(this.#pairs)) {
      throw new StoreFailure(`Cannot restore a snapshot: expected ${pairs} pairs, got ${this.#pairs}.`);
    }
    this.#ended = true;
  }
}
