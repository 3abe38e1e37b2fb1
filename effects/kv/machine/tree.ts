// A counted B+tree, which all collection types are built on. Branches store the number of items below each child, so
// access by key, access by rank and removal of a range all take logarithmic time. Underfull pages are not merged; empty
// ones are deleted.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { Steps } from "../engine/steps.ts";
import { commonPrefix } from "../engine/words.ts";
import type { Pair } from "../store/pair.ts";
import { StoreFailure } from "../store/store.ts";
import type { Journal } from "./journal.ts";
import type { Pages } from "./pages.ts";
import {
  type Branch,
  branch,
  type Child,
  childFor,
  EMPTY_PAGE,
  type Leaf,
  lowerBound,
  type Page,
  spliced,
  withChildren,
} from "./page.ts";
import { exceedsPageLimits, pageOf, TreeBuilder } from "./tree_builder.ts";

/** The memory of an item that was read, with its reply. Its bytes count twice, for the reply's encoding. */
export const ITEM_BYTES = 250;

/** A branch on the path to a leaf, and the position of the child that was followed. */
interface Ancestor {
  readonly id: number;
  readonly page: Branch;
  readonly at: number;
}

/** A position in a leaf, which may be its end. */
interface Position {
  readonly path: readonly Ancestor[];
  readonly id: number;
  readonly page: Leaf;
  readonly at: number;
}

/** Items ordered by key. A list uses empty keys and addresses its items by rank only. The root's id never changes. */
export class Tree {
  readonly #pages: Pages;
  readonly #root: number;
  readonly #journal: Journal | undefined;

  /** Items that are read or written count towards the limits of `journal`. */
  constructor(pages: Pages, root: number, journal?: Journal) {
    this.#pages = pages;
    this.#root = root;
    this.#journal = journal;
  }

  get size(): number {
    return this.#pages.get(this.#root).count;
  }

  get(key: Bytes): Bytes | undefined {
    const value = valueAt(this.#seekKey(key), key);
    this.#journal?.charge(value?.length ?? 0);
    this.#journal?.borrow(2 * (value?.length ?? 0));
    return value;
  }

  /** The number of items whose key is less than `key`. */
  rank(key: Bytes): number {
    const position = this.#seekKey(key);
    let rank = position.at;
    for (const { page, at } of position.path) {
      for (let i = 0; i < at; i++) rank += page.items[i].count;
    }
    return rank;
  }

  /** The item at `rank`, which must exist. */
  at(rank: number): Pair {
    const { page: { items }, at } = this.#seekRank(rank);
    return this.#chargeRead(items[at]);
  }

  /** The items with ranks in [from, to). The tree must not change during the iteration. */
  items(from = 0, to: number = this.size, isReversed = false): Generator<Pair> {
    return this.#range(from, to, isReversed, (item) => this.#chargeRead(item));
  }

  /** All items, for a caller that keeps none of them and therefore needs no memory. */
  scan(isReversed = false): Generator<Pair> {
    return this.#range(0, this.size, isReversed, (item) => this.#chargeItem(item));
  }

  *#range(from: number, to: number, isReversed: boolean, charge: (item: Pair) => Pair): Generator<Pair> {
    while (from < to) {
      const { page: { items }, at } = this.#seekRank(isReversed ? to - 1 : from);
      if (at >= items.length) throw new StoreFailure(`The store is corrupt: tree ${this.#root} lacks a page.`);
      if (isReversed) {
        for (let i = at; i >= 0 && from < to; i--, to--) yield charge(items[i]);
      } else {
        for (let i = at; i < items.length && from < to; i++, from++) yield charge(items[i]);
      }
    }
  }

  /** Returns whether the key is new. The tree keeps `key` and `value`, which should not be views of large buffers. */
  put(key: Bytes, value: Bytes): boolean {
    const position = this.#seekKey(key);
    const isNew = valueAt(position, key) === undefined;
    this.#update(position, spliced(position.page, position.at, isNew ? 0 : 1, this.#chargeItem({ key, value })));
    return isNew;
  }

  /** Returns the removed value. */
  delete(key: Bytes): Bytes | undefined {
    const position = this.#seekKey(key);
    const value = valueAt(position, key);
    if (value !== undefined) this.#update(position, spliced(position.page, position.at, 1));
    return value;
  }

  /** Inserts an item at `rank`. In a tree with keys, it may only be used to append. */
  insert(rank: number, item: Pair): void {
    const position = this.#seekRank(rank);
    this.#update(position, spliced(position.page, position.at, 0, this.#chargeItem(item)));
  }

