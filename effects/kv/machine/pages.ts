// The pages of B+trees, stored as the rows of one family. `Pages` caches them, journals changes for rollback, and writes
// changed pages once per batch. Deleting a subtree only pushes it on a garbage stack, which later entries work off.
//
// ```text
// row key  page id (6 bytes, big-endian)
// leaf     0 · count · key, value of each item
// branch   1 · count · lower bound, page id, number of items of each child
// ```
//
// Page 0 is a branch with one child: its id is the top of the garbage stack, and its count the last id allocated.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { readList } from "../engine/call_codec.ts";
import type { Steps } from "../engine/steps.ts";
import { withUint48 } from "../engine/words.ts";
import type { Pair, StoredFamily } from "../store/pair.ts";
import { type PairStore, StoreFailure } from "../store/store.ts";
import { type Journal, ROW_OVERHEAD, WRITE_COPIES } from "./journal.ts";

export interface Child {
  /** A lower bound of the keys below this child. It is ignored for the first child. */
  readonly key: Bytes;
  readonly id: number;
  readonly count: number;
}

interface PageOf<IsLeaf, Item> {
  readonly isLeaf: IsLeaf;
  readonly items: readonly Item[];
  /** The bytes of its keys and values. */
  readonly payload: number;
  /** The number of items in the leaves below it. */
  readonly count: number;
}

export type Leaf = PageOf<true, Pair>;
export type Branch = PageOf<false, Child>;

/** Pages are immutable, so a rollback only restores a reference. */
export type Page = Leaf | Branch;

export function leaf(items: readonly Pair[], payload: number = payloadOf(items)): Leaf {
  return { isLeaf: true, items, payload, count: items.length };
}

export function branch(items: readonly Child[]): Branch {
  let payload = 0;
  let count = 0;
  for (const child of items) {
    payload += child.key.length;
    count += child.count;
  }
  return { isLeaf: false, items, payload, count };
}

/** Replaces `count` items from `at` on with `item`, without visiting the other items. */
export function spliced({ items, payload }: Leaf, at: number, count: number, item?: Pair): Leaf {
  const rest = payload - payloadOf(items, at, Math.min(at + count, items.length));
  return item === undefined
    ? leaf(items.toSpliced(at, count), rest)
    : leaf(items.toSpliced(at, count, item), rest + item.key.length + item.value.length);
}

/** Replaces the child at `at` with `parts`, without visiting the other children. */
export function withChildren({ items, payload, count }: Branch, at: number, parts: readonly Child[]): Branch {
  const added = branch(parts);
  return {
    isLeaf: false,
    items: items.toSpliced(at, 1, ...parts),
    payload: payload - items[at].key.length + added.payload,
    count: count - items[at].count + added.count,
  };
}

/** Stands for a page that is not stored. */
export const EMPTY_PAGE: Page = leaf([]);

