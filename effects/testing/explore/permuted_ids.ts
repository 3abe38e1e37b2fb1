// A cache for `symmetry.ts`. Hosts, messages and histories are interned as numbers, and renaming the node IDs in one of them
// gives another such number, its image. The cache is a flat table with one row for each number.

const UNKNOWN = -1;

/** Memoizes the interned ID of each value under each permutation. */
export class PermutedIdCache {
  #images = new Int32Array(1024).fill(UNKNOWN);
  readonly #count: number;
  readonly #rename: (renaming: number, number: number) => number;

  constructor(count: number, rename: (renaming: number, number: number) => number) {
    this.#count = count;
    this.#rename = rename;
  }

  of(renaming: number, number: number): number {
    const at = number * this.#count + renaming;
    if (at >= this.#images.length) this.#grow(at);
    const known = this.#images[at];
    if (known !== UNKNOWN) return known;
    const image = this.#rename(renaming, number);
    this.#images[at] = image;
    return image;
  }

  #grow(at: number): void {
    const images = new Int32Array(2 * at).fill(UNKNOWN);
    images.set(this.#images);
    this.#images = images;
  }
}
