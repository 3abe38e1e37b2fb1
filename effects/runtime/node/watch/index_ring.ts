/**
 * A ring buffer of values keyed by log index.
 *
 * @module
 */

const CAPACITY = 16_384;
const MAX_BYTES = 32 << 20;

/**
 * Keeps the values of the last `CAPACITY` indexes, or fewer if they exceed `MAX_BYTES`. A `Map` would slow down as its
 * oldest keys are deleted.
 */
export class IndexRing<A> {
  readonly #indexes = new Float64Array(CAPACITY);
  readonly #sizes = new Float64Array(CAPACITY);
  readonly #values = new Array<A | undefined>(CAPACITY);
  #bytes = 0;
  /** Eviction by size has visited the slots up to this index. */
  #sweptTo = 0;

  /** Stores a value and returns the highest index that it evicts, or 0. */
  set(index: number, value: A, bytes = 0): number {
    const slot = index % CAPACITY;
    let evicted = this.#clear(slot);
    this.#sweptTo = Math.max(this.#sweptTo, index - CAPACITY);
    while (this.#bytes + bytes > MAX_BYTES && this.#sweptTo < index - 1) {
      evicted = Math.max(evicted, this.#clear(++this.#sweptTo % CAPACITY));
    }
    this.#indexes[slot] = index;
    this.#values[slot] = value;
    this.#sizes[slot] = bytes;
    this.#bytes += bytes;
    return evicted;
  }

  get(index: number): A | undefined {
    const slot = index % CAPACITY;
    return this.#indexes[slot] === index ? this.#values[slot] : undefined;
  }

  #clear(slot: number): number {
    const index = this.#indexes[slot];
    this.#bytes -= this.#sizes[slot];
    this.#indexes[slot] = this.#sizes[slot] = 0;
    this.#values[slot] = undefined;
    return index;
  }
}
