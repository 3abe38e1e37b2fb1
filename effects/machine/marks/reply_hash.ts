// Hashes a reply for the trail of `core/marks/trail.ts`.
//
// Every command pays for this, and a handwritten machine may reply with its whole state. So a budget of values is handed down
// the tree, and only the size of a collection counts if it has more members than its budget. Like the hash of a state, this one
// ignores the order of keys and undefined fields. Nodes store it and compare it across releases, so never change a result.
import { isInstance } from "../../base/realm.ts";
import { kindOf } from "../values/format.ts";
import { hashChars, hashNumber, hashPrimitive, mix } from "./hash_words.ts";

const MAX_VALUES = 512;
const CHARS_PER_VALUE = 4;
/** A string of this length is hashed whatever its budget is. */
const SHORT_STRING = 64;

const TAG = { array: 6, object: 7, date: 8, omitted: 10, collection: 13, bytes: 15 };

/** Listing the keys of an object takes time for each, so that is done only once for an object with too many. */
const LARGE_OBJECTS = new WeakSet<object>();

export function hashReply(reply: unknown): number {
  try {
    return hashWithin(reply, MAX_VALUES);
  } catch {
    return TAG.omitted; // A getter has thrown.
  }
}

function hashWithin(value: unknown, budget: number): number {
  if (typeof value === "string" && value.length > SHORT_STRING + budget * CHARS_PER_VALUE) {
    return mix(TAG.omitted, value.length);
  }
  if (typeof value !== "object" || value === null) return hashPrimitive(value);
  if (budget < 1) return TAG.omitted;
  if (Array.isArray(value)) return hashItems(TAG.array, value, budget);
  if (Object.getPrototypeOf(value) === Object.prototype) return hashFields(value, budget);
  if (isInstance(value, Date)) return mix(TAG.date, hashNumber(value.getTime()));
  if (isInstance(value, Map) || isInstance(value, Set)) return hashCollection(value, budget);
  if (ArrayBuffer.isView(value)) {
    return hashItems(TAG.bytes, new Uint8Array(value.buffer, value.byteOffset, value.byteLength), budget);
  }
  // The fields of an instance may be caches or a layout, which differ after a restore.
  const kind = kindOf(value);
  return kind === "Object" || kind === "Dictionary" ? hashFields(value, budget) : TAG.omitted;
}

function hashItems(tag: number, items: ArrayLike<unknown>, budget: number): number {
  let hash = mix(tag, items.length);
  if (items.length > budget) return hash;
  const share = (budget - 1) / items.length;
  for (let i = 0; i < items.length; i++) hash = mix(hash, hashWithin(items[i], share));
  return hash;
}

function hashFields(object: object, budget: number): number {
  if (LARGE_OBJECTS.has(object)) return TAG.omitted;
  const keys = Object.keys(object);
  if (keys.length > MAX_VALUES) LARGE_OBJECTS.add(object);
  if (keys.length > budget) return TAG.omitted;
  const share = (budget - 1) / keys.length;
  let sum = 0;
  for (const key of keys) {
    const field: unknown = Reflect.get(object, key);
    if (field !== undefined) sum = sum + mix(hashChars(key), hashWithin(field, share)) | 0;
  }
  return mix(TAG.object, sum);
}

function hashCollection(collection: ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>, budget: number): number {
  let sum = collection.size;
  if (collection.size > budget) return mix(TAG.collection, sum);
  const share = (budget - 1) / (2 * collection.size);
  for (const [key, value] of collection.entries()) {
    sum = sum + mix(hashWithin(key, share), hashWithin(value, share)) | 0;
  }
  return mix(TAG.collection, sum);
}
