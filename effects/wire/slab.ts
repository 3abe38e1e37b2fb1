// A slab allocator for small byte arrays. Allocating an `ArrayBuffer` costs several times as much as copying a hundred
// bytes.
import type { Bytes } from "../../core/entry.ts";

const ENCODER = new TextEncoder();

/** A slab stays in memory while any array in it is reachable, so use it only for arrays with similar lifetimes. */
export class Slab {
  readonly #size: number;
  #slab = new ArrayBuffer(0);
  #free = 0;

  /** `size` is the size of each slab, in bytes. */
  constructor(size: number = 16 << 10) {
    this.#size = size;
  }

  /** Copies `bytes` in the range [`from`, `to`). */
  copy(bytes: Bytes, from = 0, to: number = bytes.length): Bytes {
    const copy = this.allocate(to - from);
    copy.set(to - from === bytes.length ? bytes : bytes.subarray(from, to));
    return copy;
  }

  /** Encodes `text` as UTF-8. */
  encode(text: string): Bytes {
    const maxBytes = 3 * text.length;
    if (maxBytes > this.#size >> 3) return ENCODER.encode(text);
    const room = this.allocate(maxBytes);
    const { written } = ENCODER.encodeInto(text, room);
    this.#free += maxBytes - written;
    return room.subarray(0, written);
  }

  /** Allocates `length` zeroed bytes. */
  allocate(length: number): Uint8Array<ArrayBuffer> {
    // A large array gets its own buffer, which limits the waste at the end of a slab.
    if (length > this.#size >> 3) return new Uint8Array(length);
    if (length > this.#free) {
      this.#free = this.#size;
      this.#slab = new ArrayBuffer(this.#free);
    }
    const at = length === 0 ? 0 : this.#size - this.#free;
    this.#free -= length;
    return new Uint8Array(this.#slab, at, length);
  }
}
