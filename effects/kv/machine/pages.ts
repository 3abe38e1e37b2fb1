// Stores the pages of B+trees (`page.ts`) as the rows of one family, whose keys are the page ids as 6 big-endian bytes.
//
// `Pages` caches the pages, records changes in the journal for a rollback, and writes the changed (*dirty*) pages once
// per batch. Deleting a subtree only pushes it on a *garbage stack*, whose pages later entries delete bit by bit. Page
// 0, the header, holds the top of that stack and the counter for page ids.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import type { Steps } from "../engine/steps.ts";
import { withUint48 } from "../engine/words.ts";
import type { StoredFamily } from "../store/pair.ts";
import { type PairStore, StoreFailure } from "../store/store.ts";
import { type Journal, ROW_OVERHEAD, WRITE_COPIES } from "./journal.ts";
import { branch, type Child, decodePage, EMPTY_PAGE, LEAF_TAG, type Page, PageEncoder, rowSizeOf } from "./page.ts";
import { PageCache } from "./page_cache.ts";

const HEADER_ID = 0;
/** Lower ids are for trees with a fixed root. */
const LAST_RESERVED_ID = 31;
/** Beyond this many, changed pages are encoded early. A decoded page of small items takes 20 times its size. */
const MAX_DECODED_DIRTY = 512;
/** The memory of a changed page besides its bytes: the undo action, and its entries in maps and the memtable. */
const PAGE_BYTES = 400;

export class Pages {
  readonly #store: PairStore;
  readonly #family: StoredFamily;
  readonly #journal: Journal;
  /** The pages that have changed since the last flush, decoded or encoded. */
  #dirty = new Map<number, Page | Bytes>();
  /** The changed pages that may be held in decoded form. */
  readonly #decoded = new Set<number>();
  readonly #cache = new PageCache();
  /** The pages whose previous version the journal holds, with the memory that was counted for each. */
  readonly #journaled = new Map<number, number>();
  /** The undo log that `#journaled` refers to. Each request has a new one. */
  #journaledIn: unknown = null;
  readonly #encoder = new PageEncoder();

  constructor(store: PairStore, family: StoredFamily, journal: Journal) {
    this.#store = store;
    this.#family = family;
    this.#journal = journal;
  }

  /** Whether any id has been allocated. */
  get isUsed(): boolean {
    return this.get(HEADER_ID) !== EMPTY_PAGE;
  }

  get hasGarbage(): boolean {
    return this.#header().id !== HEADER_ID;
  }

  get(id: number): Page {
    const dirty = this.#dirty.get(id);
    if (dirty === undefined) return this.#cache.get(id) ?? this.#cache.add(id, this.#load(id));
    if (!isInstance(dirty, Uint8Array)) return dirty;
    const page = decodePage(dirty);
    this.#setDirty(id, page);
    return page;
  }

  /** An empty page is deleted. */
  put(id: number, page: Page): void {
    this.#change(id, page.items.length === 0 ? EMPTY_PAGE : page);
  }

  /** Copies the subtree at `from` to the unused id `to`, without decoding its leaves. */
  *copy(from: number, to: number): Steps<void> {
    const held = this.#dirty.get(from) ?? this.#row(from) ?? EMPTY_PAGE;
    if (held === EMPTY_PAGE) return;
    const row = isInstance(held, Uint8Array) ? held : this.#encoder.encode(held).slice();
    this.#journal.charge(row.length, 0);
    const page = row[0] === LEAF_TAG ? undefined : decodePage(row);
    if (page === undefined || page.isLeaf) {
      this.#change(to, row);
      yield;
      return;
    }
    const items = page.items.map((child) => ({ ...child, id: this.nextNumber() }));
    this.put(to, branch(items));
    for (const [i, { id }] of items.entries()) yield* this.copy(page.items[i].id, id);
  }

  /** Returns the id of a new, empty page. */
  allocate(): number {
    const id = this.nextNumber();
    this.#cache.add(id, EMPTY_PAGE);
    return id;
  }

  /** Advances the counter that page ids come from. */
  nextNumber(): number {
    const { id, count } = this.#header();
    this.#setHeader(id, count + 1);
    return count + 1;
  }

