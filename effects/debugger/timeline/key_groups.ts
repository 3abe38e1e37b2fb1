// Groups the sends or the receipts of all tracks by their message key, for `sends.ts`. Keys are small consecutive integers, and
// there may be millions of items, so the groups are stored in two flat arrays.
import { NO_KEY } from "./track.ts";

/** The key of each item, or `NO_KEY` for an item that belongs to no group. */
interface KeyList {
  readonly length: number;
  at(index: number): number;
}

/** Items grouped by key, in insertion order within each group. */
export interface KeyGroups {
  readonly items: Int32Array<ArrayBuffer>;
  /** The offset of each key's group in `items`. */
  readonly begins: Int32Array<ArrayBuffer>;
}

/** Groups items by key with a counting sort. Items are numbered across all lists. */
export function groupByKey(lists: readonly KeyList[], keys: number): KeyGroups {
  const begins = groupOffsets(lists, keys);
  const items = new Int32Array(begins[keys]);
  const next = begins.slice();
  let base = 0;
  for (const list of lists) {
    for (let i = 0; i < list.length; i++) {
      const key = list.at(i);
      if (key === NO_KEY) continue;
      items[next[key]] = base + i;
      next[key]++;
    }
    base += list.length;
  }
  return { items, begins };
}

/** For each key, the number of items with a lower key. The last element is the number of all items. */
function groupOffsets(lists: readonly KeyList[], keys: number): Int32Array<ArrayBuffer> {
  const offsets = new Int32Array(keys + 1);
  for (const list of lists) {
    for (let i = 0; i < list.length; i++) if (list.at(i) !== NO_KEY) offsets[list.at(i) + 1]++;
  }
  for (let key = 1; key < offsets.length; key++) offsets[key] += offsets[key - 1];
  return offsets;
}
