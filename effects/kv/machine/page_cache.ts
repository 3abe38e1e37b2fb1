// Caches decoded pages of B+trees, up to a limit in bytes.
import type { Page } from "./page.ts";

/** The size of one generation. */
const MAX_CACHE_BYTES = 8 << 20;

/** The memory of a decoded item besides its bytes. */
const BYTES_PER_ITEM = 200;

/** Recently used pages. Two generations approximate a least-recently-used cache. */
export class PageCache {
  #recent = new Map<number, Page>();
  #older = new Map<number, Page>();
  #recentBytes = 0;

  get(id: number): Page | undefined {
    const recent = this.#recent.get(id);
    if (recent !== undefined) return recent;
    const older = this.#older.get(id);
    return older && this.add(id, older);
  }

  add(id: number, page: Page): Page {
    if (this.#recentBytes > MAX_CACHE_BYTES) {
      this.#older = this.#recent;
      this.#recent = new Map();
      this.#recentBytes = 0;
    }
    this.#recentBytes += page.payload + BYTES_PER_ITEM * (page.items.length + 1);
    this.#recent.set(id, page);
    return page;
  }

  delete(id: number): void {
    this.#recent.delete(id);
    this.#older.delete(id);
  }

  clear(): void {
    this.#recent = new Map();
    this.#older = new Map();
  }
}
