// Hashes SQL values with their types. It detects accidents, and is not cryptographic. Nodes compare the results, so any change
// here needs a new cluster version.
import { crc32 } from "node:zlib";
import type { SqlValue } from "./values.ts";

/** Beyond this length, a native call is faster than a loop. */
const MAX_LOOP_LENGTH = 24;

const TAG = { null: 1, integer: 2, real: 3, text: 4, blob: 5 } as const;

const SCRATCH = new DataView(new ArrayBuffer(8));

/** A running 64-bit hash, kept as two 32-bit halves. */
export class ValueHash {
  low = 1;
  high = 2;

  reset(): void {
    this.low = 1;
    this.high = 2;
  }

  /** Mixes a 32-bit integer into the hash. */
  word(word: number): void {
    const low = Math.imul(this.low ^ word, 0x9e3779b1);
    const high = Math.imul((this.high + word) | 0, 0x85ebca6b);
    this.low = (low << 13) | (low >>> 19);
    this.high = (((high << 17) | (high >>> 15)) + this.low) | 0;
  }

  /** An integer must be a `bigint`. */
  add(value: SqlValue): void {
    if (value === null) return this.word(TAG.null);
    if (typeof value === "bigint") {
      SCRATCH.setBigInt64(0, value);
      return this.#addScratch(TAG.integer);
    }
    if (typeof value === "number") {
      SCRATCH.setFloat64(0, value);
      return this.#addScratch(TAG.real);
    }
    this.word(8 * value.length + (typeof value === "string" ? TAG.text : TAG.blob));
    if (value.length > MAX_LOOP_LENGTH) {
      this.word(crc32(value));
    } else if (typeof value === "string") {
      for (let i = 0; i < value.length; i++) this.word(value.charCodeAt(i));
    } else {
      for (let i = 0; i < value.length; i++) this.word(value[i]);
    }
  }

  /** Call before a row's hash is added to a sum. Otherwise, moving an amount between two rows could leave the sum unchanged. */
  finishRow(): void {
    this.word(this.high);
    this.word(this.high);
  }

  #addScratch(tag: number): void {
    this.word(tag);
    this.word(SCRATCH.getInt32(0));
    this.word(SCRATCH.getInt32(4));
  }
}
