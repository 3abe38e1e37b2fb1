// Hashes a reply for the trail of `core/marks/trail.ts`.
//
// Every command pays for this, and a handwritten machine may reply with its whole state. So a budget of values is handed down
// the tree, and only the size of a collection counts if it has more members than its budget. Like the hash of a state, this one
// ignores the order of keys and undefined fields. Nodes store it and compare it across releases, so never change a result:
// add a scheme.
import { isInstance } from "../../base/realm.ts";
import { kindOf } from "../values/format.ts";
import { isLikeCollection, visibleFieldsOf } from "../values/instances.ts";
import { hashChars, hashNumber, hashPrimitive, mix } from "./hash_words.ts";

/** The ways to hash a reply. Two hashes are compared only if they have the same scheme. */
export const SCHEME = {
  /** That of 0.17.0, in which undefined fields use up budget, although a restore may drop them. */
  former: 0,
  /** It leaves out instances of classes, whose fields may be caches that differ after a restore. So it may refuse a start. */
  plain: 1,
  /** It includes them, so a difference may only cause a comparison of the states. */
  instances: 2,
} as const;

export type Scheme = typeof SCHEME[keyof typeof SCHEME];

export const SCHEMES: readonly Scheme[] = Object.values(SCHEME);

const MAX_VALUES = 512;
const CHARS_PER_VALUE = 4;
/** A string of this length is hashed whatever its budget is. */
const SHORT_STRING = 64;

const TAG = { array: 6, object: 7, date: 8, omitted: 10, collection: 13, bytes: 15 };

/** Listing the keys of an object takes time for each. So an object with too many is listed again only if it loses one of these. */
const KEYS_OF_LARGE_OBJECTS = new WeakMap<object, readonly string[]>();

export class ReplyHasher {
  /** Whether the last reply has the same hash in all schemes. Most replies have, and are hashed only once. */
  isSameInAllSchemes = true;
  readonly #scheme: Scheme;

  constructor(scheme: Scheme) {
    this.#scheme = scheme;
  }

  hash(reply: unknown): number {
    this.isSameInAllSchemes = true;
    try {
      return this.#hashWithin(reply, MAX_VALUES);
    } catch {
      return TAG.omitted; // A getter has thrown.
    }
  }

  #hashWithin(value: unknown, budget: number): number {
    if (typeof value === "string" && value.length > SHORT_STRING + budget * CHARS_PER_VALUE) {
      return mix(TAG.omitted, value.length);
    }
    if (typeof value !== "object" || value === null) return hashPrimitive(value);
    if (budget < 1) return TAG.omitted;
    if (Array.isArray(value)) return this.#hashItems(TAG.array, value, budget);
    if (Object.getPrototypeOf(value) === Object.prototype) return this.#hashFields(value, budget);
    if (isInstance(value, Date)) return mix(TAG.date, hashNumber(value.getTime()));
    if (isInstance(value, Map) || isInstance(value, Set)) return this.#hashCollection(value, budget);
    if (ArrayBuffer.isView(value)) {
      return this.#hashItems(TAG.bytes, new Uint8Array(value.buffer, value.byteOffset, value.byteLength), budget);
    }
    const kind = kindOf(value);
    if (kind === "Object" || kind === "Dictionary") return this.#hashFields(value, budget);
    this.isSameInAllSchemes = false;
    if (this.#scheme !== SCHEME.instances) return TAG.omitted;
    if (isInstance(value, ArrayBuffer)) return this.#hashItems(TAG.bytes, new Uint8Array(value), budget);
    if (isLikeCollection(value)) return this.#hashCollection(value, budget);
    return this.#hashFields(visibleFieldsOf(value), budget);
  }

  #hashItems(tag: number, items: ArrayLike<unknown>, budget: number): number {
    let hash = mix(tag, items.length);
    if (items.length > budget) return hash;
    const share = (budget - 1) / items.length;
    for (let i = 0; i < items.length; i++) hash = mix(hash, this.#hashWithin(items[i], share));
    return hash;
  }

  #hashFields(object: object, budget: number): number {
    if (KEYS_OF_LARGE_OBJECTS.get(object)?.every((key) => hasData(object, key))) return TAG.omitted;
    const keys = this.#keysOf(object);
    if (keys.length > MAX_VALUES) KEYS_OF_LARGE_OBJECTS.set(object, keys.slice(0, MAX_VALUES + 1));
    if (keys.length > budget) return TAG.omitted;
    const share = (budget - 1) / keys.length;
    let sum = 0;
    for (const key of keys) {
      const field: unknown = Reflect.get(object, key);
      if (field !== undefined) sum = sum + mix(hashChars(key), this.#hashWithin(field, share)) | 0;
    }
    return mix(TAG.object, sum);
  }

  #keysOf(object: object): readonly string[] {
    const keys = Object.keys(object);
    if (this.#scheme === SCHEME.former || keys.every((key) => hasData(object, key))) return keys;
    this.isSameInAllSchemes = false;
    return keys.filter((key) => hasData(object, key));
  }

  #hashCollection(collection: ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>, budget: number): number {
    let sum = collection.size;
    if (collection.size > budget) return mix(TAG.collection, sum);
    const share = (budget - 1) / (2 * collection.size);
    for (const [key, value] of collection.entries()) {
      sum = sum + mix(this.#hashWithin(key, share), this.#hashWithin(value, share)) | 0;
    }
    return mix(TAG.collection, sum);
  }
}

/** A codec may drop any other field. */
function hasData(object: object, key: string): boolean {
  const field: unknown = Reflect.get(object, key);
  return field !== undefined && typeof field !== "function";
}
