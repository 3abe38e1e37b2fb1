// Encodes the stream described in `snapshot_format.ts`.
import type { Bytes } from "../../../core/entry.ts";
import { CHUNK, END, MAGIC, PAIR_HEADER, VERSION } from "./snapshot_format.ts";

/** Encodes pairs into fixed-size chunks. */
export class SnapshotEncoder {
  /** Completed chunks. The caller drains this array. */
  readonly ready: Uint8Array<ArrayBuffer>[] = [];
  #chunk: Uint8Array<ArrayBuffer> = new Uint8Array(CHUNK);
  #used = 0;
  #pairs = 0;
  readonly #pairHeader = new Uint8Array(PAIR_HEADER);
  readonly #words = new DataView(this.#pairHeader.buffer);

  constructor() {
    this.#write(Uint8Array.of(...MAGIC, ...VERSION));
  }

  /** Appends a pair. Pairs must be added in order. `family` is an index into `STORED_FAMILIES`. */
  add(family: number, key: Bytes, value: Bytes): void {
    this.#header(family, key.length, value.length);
    this.#write(key);
    this.#write(value);
  }

  /** Appends the pairs concatenated in `bytes`. `lengths` alternates key and value lengths. */
  addMany(family: number, bytes: Bytes, lengths: readonly number[]): void {
    for (let i = 0, at = 0; i < lengths.length; i += 2) {
      const end = at + lengths[i] + lengths[i + 1];
      this.#header(family, lengths[i], lengths[i + 1]);
      this.#write(bytes, at, end);
      at = end;
    }
  }

  /** Writes the end marker and moves the last chunk to `ready`. */
  end(): void {
    this.#pairHeader[0] = END;
    this.#words.setBigUint64(1, BigInt(this.#pairs), true);
    this.#write(this.#pairHeader);
    this.ready.push(this.#chunk.slice(0, this.#used));
  }

  #header(family: number, keyLength: number, valueLength: number): void {
    this.#pairHeader[0] = family;
    this.#words.setUint32(1, keyLength, true);
    this.#words.setUint32(5, valueLength, true);
    this.#write(this.#pairHeader);
    this.#pairs++;
  }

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
