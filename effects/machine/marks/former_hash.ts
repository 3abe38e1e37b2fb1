// The hash in the marks that 0.16.0 has stored. Only the first start after an upgrade computes it. This file is frozen:
// never change a result, not even through a constant.
//
// A sample hands a budget of values down the tree. A collection with more items than its budget allows picks some of them,
// and the log index seeds that choice. So all nodes pick the same items, and successive samples pick different ones.
import { isInstance } from "../../base/realm.ts";
import { isLikeCollection } from "../values/instances.ts";
import { ObjectMap } from "../values/object_map.ts";
import { hashChars, hashNumber, mix } from "./hash_words.ts";

/** A sample visits about this many values. A state with no more than these is hashed completely. */
const SAMPLE_VALUES = 100_000;
/** A large collection picks so few items that each gets this budget, which is enough for a typical record. */
const VALUES_PER_ITEM = 32;
/** Hashing this many characters costs about as much as visiting one value. */
const CHARS_PER_VALUE = 16;
/** A string of at most this length is always hashed completely, and counts as one value. */
const SHORT_STRING = 64;
/** A deeper state probably has a cycle. The limit keeps the result independent of the size of the stack. */
const MAX_DEPTH = 500;
/** Listing the keys of a large object is the slowest step, so lists of at least this length are reused. */
const MIN_CACHED_KEYS = 1_000;

/** Shared objects can unfold to a tree of any size. Beyond this many objects, it is hashed as a graph. */
const MAX_TREE_OBJECTS = 2 ** 25;
/** A longer array has holes, as if its indexes are times. It is hashed by its keys, because visiting them all could take minutes. */
const MAX_DENSE_LENGTH = 2 ** 27;
/** The hash of an object in a graph covers what is within this many steps of it. */
const GRAPH_ROUNDS = 4;

const TAG = {
  null: 1,
  true: 2,
  false: 3,
  array: 6,
  object: 7,
  date: 8,
  omitted: 10,
  undefined: 11,
  bigint: 12,
  map: 13,
  set: 14,
  bytes: 15,
  graph: 16,
};

type Fields = Readonly<Record<string, unknown>>;
type Collection = Map<unknown, unknown> | Set<unknown>;

/**
 * Sees into every value that the default codec keeps, into the entries of other collections, and into the public fields of any
 * other instance. It ignores the order of a collection's entries too. Returns null if a getter throws.
 */
export function formerHash(state: unknown, kind: "sample" | "whole", index: number): string | null {
  try {
    return hashTree(new Walk(mix(0, index)), state, kind);
  } catch (error) {
    return error instanceof NotATree ? orNull(() => hashGraph(state)) : null;
  }
}

/** The state has a cycle, or is too deep or too large as a tree. That does not depend on which objects are shared. */
class NotATree extends Error {}

function hashTree(walk: Walk, state: unknown, kind: "sample" | "whole"): string {
  const isComplete = kind === "whole" || walk.budgetAfter(state, SAMPLE_VALUES, 0) >= 0;
  return (walk.hash(state, isComplete ? Infinity : SAMPLE_VALUES, 0) >>> 0).toString(16);
}

/** Each round hashes every object with the last hashes of its members. Equal hashes count once, so sharing has no effect. */
function hashGraph(root: unknown): string {
  const objects: object[] = [];
  const positions = new ObjectMap<number>();
  let hashes: readonly number[] = [];
  const hashOfMember = (object: object): number => {
    const position = positions.get(object);
    if (position === undefined) positions.add(object, objects.push(object) - 1);
    return hashes[position ?? -1] ?? 0;
  };
  hashOfMember(Object(root));
  const walk = new Walk(0, hashOfMember);
  for (let round = 0; round < GRAPH_ROUNDS; round++) {
    const next: number[] = [];
    for (const object of objects) next.push(walk.hash(object, Infinity, 0)); // the first round also finds the objects
    hashes = next;
  }
  const distinct = Int32Array.from(hashes).sort().filter((hash, i, all) => hash !== all[i - 1]);
  return (distinct.reduce(mix, mix(TAG.graph, hashes[0])) >>> 0).toString(16);
}

function orNull(hash: () => string): string | null {
  try {
    return hash();
  } catch {
    return null;
  }
}

/** It blocks the node, so it uses plain loops. */
class Walk {
  readonly #seed: number;
  /** If set, the walk takes the hashes of nested objects from it. */
  readonly #hashOfMember: ((object: object) => number) | undefined;
  readonly #keys = new Map<Fields, readonly string[]>();
  readonly #converted = new Map<object, Collection>();
  /** A sample may reach one large collection many times, for example through a parent in each record. */
  readonly #picks = new Map<object, Map<number, readonly unknown[]>>();
  /** The objects from the root to the current one. */
  readonly #path: object[] = [];
  #objects = 0;

  constructor(seed: number, hashOfMember?: (object: object) => number) {
    this.#seed = seed >>> 0;
    this.#hashOfMember = hashOfMember;
  }

