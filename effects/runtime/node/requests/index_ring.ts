// A ring buffer of values keyed by log index.

export const RING_CAPACITY = 16_384;
const MAX_BYTES = 32 << 20;

/**
 * Keeps the values of the last `RING_CAPACITY` indexes, or fewer if they exceed `MAX_BYTES`. A `Map` would slow down as its
 * oldest keys are deleted.
 */
export class IndexRing<A> {
  readonly #indexes = new Float64Array(RING_CAPACITY);
  readonly #sizes = new Float64Array(RING_CAPACITY);
  readonly #values = new Array<A | undefined>(RING_CAPACITY);
  #bytes = 0;
  /** Eviction by size has visited the slots up to this index. */
  #sweptTo = 0;

  /** Stores a value and returns the highest index that it evicts, or 0. */
  set(index: number, value: A, bytes = 0): number {
    const slot = index % RING_CAPACITY;
    let evicted = this.#clear(slot);
    this.#sweptTo = Math.max(this.#sweptTo, index - RING_CAPACITY);
    while (this.#bytes + bytes > MAX_BYTES && this.#sweptTo < index - 1) {
      evicted = Math.max(evicted, this.#clear(++this.#sweptTo % RING_CAPACITY));
    }
    this.#indexes[slot] = index;
    this.#values[slot] = value;
    this.#sizes[slot] = bytes;
    this.#bytes += bytes;
    return evicted;
  }

  get(index: number): A | undefined {
    const slot = index % RING_CAPACITY;
    return this.#indexes[slot] === index ? this.#values[slot] : undefined;
  }

  /** Removes the value at `index`, or an older one in its slot. */
  release(index: number): void {
    if (this.#indexes[index % RING_CAPACITY] <= index) this.#clear(index % RING_CAPACITY);
  }

  #clear(slot: number): number {
    const index = this.#indexes[slot];
    this.#bytes -= this.#sizes[slot];
    this.#indexes[slot] = 0;
    this.#sizes[slot] = 0;
    this.#values[slot] = undefined;
    return index;
  }
}
