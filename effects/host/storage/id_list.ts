// The text in which hard states and messages list the ids of storages, such as "1:0123456789ab,2:cdef01234567". It is one
// string, like `owner`, so that it fits any column or field.
import type { StorageIds } from "../../../core/host/storage_ids.ts";
import { systemRandom } from "../../base/random/random.ts";

const ID_DIGITS = 12;
const ITEM = /^([1-9]\d{0,15}):([0-9a-f]{12})$/;

/** The characters of the longest item, with its comma. */
export const MAX_ITEM_LENGTH = 30;

/**
 * Not from the host's `random`, whose seed would give a new storage the id of the lost one. The id is no secret, so it does
 * not need `crypto`, which some runtimes lack.
 */
export function newStorageId(): string {
  return Math.floor(systemRandom.next() * 16 ** ID_DIGITS).toString(16).padStart(ID_DIGITS, "0");
}

/** Equal maps give equal text. */
export function formatIds(ids: StorageIds): string {
  return [...ids].sort(([a], [b]) => a - b).map(([node, storage]) => `${node}:${storage}`).join();
}

/** Anything else than such a list has no ids, because a storage or a transport may replace the field by null or "". */
export function parseIds(text: unknown): StorageIds {
  const items = typeof text === "string" ? text.split(",").map((item) => ITEM.exec(item)) : [];
  return new Map(items.every((item) => item !== null) ? items.map(([, node, storage]) => [Number(node), storage]) : []);
}
