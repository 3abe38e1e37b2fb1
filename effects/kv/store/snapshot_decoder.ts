// Decodes the stream described in `snapshot_format.ts`.
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../runtime/bytes.ts";
import { STORED_FAMILIES } from "./pair.ts";
import { END, HEADER, MAGIC, PAIR_HEADER, VERSION } from "./snapshot_format.ts";
import { StoreFailure } from "./store.ts";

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
  #family = 0;
  #last: Bytes | null = null;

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
    const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let at = 0;
    if (!this.#hasHeader) at = this.#begin(bytes);
    for (;;) {
      this.#needed = PAIR_HEADER;
      if (this.#ended && at < bytes.length) {
        throw new StoreFailure("Cannot restore a snapshot: unexpected data after the end marker.");
      }
      if (bytes.length - at < PAIR_HEADER) break;
      if (bytes[at] === END) {
        this.#finish(words.getBigUint64(at + 1, true));
        at += PAIR_HEADER;
        continue;
      }
      const keyLength = words.getUint32(at + 1, true);
      this.#needed = PAIR_HEADER + keyLength + words.getUint32(at + 5, true);
      if (bytes.length - at < this.#needed) break;
      const key = bytes.subarray(at + PAIR_HEADER, at + PAIR_HEADER + keyLength);
      this.#accept(bytes[at], key, bytes.subarray(at + PAIR_HEADER + keyLength, at + this.#needed));
      at += this.#needed;
    }
    // Copy the last key: the order check needs it after the caller has reused the chunk.
    if (this.#last !== null) this.#last = this.#last.slice();
    return at;
  }

  #begin(bytes: Bytes): number {
    if (MAGIC.some((byte, i) => bytes[i] !== byte)) {
      throw new StoreFailure("Cannot restore a snapshot: it is not a RaftKV snapshot.");
    }
    if (bytes[4] > VERSION[0]) {
      throw new StoreFailure(
        `Cannot restore a snapshot of version ${bytes[4]}.${bytes[5]}: this release supports versions up to ${
          VERSION.join(".")
        }.`,
      );
    }
    this.#hasHeader = true;
    return HEADER;
  }

  #accept(family: number, key: Bytes, value: Bytes): void {
    if (family >= STORED_FAMILIES.length) {
      throw new StoreFailure(`Cannot restore a snapshot: unknown column family ${family}.`);
    }
    const inOrder = this.#last === null || family > this.#family ||
      (family === this.#family && compareBytes(this.#last, key) < 0);
    if (!inOrder) throw new StoreFailure("Cannot restore a snapshot: its keys are not in order.");
    this.#family = family;
    this.#last = key;
    this.#pairs++;
    this.#onPair(family, key, value);
  }

  #finish(pairs: bigint): void {
    if (pairs !== BigInt(this.#pairs)) {
      throw new StoreFailure(`Cannot restore a snapshot: expected ${pairs} pairs, got ${this.#pairs}.`);
    }
    this.#ended = true;
  }
}