const LEAF_TAG = 0;
const HEADER_ID = 0;
/** Lower ids are for trees with a fixed root. */
const LAST_RESERVED_ID = 31;
const MAX_CACHE_BYTES = 8 << 20;
const BYTES_PER_ITEM = 200;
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
  /** Two generations approximate a least-recently-used cache. */
  #recent = new Map<number, Page>();
  #older = new Map<number, Page>();
  #recentBytes = 0;
  /** The pages whose previous version the journal holds, with their charged sizes, and the undo log that holds them. */
  readonly #journaled = new Map<number, number>();
  #journaledIn: unknown = null;
  #writer = new Writer(4_096);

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
    if (dirty === undefined) return this.#recent.get(id) ?? this.#cache(id, this.#older.get(id) ?? this.#load(id));
    if (!isInstance(dirty, Uint8Array)) return dirty;
    const page = decode(dirty);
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
    const row = isInstance(held, Uint8Array) ? held : this.#encode(held).slice();
    this.#journal.charge(row.length, 0);
    const page = row[0] === LEAF_TAG ? undefined : decode(row);
    if (page === undefined || page.isLeaf) {
      this.#change(to, row);
      yield;
      return;
    }
    const items = page.items.map((child) => ({ ...child, id: this.nextNumber() }));
    this.put(to, branch(items));
    for (const [i, { id }] of items.entries()) yield* this.copy(page.items[i].id, id);
  }

  allocate(): number {
    const id = this.nextNumber();
    this.#cache(id, EMPTY_PAGE);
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
    const { id } = stack.items[stack.items.length - 1];
    this.put(top, stack.items.length > 2 ? branch(stack.items.slice(0, -1)) : EMPTY_PAGE);
    if (stack.items.length === 2) this.#setHeader(stack.items[0].id, count);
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
    this.#recent = new Map();
    this.#older = new Map();
  }

  get isDirty(): boolean {
    return this.#dirty.size > 0;
  }

  /** Writes the changed pages to the store. */
  *flush(): Steps<void> {
    for (const [id, page] of this.#dirty) {
      if (page === EMPTY_PAGE) this.#store.remove(this.#family, withUint48(id));
      else this.#store.put(this.#family, withUint48(id), isInstance(page, Uint8Array) ? page : this.#encode(page));
      if (isInstance(page, Uint8Array)) {
        this.#recent.delete(id);
        this.#older.delete(id);
      } else this.#cache(id, page);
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
    const size = limits === undefined ? 0 : PAGE_BYTES + WRITE_COPIES * sizeOf(page);
    if (charged === undefined) {
      const previous = this.#dirty.get(id);
      undo.push(() => previous === undefined ? this.#dirty.delete(id) : this.#setDirty(id, previous));
    }
    if (size !== charged) this.#journaled.set(id, size);
    this.#journal.keep(size - (charged ?? 0));
  }

  #setDirty(id: number, page: Page | Bytes): void {
    if (this.#decoded.size >= MAX_DECODED_DIRTY) {
      for (const other of this.#decoded) {
        const held = this.#dirty.get(other) ?? EMPTY_PAGE;
        if (held !== EMPTY_PAGE && !isInstance(held, Uint8Array)) this.#dirty.set(other, this.#encode(held).slice());
      }
      this.#decoded.clear();
    }
    this.#dirty.set(id, page);
    if (page !== EMPTY_PAGE && !isInstance(page, Uint8Array)) this.#decoded.add(id);
  }

  #header(): Child {
    const page = this.get(HEADER_ID);
    return page.isLeaf ? { key: NO_BYTES, id: HEADER_ID, count: LAST_RESERVED_ID } : page.items[0];
  }

  #setHeader(garbage: number, lastId: number): void {
    this.put(HEADER_ID, branch([{ key: NO_BYTES, id: garbage, count: lastId }]));
  }

  #cache(id: number, page: Page): Page {
    if (this.#recentBytes > MAX_CACHE_BYTES) {
      this.#older = this.#recent;
      this.#recent = new Map();
      this.#recentBytes = 0;
    }
    this.#recentBytes += page.payload + BYTES_PER_ITEM * (page.items.length + 1);
    this.#recent.set(id, page);
    return page;
  }

  #load(id: number): Page {
    const row = this.#row(id);
    return row === undefined ? EMPTY_PAGE : decode(row);
  }

  #row(id: number): Bytes | undefined {
    if (this.#store.keepsCollections !== true) return undefined;
    return O.toUndefined(this.#store.get(this.#family, withUint48(id)));
  }

  /** The result is valid until the next call; stores copy what they keep. */
  #encode(page: Page): Bytes {
    const writer = this.#writer;
    writer.reset();
    writer.boolean(!page.isLeaf);
    writer.varint(page.items.length);
    if (page.isLeaf) {
      for (const { key, value } of page.items) {
        writer.bytes(key);
        writer.bytes(value);
      }
    } else {
      for (const { key, id, count } of page.items) {
        writer.bytes(key);
        writer.varint(id);
        writer.varint(count);
      }
    }
    if (writer.length > 1 << 20) this.#writer = new Writer(4_096);
    return writer.view();
  }
}

function storedSize(page: Page | Bytes): number {
  return page === EMPTY_PAGE ? 0 : ROW_OVERHEAD + sizeOf(page);
}

function decode(row: Bytes): Page {
  const reader = new Reader(row);
  return reader.boolean()
    ? branch(readList(reader, () => ({ key: reader.bytes(), id: reader.varint(), count: reader.varint() })))
    : leaf(readList(reader, () => ({ key: reader.bytes(), value: reader.bytes() })));
}

/** The approximate size of a page's row. */
function sizeOf(page: Page | Bytes): number {
  return isInstance(page, Uint8Array) ? page.length : page.payload + 4 * page.items.length;
}

function payloadOf(items: readonly Pair[], from = 0, to: number = items.length): number {
  let bytes = 0;
  for (let i = from; i < to; i++) bytes += items[i].key.length + items[i].value.length;
  return bytes;
}
