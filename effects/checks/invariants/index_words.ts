// A compact map from log indexes to 32-bit integers ("words"), such as digests. The checks of very long runs use it in
// place of the entries themselves. It is stored in pages of consecutive indexes, at four bytes per index.

const PAGE_SIZE = 256;

/** A map from indexes to 32-bit integers. An index that was never set has 0. */
export class IndexWords {
  readonly #pages = new Map<number, Int32Array>();

  get(index: number): number {
    return this.#pages.get(Math.floor(index / PAGE_SIZE))?.[index % PAGE_SIZE] ?? 0;
  }

  set(index: number, word: number): void {
    const pageNumber = Math.floor(index / PAGE_SIZE);
    let page = this.#pages.get(pageNumber);
    if (page === undefined) {
      page = new Int32Array(PAGE_SIZE);
      this.#pages.set(pageNumber, page);
    }
    page[index % PAGE_SIZE] = word;
  }
}
