// A compact copy, in 32-bit words, of an array that fengari's compiler is still appending to (`packing.ts`).
//
// A *sweep* encodes the array's items, and leaves only those in the array that the compiler may still read or change.
// Such a *kept* item is encoded again by each later sweep, so the copy ends up with its final value.

/** A list is swept when it has grown by this many items. */
const SWEEP_ITEMS = 1_024;

/** The packed copy of an array that the compiler appends to. The array itself keeps only the items that it still needs. */
export class PackedList<A> {
  readonly #width: number;
  readonly #encode: (item: A, words: Int32Array, at: number) => void;
  /** Each holds `SWEEP_ITEMS` items, so that growing copies nothing. */
  readonly #pages: Int32Array[] = [];
  /** The number of items that have been taken over from the array. */
  #length = 0;
  /** The indexes below `#length` that remain in the array, in ascending order. */
  #kept: number[] = [];

  /** `encode` writes an item as `width` words. */
  constructor(width: number, encode: (item: A, words: Int32Array, at: number) => void) {
    this.#width = width;
    this.#encode = encode;
  }

  /** A sweep visits the kept items again, so it waits for as many new ones. */
  isDue(items: readonly A[]): boolean {
    return items.length - this.#length >= Math.max(SWEEP_ITEMS, this.#kept.length);
  }

  /** Packs the items, and returns a sparse array of those that are still needed. It asks about the newest first. */
  sweep(items: readonly A[], isNeeded: (item: A, index: number) => boolean): A[] {
    const indexes = this.#indexesIn(items);
    this.#kept = [];
    for (let i = indexes.length - 1; i >= 0; i--) {
      const index = indexes[i];
      const item = items[index];
      const page = this.#pages[Math.floor(index / SWEEP_ITEMS)] ??= new Int32Array(SWEEP_ITEMS * this.#width);
      this.#encode(item, page, index % SWEEP_ITEMS * this.#width);
      if (isNeeded(item, index)) this.#kept.push(index);
    }
    this.#kept.reverse();
    const rest: A[] = [];
    for (const index of this.#kept) rest[index] = items[index];
    return rest;
  }

  /** Writes the whole list to `words` from `at` on, and returns the position after it. */
  finish(items: readonly A[], words: Int32Array, at: number): number {
    const width = this.#width;
    const pageWords = SWEEP_ITEMS * this.#width;
    for (const [i, page] of this.#pages.entries()) {
      words.set(page.subarray(0, this.#length * width - i * pageWords), at + i * pageWords);
    }
    for (const index of this.#indexesIn(items)) this.#encode(items[index], words, at + index * width);
    return at + this.#length * width;
  }

  /** Takes over the new items, and returns the indexes of all that are in the array. */
  #indexesIn(items: readonly A[]): number[] {
    for (; this.#length < items.length; this.#length++) this.#kept.push(this.#length);
    return this.#kept;
  }
}