  /** Fills an empty tree with items in their final order. It writes each page once, and fills it completely. */
  *fill(items: Iterable<Pair>): Steps<void> {
    const builder = new TreeBuilder(this.#pages);
    for (const item of items) {
      const beginsLeaf = builder.add(this.#chargeItem(item));
      if (beginsLeaf) yield;
    }
    builder.finish(this.#root);
  }

  /** Removes the items with ranks in [from, to). */
  remove(from: number, to: number): void {
    if (from >= to) return;
    this.#removeBelow(this.#root, from, to);
    this.#collapseRoot();
  }

  clear(): void {
    this.#pages.drop(this.#root);
  }

  #chargeItem(item: Pair): Pair {
    this.#journal?.charge(item.key.length + item.value.length);
    return item;
  }

  #chargeRead(item: Pair): Pair {
    this.#journal?.borrow(ITEM_BYTES + 2 * (item.key.length + item.value.length));
    return this.#chargeItem(item);
  }

  /** The position of the first item that is not less than `key`, in the leaf that would hold `key`. */
  #seekKey(key: Bytes): Position {
    const path: Ancestor[] = [];
    let id = this.#root;
    let page = this.#pages.get(id);
    while (!page.isLeaf) {
      const at = childFor(page, key);
      path.push({ id, page, at });
      id = page.items[at].id;
      page = this.#pages.get(id);
    }
    return { path, id, page, at: lowerBound(page, key) };
  }

  /** The position of the item at `rank`. A rank after the last item gives the end of the last leaf. */
  #seekRank(rank: number): Position {
    const path: Ancestor[] = [];
    let id = this.#root;
    let page = this.#pages.get(id);
    while (!page.isLeaf) {
      let at = 0;
      for (; at < page.items.length - 1 && rank >= page.items[at].count; at++) rank -= page.items[at].count;
      path.push({ id, page, at });
      id = page.items[at].id;
      page = this.#pages.get(id);
    }
    return { path, id, page, at: rank };
  }

  /** Replaces the items of a leaf, then splits pages and corrects counts up to the root. */
  #update({ path, id }: Position, page: Page): void {
    for (let level = path.length - 1; level >= 0; level--) {
      const { page: parent, at } = path[level];
      const parts = this.#storeSplit(id, page, parent.items[at].key);
      const isParentUnchanged = parts.length === 1 && parts[0].count === parent.items[at].count;
      if (isParentUnchanged) return;
      id = path[level].id;
      page = withChildren(parent, at, parts);
    }
    // The root keeps its id, so an overfull one moves its items to new pages below it.
    const root = isOverfull(page) ? branch(this.#storeSplit(this.#pages.allocate(), page, NO_BYTES)) : page;
    this.#pages.put(id, root);
    if (!page.isLeaf) this.#collapseRoot();
  }

  /** Writes a page, split as often as needed, and returns the entries for its parent. */
  #storeSplit(id: number, page: Page, key: Bytes): readonly Child[] {
    if (!isOverfull(page)) {
      this.#pages.put(id, page);
      return page.items.length === 0 ? [] : [{ key, id, count: page.count }];
    }
    const half = page.items.length >> 1;
    const last = page.items[half - 1].key;
    const first = page.items[half].key;
    // Between leaves, the shortest key that separates the two halves suffices.
    const separator = page.isLeaf ? first.slice(0, commonPrefix(last, first) + 1) : first;
    return [
      ...this.#storeSplit(id, partOf(page, 0, half), key),
      ...this.#storeSplit(this.#pages.allocate(), partOf(page, half, Infinity), separator),
    ];
  }

  /**
   * Removes the ranks [from, to) of a subtree. Children that lie wholly inside the range are discarded without being
   * read.
   */
  #removeBelow(id: number, from: number, to: number): void {
    const page = this.#pages.get(id);
    if (page.isLeaf) return this.#pages.put(id, spliced(page, from, to - from));
    const kept: Child[] = [];
    const covered: Child[] = [];
    let offset = 0;
    for (const child of page.items) {
      const start = Math.max(0, from - offset);
      const end = Math.min(child.count, to - offset);
      offset += child.count;
      if (start >= end) kept.push(child);
      else if (end - start === child.count && child.count > 1) covered.push(child);
      else {
        this.#removeBelow(child.id, start, end);
        if (child.count > 1) kept.push({ key: child.key, id: child.id, count: child.count - (end - start) });
      }
    }
    this.#pages.discard(covered);
    this.#pages.put(id, branch(kept));
  }

  /** While the root has only one child, that child takes its place. */
  #collapseRoot(): void {
    for (;;) {
      const root = this.#pages.get(this.#root);
      if (root.isLeaf || root.items.length !== 1) return;
      const [{ id }] = root.items;
      this.#pages.put(this.#root, this.#pages.get(id));
      this.#pages.put(id, EMPTY_PAGE);
    }
  }
}

function valueAt({ page: { items }, at }: Position, key: Bytes): Bytes | undefined {
  return at < items.length && equalBytes(items[at].key, key) ? items[at].value : undefined;
}

function isOverfull(page: Page): boolean {
  return exceedsPageLimits(page.isLeaf, page.items.length, page.payload);
}

function partOf(page: Page, from: number, to: number): Page {
  return pageOf(page.isLeaf, page.items.slice(from, to));
}
