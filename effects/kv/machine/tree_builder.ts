// Fills an empty B+tree from items that are already in order, which writes each page only once. This file also has the
// limits of a page's size. They decide the layout of pages, which is replicated state, so they must never change.
import type { Pair } from "../store/pair.ts";
import type { Pages } from "./pages.ts";
import { branch, type Child, leaf, type Page } from "./page.ts";

const MAX_ITEMS = 32;

const MAX_PAYLOAD_BYTES = 2_048;

/** A large item ends up alone in its leaf, so that changing a neighbor does not rewrite it. */
export function exceedsPageLimits(isLeaf: boolean, itemCount: number, payload: number): boolean {
  const canSplit = itemCount > (isLeaf ? 1 : 3);
  return itemCount > MAX_ITEMS || (canSplit && payload > MAX_PAYLOAD_BYTES);
}

/** Builds a tree bottom-up from items in their final order. */
export class TreeBuilder {
  readonly #pages: Pages;
  /** The page under construction on each level, leaf first. */
  readonly #levels: { items: (Pair | Child)[]; bytes: number }[] = [];

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  /** Returns whether the item is the first of a leaf. */
  add(item: Pair): boolean {
    this.#addAt(0, item);
    return this.#levels[0].items.length === 1;
  }

  /** Writes the unfinished pages. The top one gets the id `root`. */
  finish(root: number): void {
    if (this.#levels.length === 0) return;
    // Closing a page can add another level.
    for (let level = 0; level < this.#levels.length - 1; level++) this.#close(level);
    this.#pages.put(root, this.#pageAt(this.#levels.length - 1));
  }

  #addAt(level: number, item: Pair | Child): void {
    const size = item.key.length + ("value" in item ? item.value.length : 0);
    this.#levels[level] ??= { items: [], bytes: 0 };
    const { items, bytes } = this.#levels[level];
    if (exceedsPageLimits(level === 0, items.length + 1, bytes + size)) this.#close(level);
    this.#levels[level].items.push(item);
    this.#levels[level].bytes += size;
  }

  /** Writes the page of `level`, adds it to its parent, and begins a new one. */
  #close(level: number): void {
    const id = this.#pages.allocate();
    const page = this.#pageAt(level);
    this.#pages.put(id, page);
    this.#levels[level] = { items: [], bytes: 0 };
    this.#addAt(level + 1, { key: page.items[0].key, id, count: page.count });
  }

  #pageAt(level: number): Page {
    return pageOf(level === 0, this.#levels[level].items);
  }
}

export function pageOf(isLeaf: boolean, items: readonly (Pair | Child)[]): Page {
  return isLeaf ? leaf(items as Pair[]) : branch(items as Child[]);
}