  /** Subtracts the values in `value` from `budget`, and stops counting once the result is negative. */
  budgetAfter(value: unknown, budget: number, depth: number): number {
    let left = budget - (isLongString(value) ? Math.ceil(value.length / CHARS_PER_VALUE) : 1);
    if (typeof value !== "object" || value === null) return left;
    if (depth >= MAX_DEPTH) return -1;
    const collection = this.#asCollection(value);
    if (Array.isArray(value)) {
      if (value.length > left) return -1;
      for (let i = 0; i < value.length && left >= 0; i++) left = this.budgetAfter(value[i], left, depth + 1);
    } else if (isBinary(value)) {
      left -= Math.floor(value.byteLength / CHARS_PER_VALUE);
    } else if (collection !== null) {
      if (collection.size > left) return -1;
      for (const member of collection) if (left >= 0) left = this.budgetAfter(member, left, depth + 1);
    } else {
      const keys = this.#keysOf(value as Fields);
      for (let i = 0; i < keys.length && left >= 0; i++) {
        const field = (value as Fields)[keys[i]];
        if (field !== undefined) left = this.budgetAfter(field, left, depth + 1);
      }
    }
    return left;
  }

  hash(value: unknown, budget: number, depth: number): number {
    if (typeof value === "string") return this.#hashString(value, budget);
    if (typeof value === "number") return hashNumber(value);
    if (typeof value === "boolean") return value ? TAG.true : TAG.false;
    if (typeof value === "bigint") return mix(TAG.bigint, hashChars(value.toString(16), 0, 1));
    if (value === undefined) return TAG.undefined;
    if (typeof value !== "object" || value === null) return TAG.null;
    if (budget < 1) return TAG.omitted;
    if (depth > 0 && this.#hashOfMember !== undefined) return this.#hashOfMember(value);
    if (budget === Infinity) this.#checkTree(value, depth);
    else if (depth >= MAX_DEPTH) return TAG.omitted;
    if (Array.isArray(value)) {
      if (value.length <= MAX_DENSE_LENGTH) return this.#hashArray(value, budget, depth + 1);
      return mix(mix(TAG.array, value.length), this.#hashObject(Object(value), budget, depth + 1));
    }
    if (isPlain(value)) return this.#hashObject(value, budget, depth + 1);
    if (isInstance(value, Date)) return mix(TAG.date, hashNumber(value.getTime()));
    if (isBinary(value)) return this.#hashBinary(value, budget);
    const collection = this.#asCollection(value);
    if (collection !== null) return this.#hashCollection(collection, budget, depth + 1);
    return this.#hashObject(value as Fields, budget, depth + 1);
  }

  /**
   * The fields of a library's collection, such as a map of Immutable.js, depend on its history, and so differ after a restore.
   * It therefore counts as a `Map` of its entries. The keys of a list are its indexes, so its order still matters.
   */
  #asCollection(value: object): Collection | null {
    if (isInstance(value, Map) || isInstance(value, Set)) return value;
    if (!isLikeCollection(value)) return null;
    const map = this.#converted.get(value) ?? new Map(value.entries());
    if (map.size >= MIN_CACHED_KEYS) this.#converted.set(value, map);
    return map;
  }

  /** The budget of each member. The walk also pays for the collection, or it would follow a cycle to its full depth. */
  #share(budget: number, sharers: number): number {
    return (budget - 1) / sharers;
  }

  /** A walk that enters a cycle repeats it, so it soon meets the object that it had at half the depth. */
  #checkTree(object: object, depth: number): void {
    const isCycle = depth > 0 && this.#path[depth >> 1] === object;
    this.#path[depth] = object;
    if (this.#hashOfMember !== undefined) return;
    if (isCycle || depth >= MAX_DEPTH || ++this.#objects > MAX_TREE_OBJECTS) throw new NotATree();
  }

  /** Floats are hashed as numbers, because the bits of a NaN depend on the processor. */
  #hashBinary(binary: ArrayBuffer | ArrayBufferView, budget: number): number {
    const view = ArrayBuffer.isView(binary) ? binary : new DataView(binary);
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    const items = isInstance(view, Float32Array) || isInstance(view, Float64Array) ? view : bytes;
    const stride = Math.max(1, Math.ceil(items.length / (budget * CHARS_PER_VALUE)));
    // The tag of a `Buffer` is that of a `Uint8Array`, which a browser restores in its place.
    let hash = mix(TAG.bytes, hashChars(Object.prototype.toString.call(binary), 0, 1));
    for (let i = this.#seed % stride; i < items.length; i += stride) {
      hash = items === bytes ? Math.imul(hash ^ items[i], 0x01000193) : mix(hash, hashNumber(items[i]));
    }
    return mix(hash, items.length);
  }

