/**
 * A slab allocator for small byte arrays. Allocating an `ArrayBuffer` costs several times as much as copying a hundred
 * bytes.
 *
 * @module
 */
import type { Bytes } from "../../../core/entry.ts";

const SLAB_BYTES = 16 << 10;

/** Larger arrays get their own buffer, which limits the waste at the end of a slab. */
const MAX_POOLED_BYTES = SLAB_BYTES >> 3;

/** A slab stays in memory while any array in it is reachable, so use it only for arrays with similar lifetimes. */
export class Slab {
  #slab: Uint8Array<ArrayBuffer> = new Uint8Array(0);
  #used = 0;

  /** Copies `bytes` in the range [`from`, `to`). */
  copy(bytes: Bytes, from = 0, to: number = bytes.length): Bytes {
    const copy = this.allocate(to - from);
    copy.set(to - from === bytes.length ? bytes : bytes.subarray(from, to));
    return copy;
  }

  /** Allocates `length` zeroed bytes. */
  allocate(length: number): Uint8Array<ArrayBuffer> {
    if (length > MAX_POOLED_BYTES) return new Uint8Array(length);
    if (this.#used + length > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    const at = this.#used;
    this.#used += length;
    return this.#slab.subarray(at, this.#used);
  }
}
