// The pages of B+trees, and their stored form. A leaf holds items, and a branch refers to other pages.
//
// ```text
// leaf     0 · count · key, value of each item
// branch   1 · count · lower bound, page id, number of items of each child
// ```
import type { Bytes } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { readList } from "../engine/call_codec.ts";
import type { Pair } from "../store/pair.ts";
import { compareBytes } from "../../base/bytes.ts";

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

/** Stands for a page that is not stored. */
export const EMPTY_PAGE: Page = leaf([]);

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

export const LEAF_TAG = 0;

export class PageEncoder {
  #writer = new Writer(4_096);

  /** The result is valid until the next call; stores copy what they keep. */
  encode(page: Page): Bytes {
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
    // A buffer that has grown for a large value is not kept.
    if (writer.length > 1 << 20) this.#writer = new Writer(4_096);
    return writer.view();
  }
}

export function decodePage(row: Bytes): Page {
  const reader = new Reader(row);
  return reader.boolean()
    ? branch(readList(reader, () => ({ key: reader.bytes(), id: reader.varint(), count: reader.varint() })))
    : leaf(readList(reader, () => ({ key: reader.bytes(), value: reader.bytes() })));
}

/** The approximate size of a page's row. */
export function rowSizeOf(page: Page | Bytes): number {
  return isInstance(page, Uint8Array) ? page.length : page.payload + 4 * page.items.length;
}

function payloadOf(items: readonly Pair[], from = 0, to: number = items.length): number {
  let bytes = 0;
  for (let i = from; i < to; i++) bytes += items[i].key.length + items[i].value.length;
  return bytes;
}

/** The position of the first item that is not less than `key`. */
export function lowerBound({ items }: Leaf, key: Bytes): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareBytes(items[middle].key, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The position of the last child whose lower bound is at most `key`. The first child's bound is ignored. */
export function childFor({ items }: Branch, key: Bytes): number {
  let low = 1;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareBytes(items[middle].key, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