  #hashCollection(collection: Collection, budget: number, depth: number): number {
    const map = isInstance(collection, Map) ? collection : null;
    const count = maxItems(budget);
    const keys = collection.size <= count
      ? [...collection.keys()]
      : this.#pick(collection, count, () => [...collection.keys()], (key) => this.#hashShallow(key), () => true);
    let sharers = 0;
    for (const key of keys) sharers += Number(needsBudget(key)) + Number(needsBudget(map?.get(key)));
    let sum = 0;
    for (const key of keys) {
      sum = sum +
          mix(
            this.hash(key, this.#share(budget, sharers), depth),
            this.hash(map?.get(key), this.#share(budget, sharers), depth),
          ) | 0;
    }
    return mix(mix(map === null ? TAG.set : TAG.map, collection.size), sum);
  }

  /** Ranks a key of a collection by its primitive fields. Ranking by nested values could take exponential time. */
  #hashShallow(key: unknown): number {
    if (typeof key !== "object" || key === null || isBinary(key) || isInstance(key, Date)) return this.hash(key, 1, 0);
    let sum = 0;
    for (const field of Object.values(key)) if (field !== undefined) sum = sum + this.hash(field, 0, 0) | 0;
    return sum;
  }

  #hashString(text: string, budget: number): number {
    const maxChars = Math.max(SHORT_STRING, budget * CHARS_PER_VALUE);
    if (text.length <= maxChars) return hashChars(text, 0, 1);
    const stride = Math.ceil(text.length / maxChars);
    return hashChars(text, this.#seed % stride, stride);
  }

  #hashArray(items: readonly unknown[], budget: number, depth: number): number {
    const stride = Math.max(1, Math.ceil(items.length / maxItems(budget)));
    const first = this.#seed % stride;
    let sharers = 0;
    for (let i = first; i < items.length; i += stride) if (needsBudget(items[i])) sharers++;
    let hash = mix(TAG.array, items.length);
    for (let i = first; i < items.length; i += stride) {
      hash = mix(hash, this.hash(items[i], this.#share(budget, sharers), depth));
    }
    return hash;
  }

  #hashObject(fields: Fields, budget: number, depth: number): number {
    const all = this.#keysOf(fields);
    const count = maxItems(budget);
    const keys = all.length <= count
      ? all
      : this.#pick(fields, count, () => all, (key) => hashChars(key, 0, 1), (key) => fields[key] !== undefined);
    let sharers = 1;
    if (budget < Infinity) sharers = keys.reduce((count, key) => count + Number(needsBudget(fields[key])), 0);
    let sum = 0; // A sum does not depend on the order of the keys.
    for (const key of keys) {
      const field = fields[key];
      if (field !== undefined) {
        sum = sum + mix(hashChars(key, 0, 1), this.hash(field, this.#share(budget, sharers), depth)) | 0;
      }
    }
    return mix(TAG.object, sum);
  }

  /**
   * The `count` defined members whose keys have the lowest ranks, and any that tie with the last. Counting the defined
   * fields of a large object would take as long as the rest of the sample, so the result does not depend on their number.
   */
  #pick<Key>(
    collection: object,
    count: number,
    listKeys: () => readonly Key[],
    hashOf: (key: Key) => number,
    isDefined: (key: Key) => boolean,
  ): readonly Key[] {
    const known = this.#picks.get(collection) ?? new Map<number, readonly unknown[]>();
    if (known.has(count)) return known.get(count) as readonly Key[];
    const keys = listKeys();
    // Ranks are uniform, so the first limit admits about twice as many keys as needed.
    for (let limit = 2 ** 32 * 2 * count / keys.length;; limit *= 2) {
      const admitted: { readonly key: Key; readonly rank: number }[] = [];
      for (const key of keys) {
        const rank = mix(this.#seed, hashOf(key)) >>> 0;
        if (rank < limit && isDefined(key)) admitted.push({ key, rank });
      }
      if (admitted.length < count && limit < 2 ** 32) continue;
      const maxRank = admitted.sort((a, b) => a.rank - b.rank).at(count - 1)?.rank ?? Infinity;
      const picked = admitted.filter(({ rank }) => rank <= maxRank).map(({ key }) => key);
      if (keys.length >= MIN_CACHED_KEYS) this.#picks.set(collection, known.set(count, picked));
      return picked;
    }
  }

  #keysOf(fields: Fields): readonly string[] {
    const keys = this.#keys.get(fields) ?? Object.keys(fields);
    if (keys.length >= MIN_CACHED_KEYS) this.#keys.set(fields, keys);
    return keys;
  }
}

/** How many items of a collection `budget` pays for. It is at least 1. */
function maxItems(budget: number): number {
  return Math.floor(Math.max(Math.min(budget, VALUES_PER_ITEM), budget / VALUES_PER_ITEM));
}

function isBinary(value: object): value is ArrayBuffer | ArrayBufferView {
  return ArrayBuffer.isView(value) || isInstance(value, ArrayBuffer);
}

function needsBudget(value: unknown): boolean {
  return (typeof value === "object" && value !== null) || isLongString(value);
}

function isLongString(value: unknown): value is string {
  return typeof value === "string" && value.length > SHORT_STRING;
}

/** Also true for an object of another realm. */
function isPlain(value: object): value is Fields {
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
}