  /** Schedules whole subtrees for deletion, in constant time. */
  discard(subtrees: readonly Child[]): void {
    if (subtrees.length === 0) return;
    for (const { id } of subtrees) this.#meter?.discarded(id);
    const top = this.allocate();
    // A page of the garbage stack links to the one below it with its first child.
    this.put(top, branch([this.#header(), ...subtrees]));
    this.#setHeader(top, top);
  }

  /** Deletes one discarded page. There must be garbage. */
  collect(): void {
    const { id: top, count } = this.#header();
    const stack = this.get(top);
    if (stack.isLeaf) throw new StoreFailure(`The store is corrupt: page ${top} of the garbage stack is missing.`);
    // The first child links to the page below, and the others are garbage.
    const { id } = stack.items[stack.items.length - 1];
    const garbageCount = stack.items.length - 1;
    this.put(top, garbageCount > 1 ? branch(stack.items.slice(0, -1)) : EMPTY_PAGE);
    if (garbageCount === 1) this.#setHeader(stack.items[0].id, count);
    this.drop(id);
  }

  /** Deletes a page and discards its children. */
  drop(id: number): void {
    const page = this.get(id);
    if (page !== EMPTY_PAGE) this.put(id, EMPTY_PAGE);
    if (!page.isLeaf) this.discard(page.items);
  }

  /** Yields the stored size of every page in these subtrees. */
  *sizesBelow(roots: readonly number[]): Generator<number> {
    for (const id of roots) {
      const page = this.get(id);
      yield storedSize(page);
      if (!page.isLeaf) yield* this.sizesBelow(page.items.map((child) => child.id));
    }
  }

  /** Whether a registry in these pages may grow by `bytes`. */
  mayCache(bytes: number): boolean {
    return this.#journal.meter?.mayCache(bytes) ?? true;
  }

  /** Forgets all pages in memory. Call when the family was cleared or restored. */
  reset(): void {
    const dirty = this.#dirty;
    this.#journal.undo?.push(() => {
      this.reset();
      this.#dirty = dirty;
    });
    this.#dirty = new Map();
    this.#cache.clear();
  }

  get isDirty(): boolean {
    return this.#dirty.size > 0;
  }

  /** Writes the changed pages to the store. */
  *flush(): Steps<void> {
    for (const [id, page] of this.#dirty) {
      if (isInstance(page, Uint8Array)) {
        this.#store.put(this.#family, withUint48(id), page);
        this.#cache.delete(id);
      } else {
        if (page === EMPTY_PAGE) this.#store.remove(this.#family, withUint48(id));
        else this.#store.put(this.#family, withUint48(id), this.#encoder.encode(page));
        this.#cache.add(id, page);
      }
      this.#dirty.delete(id);
      yield;
    }
    this.#decoded.clear();
  }

  /** The system family holds only registries, which limit themselves. */
  get #meter(): Journal["meter"] {
    return this.#family === "system" ? null : this.#journal.meter;
  }

  #change(id: number, page: Page | Bytes): void {
    // `get` decodes the page. Whether a replica happens to hold it encoded must not affect its size.
    this.#meter?.changed(id, storedSize(this.get(id)), storedSize(page));
    this.#journalChange(id, page);
    this.#setDirty(id, page);
  }

  /** Records how to undo a request's first change to a page, and charges for the page's latest size. */
  #journalChange(id: number, page: Page | Bytes): void {
    const { limits, undo } = this.#journal;
    if (undo !== this.#journaledIn) this.#journaled.clear();
    this.#journaledIn = undo;
    if (undo === null) return;

    const charged = this.#journaled.get(id);
    const size = limits === undefined ? 0 : PAGE_BYTES + WRITE_COPIES * rowSizeOf(page);
    if (charged === undefined) {
      const previous = this.#dirty.get(id);
      undo.push(() => previous === undefined ? this.#dirty.delete(id) : this.#setDirty(id, previous));
    }
    if (size !== charged) this.#journaled.set(id, size);
    this.#journal.keep(size - (charged ?? 0));
  }

  #setDirty(id: number, page: Page | Bytes): void {
    if (this.#decoded.size >= MAX_DECODED_DIRTY) this.#encodeDirty();
    this.#dirty.set(id, page);
    if (isDecoded(page)) this.#decoded.add(id);
  }

  #encodeDirty(): void {
    for (const id of this.#decoded) {
      const held = this.#dirty.get(id) ?? EMPTY_PAGE;
      if (isDecoded(held)) this.#dirty.set(id, this.#encoder.encode(held).slice());
    }
    this.#decoded.clear();
  }

  /** The only child of page 0. Its `id` is the top of the garbage stack, and its `count` the last id that was allocated. */
  #header(): Child {
    const page = this.get(HEADER_ID);
    return page.isLeaf ? { key: NO_BYTES, id: HEADER_ID, count: LAST_RESERVED_ID } : page.items[0];
  }

  #setHeader(garbage: number, lastId: number): void {
    this.put(HEADER_ID, branch([{ key: NO_BYTES, id: garbage, count: lastId }]));
  }

  #load(id: number): Page {
    const row = this.#row(id);
    return row === undefined ? EMPTY_PAGE : decodePage(row);
  }

  #row(id: number): Bytes | undefined {
    if (this.#store.keepsCollections !== true) return undefined;
    return O.toUndefined(this.#store.get(this.#family, withUint48(id)));
  }
}

function storedSize(page: Page | Bytes): number {
  return page === EMPTY_PAGE ? 0 : ROW_OVERHEAD + rowSizeOf(page);
}

function isDecoded(page: Page | Bytes): page is Page {
  return page !== EMPTY_PAGE && !isInstance(page, Uint8Array);
}
