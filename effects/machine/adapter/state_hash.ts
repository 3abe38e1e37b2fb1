// Hashes a plain state, or a sample of it, for the marks of `core/marks/`. It ignores what a snapshot need not preserve:
// the order of keys, fields that are undefined, and the sign of zero.
//
// Hashes are stored, and compared across releases. Never change a result, not even through a constant: add a kind of mark.
//
// A sample hands a budget of values down the tree. A collection with more items than its budget allows picks some of them,
// and the log index seeds that choice. So all nodes pick the same items, and successive samples pick different ones.
import { isInstance } from "../../base/realm.ts";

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

const TAG = { null: 1, true: 2, false: 3, number: 4, string: 5, array: 6, object: 7, date: 8, other: 9, omitted: 10 };

const FLOAT = new DataView(new ArrayBuffer(8));

type Fields = Readonly<Record<string, unknown>>;

/** Returns null for a state with a cycle, too great a depth or a getter that throws. Its next snapshot reports that. */
export function hashState(state: unknown, kind: "sample" | "whole", index: number): string | null {
  try {
    const walk = new Walk(mix(0, index));
    const isComplete = kind === "whole" || walk.budgetAfter(state, SAMPLE_VALUES, 0) >= 0;
    return (walk.hash(state, isComplete ? Infinity : SAMPLE_VALUES, 0) >>> 0).toString(16);
  } catch {
    return null;
  }
}

/** It blocks the node, so it uses plain loops. */
class Walk {
  readonly #seed: number;
  readonly #keys = new Map<Fields, readonly string[]>();

  constructor(seed: number) {
    this.#seed = seed >>> 0;
  }

  /** Subtracts the values in `value` from `budget`, and stops counting once the result is negative. */
  budgetAfter(value: unknown, budget: number, depth: number): number {
    let left = budget - (isLongString(value) ? Math.ceil(value.length / CHARS_PER_VALUE) : 1);
    if (typeof value !== "object" || value === null) return left;
    checkDepth(depth);
    if (Array.isArray(value)) {
      if (value.length > left) return -1;
      for (let i = 0; i < value.length && left >= 0; i++) left = this.budgetAfter(value[i], left, depth + 1);
    } else if (isPlain(value)) {
      const keys = this.#keysOf(value);
      for (let i = 0; i < keys.length && left >= 0; i++) {
        const field = value[keys[i]];
        if (field !== undefined) left = this.budgetAfter(field, left, depth + 1);
      }
    }
    return left;
  }

  hash(value: unknown, budget: number, depth: number): number {
    if (typeof value === "string") return this.#hashString(value, budget);
    if (typeof value === "number") return hashNumber(value);
    if (typeof value === "boolean") return value ? TAG.true : TAG.false;
    if (typeof value !== "object" || value === null) return TAG.null;
    if (budget < 1) return TAG.omitted;
    checkDepth(depth);
    if (Array.isArray(value)) return this.#hashArray(value, budget, depth + 1);
    if (isPlain(value)) return this.#hashObject(value, budget, depth + 1);
    // No snapshot can hold an instance, and its fields may be caches. But `new Date()` is a common mistake.
    return isInstance(value, Date) ? mix(TAG.date, hashNumber(value.getTime())) : TAG.other;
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
    for (let i = first; i < items.length; i += stride) hash = mix(hash, this.hash(items[i], budget / sharers, depth));
    return hash;
  }

  #hashObject(fields: Fields, budget: number, depth: number): number {
    const keys = this.#pick(fields, maxItems(budget));
    let sharers = 1;
    if (budget < Infinity) sharers = keys.reduce((count, key) => count + Number(needsBudget(fields[key])), 0);
    let sum = 0; // A sum does not depend on the order of the keys.
    for (const key of keys) {
      const field = fields[key];
      if (field !== undefined) sum = sum + mix(hashChars(key, 0, 1), this.hash(field, budget / sharers, depth)) | 0;
    }
    return mix(TAG.object, sum);
  }

  /**
   * The `count` defined fields whose keys have the lowest ranks, and any that tie with the last. Counting the defined
   * fields of a large object would take as long as the rest of the sample, so the result does not depend on their number.
   */
  #pick(fields: Fields, count: number): readonly string[] {
    const keys = this.#keysOf(fields);
    if (keys.length <= count) return keys;
    // Ranks are uniform, so the first limit admits about twice as many keys as needed.
    for (let limit = 2 ** 32 * 2 * count / keys.length;; limit *= 2) {
      const admitted: { readonly key: string; readonly rank: number }[] = [];
      for (const key of keys) {
        const rank = mix(this.#seed, hashChars(key, 0, 1)) >>> 0;
        if (rank < limit && fields[key] !== undefined) admitted.push({ key, rank });
      }
      if (admitted.length < count && limit < 2 ** 32) continue;
      const maxRank = admitted.sort((a, b) => a.rank - b.rank).at(count - 1)?.rank ?? Infinity;
      return admitted.filter(({ rank }) => rank <= maxRank).map(({ key }) => key);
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

function checkDepth(depth: number): void {
  if (depth >= MAX_DEPTH) throw new RangeError("The state is too deep to hash.");
}

function hashNumber(value: number): number {
  if (Number.isNaN(value)) return TAG.number; // Its bits depend on the processor.
  FLOAT.setFloat64(0, value + 0); // The addition turns -0 into 0.
  return mix(mix(TAG.number, FLOAT.getInt32(0)), FLOAT.getInt32(4));
}

/** FNV-1a over every `stride`th UTF-16 code unit, and the length. */
function hashChars(text: string, first: number, stride: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = first; i < text.length; i += stride) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return mix(hash, text.length + TAG.string);
}

/** Adds a word to a hash, and spreads it over all bits with the finalizer of MurmurHash3. */
function mix(hash: number, word: number): number {
  let mixed = Math.imul(hash, 0x9e3779b1) + word | 0;
  mixed = Math.imul(mixed ^ mixed >>> 16, 0x85ebca6b);
  mixed = Math.imul(mixed ^ mixed >>> 13, 0xc2b2ae35);
  return mixed ^ mixed >>> 16;
}
