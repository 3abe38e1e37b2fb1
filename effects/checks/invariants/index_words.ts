// Stores four bytes for each index of a log, for the checks of runs that are too long to keep their entries.

const PAGE_SIZE = 256;

/** A map from indexes to 32-bit integers. An index that was never set has 0. */
export class IndexWords {
  readonly #pages = new Map<number, Int32Array>();

  get(index: number): number {
    return this.#pages.get(Math.floor(index / PAGE_SIZE))?.[index % PAGE_SIZE] ?? 0;
  }

  set(index: number, word: number): void {
    const number = Math.floor(index / PAGE_SIZE);
    let page = this.#pages.get(number);
    if (page === undefined) {
      page = new Int32Array(PAGE_SIZE);
      this.#pages.set(number, page);
    }
    page[index % PAGE_SIZE] = word;
  }
}
