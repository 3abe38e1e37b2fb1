// Lists the *members* of an object: its fields, its items, or its keys and values. Encoding, copying, hashing and the search
// for a member that cannot be stored all ask here, so that they agree.
//
// Only enumerable properties count, as in JSON. No function here takes time for the holes of a sparse array.
import { isLikeCollection } from "./instances.ts";
import type { Kind } from "./format.ts";

export const NO_KEYS: readonly never[] = [];

/** Listing the keys of a longer array or view takes far more time and memory than counting its values. */
const MAX_LISTED_ITEMS = 256;

/** Before version 10.2, Immer froze a `Map` or a `Set` by assigning functions that throw to these keys. */
const MUTATORS: readonly string[] = ["add", "clear", "delete", "set"];

/**
 * The enumerable string keys of an object, without the indexes of a view. It is null for an array that has all its items and
 * nothing else. For any other array, it lists the indexes that exist, and then the named fields. `kind` is null for an instance.
 */
export function keysOf(object: object, kind: Kind | null): readonly string[] | null {
  switch (kind) {
    case "Array":
      return keysOfArray(object as readonly unknown[]);
    case "Map":
    case "Set":
      return keysOfCollection(object);
    case null:
    case "Object":
    case "Dictionary":
    case "Date":
    case "ArrayBuffer":
    case "DataView":
      return Object.keys(object);
    default:
      return keysOfView(object as Uint8Array);
  }
}

/** Whether a key of an array is the index of an item. A number from 2^32 - 1 on is a named field. */
export function isIndex(key: string): boolean {
  return String(Number(key) >>> 0) === key && key !== "4294967295";
}

/** Reads the members of an object one at a time, so that a walk needs no recursion and can pause anywhere. */
export class Members {
  readonly object: object;
  readonly kind: Kind | null;
  /** The result of `keysOf`. */
  readonly keys: readonly string[] | null;
  /** The members without a key, which come first. A `Map` and a library's collection have their keys and values in turn. */
  readonly items: readonly unknown[];
  readonly length: number;
  /** The number of members that have been read. */
  count = 0;

  constructor(object: object, kind: Kind | null) {
    // The fields of a library's collection depend on its history, so only its entries count.
    const isCollection = kind === "Map" || (kind === null && isLikeCollection(object));
    this.object = object;
    this.kind = kind;
    this.keys = isCollection && kind === null ? NO_KEYS : keysOf(object, kind);
    if (isCollection) this.items = keysAndValuesOf(object as ReadonlyMap<unknown, unknown>);
    else if (kind === "Set") this.items = [...object as ReadonlySet<unknown>];
    else this.items = this.keys === null ? object as readonly unknown[] : NO_KEYS;
    this.length = this.items.length + (this.keys?.length ?? 0);
  }

  get isDone(): boolean {
    return this.count >= this.length;
  }

  /** The key of the member that was read last, or null if that is one of the `items`. */
  get lastKey(): string | null {
    const position = this.count - 1 - this.items.length;
    return position < 0 || this.keys === null ? null : this.keys[position];
  }

  next(): unknown {
    this.count++;
    const key = this.lastKey;
    return key === null ? this.items[this.count - 1] : (this.object as Record<string, unknown>)[key];
  }
}

function keysAndValuesOf(collection: ReadonlyMap<unknown, unknown>): readonly unknown[] {
  const items: unknown[] = [];
  for (const [key, value] of collection.entries()) items.push(key, value);
  return items;
}

function keysOfArray(array: readonly unknown[]): readonly string[] | null {
  const { length } = array;
  if (length > MAX_LISTED_ITEMS && Object.values(array).length === length && hasNoHoles(array)) return null;
  const keys = Object.keys(array);
  // Indexes come first, so the last key shows whether a named field has made up for a hole.
  return keys.length === length && (length === 0 || keys[length - 1] === `${length - 1}`) ? null : keys;
}

function hasNoHoles(array: readonly unknown[]): boolean {
  for (let i = 0; i < array.length; i++) if (!(i in array)) return false;
  return true;
}

function keysOfCollection(collection: object): readonly string[] {
  const keys = Object.keys(collection);
  if (keys.length === 0 || !Object.isFrozen(collection)) return keys;
  return keys.filter((key) => !MUTATORS.includes(key) || typeof Reflect.get(collection, key) !== "function");
}

function keysOfView(view: Uint8Array): readonly string[] {
  return view.length > MAX_LISTED_ITEMS && hasOnlyElements(view) ? NO_KEYS : Object.keys(view).slice(view.length);
}

/**
 * The language can list the named fields of a view only together with its indexes, which takes seconds for a large buffer.
 * The comparison of `node:util` skips the indexes. A browser lacks it, so this module must not import it.
 */
function hasOnlyElements(view: Uint8Array): boolean {
  const util = globalThis.process?.getBuiltinModule?.("node:util");
  return util?.isDeepStrictEqual(view, view.subarray()) ?? Object.values(view).length === view.length;
}
