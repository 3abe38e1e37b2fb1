/**
 * A ring buffer of values keyed by log index.
 *
 * @module
 */

const CAPACITY = 16_384;

/** Keeps values for at least the last `CAPACITY` indexes. A `Map` would slow down as its oldest keys are deleted. */
export class IndexRing<A> {
  readonly #indexes = new Float64Array(CAPACITY);
  readonly #values = new Array<A | undefined>(CAPACITY);

  /** Stores a value and returns the index that it evicts, or 0. */
  set(index: number, value: A): number {
    const slot = index % CAPACITY;
    const evicted = this.#indexes[slot];
    this.#indexes[slot] = index;
    this.#values[slot] = value;
    return evicted;
  }

  get(index: number): A | undefined {
    const slot = index % CAPACITY;
    return this.#indexes[slot] === index ? this.#values[slot] : undefined;
  }
}
