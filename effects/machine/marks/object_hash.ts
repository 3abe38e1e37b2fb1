// Defines the hash of one object: a tag for its kind, mixed with a sum over its members. `state_hash.ts` walks a whole state.
//
// *Work* estimates the time that hashing takes, in visited values. Hashes are stored, so never change a result.
import { isInstance } from "../../base/realm.ts";
import { checksum } from "../../wire/checksum.ts";
import { kindOf } from "../values/format.ts";
import { isLikeCollection } from "../values/instances.ts";
import { keysOf, Members } from "../values/members.ts";
import type { ObjectMap } from "../values/object_map.ts";
import { hashChars, hashNumber, hashPrimitive, mix } from "./hash_words.ts";

export const TAG = { object: 7, array: 6, date: 8, map: 13, set: 14, bytes: 15, graph: 16, collection: 17 };

/** A walk pauses after this much work. */
export const WORK_PER_STEP = 10_000;
/** The hash of an object is remembered if computing it again would take this much work. */
export const MIN_REMEMBERED_WORK = 32;
/** Hashing this many characters or bytes costs about as much as visiting one value. */
const CHARS_PER_VALUE = 16;
const MIN_TABLE_MEMBERS = 32;
/** This also bounds the depth of the recursion in `RecordHasher`. */
const MAX_RECORD_WORK = 256;

/** Called with each instance of another class than those that the default codec keeps, and with each function. */
export type OnForeign = (value: object) => void;

/** The hash of one object, while its members are added. It is a sum, so their order counts only through their positions. */
export class PartialHash {
  readonly object: object;
  /** The work of hashing this object again. */
  work = 1;
  /** Null for a date or bytes. */
  readonly #members: Members | null = null;
  readonly #tag: number;
  readonly #onForeign: OnForeign | undefined;
  #sum = 0;
  /** The hash of the last key of a library's collection. */
  #keyHash = 0;

  constructor(object: object, onForeign: OnForeign | undefined) {
    this.object = object;
    this.#onForeign = onForeign;
    const kind = kindOf(object);
    if (kind === "Object" || kind === "Dictionary") this.#tag = TAG.object;
    else if (Array.isArray(object)) this.#tag = mix(TAG.array, object.length);
    else if (kind === "Map" || kind === "Set") this.#tag = kind === "Map" ? TAG.map : TAG.set;
    else if (isInstance(object, Date)) {
      this.#tag = mix(TAG.date, hashNumber(object.getTime()));
      return;
    } else if (ArrayBuffer.isView(object) || isInstance(object, ArrayBuffer)) {
      this.#tag = hashBinary(object);
      this.work += object.byteLength / CHARS_PER_VALUE;
      return;
    } else this.#tag = isLikeCollection(object) ? TAG.collection : TAG.object;
    if (kind === null) onForeign?.(object);
    this.#members = new Members(object, Array.isArray(object) ? "Array" : kind);
  }

  get result(): number {
    return mix(this.#tag, this.#sum);
  }

  /** Adds the members up to the next one that is an object, and returns that. Returns null at the end, or after much work. */
  nextObject(): object | null {
    const members = this.#members;
    const maxWork = this.work + WORK_PER_STEP;
    while (members !== null && !members.isDone && this.work < maxWork) {
      const value = members.next();
      this.work += workOf(value);
      if (!this.#counts(members, value)) continue;
      if (typeof value === "object" && value !== null) return value;
      // Some libraries of decimal numbers store the constructor in each instance.
      if (typeof value === "function" && members.lastKey !== "constructor") this.#onForeign?.(value);
      this.add(hashPrimitive(value));
    }
    return null;
  }

  /** Whether the object has so many members that they are probably records. */
  get isTable(): boolean {
    return this.#members !== null && this.#members.length >= MIN_TABLE_MEMBERS;
  }

  get isDone(): boolean {
    return this.#members?.isDone ?? true;
  }

  /** Adds the hash of the member that was read last. */
  add(hash: number): void {
    const members = this.#members;
    if (members === null) return;
    const key = members.lastKey;
    let place: number;
    if (key !== null) place = members.kind === "Array" ? Number(key) : hashChars(key);
    else if (this.#tag !== TAG.collection) place = members.count - 1;
    // The order of a library's collection, such as a map of Immutable.js, depends on its history. A list has its indexes as keys.
    else if (members.count % 2 === 1) {
      this.#keyHash = hash;
      return;
    } else place = this.#keyHash;
    this.#sum = this.#sum + mix(place, hash) | 0;
  }

  /** The snapshots of 0.16.0 have dropped the named fields of an array, such as those of the result of `RegExp.exec`. */
  #counts({ kind, lastKey }: Members, value: unknown): boolean {
    if (lastKey === null) return value !== undefined || kind !== "Array";
    return value !== undefined && (kind !== "Array" || !Number.isNaN(Number(lastKey)));
  }
}

/**
 * Hashes a *record*, which is a small tree of plain objects, dense arrays and primitives, by recursion. The result is that of
 * `PartialHash`. Most of a large state consists of records, and this allocates much less for them.
 */
export class RecordHasher {
  /** The work of the last call of `hash`. */
  work = 0;
  readonly #remembered: ObjectMap<number>;

  /** `remembered` has the hashes of larger objects, to which many records may refer. The hasher adds to it. */
  constructor(remembered: ObjectMap<number>) {
    this.#remembered = remembered;
  }

  /** Returns null if the object is not a record. */
  hash(object: object): number | null {
    this.work = 0;
    return this.#hashMember(object);
  }

  #hashMember(value: unknown): number | null {
    this.work += workOf(value);
    if (this.work > MAX_RECORD_WORK || typeof value === "function") return null;
    if (typeof value !== "object" || value === null) return hashPrimitive(value);
    return this.#remembered.get(value) ?? this.#hashObject(value);
  }

  #hashObject(object: object): number | null {
    const workBefore = this.work;
    const kind = kindOf(object);
    if (kind !== "Object" && kind !== "Array") return null;
    const hash = Array.isArray(object) ? this.#hashItems(object) : this.#hashFields(object as Record<string, unknown>);
    if (hash !== null && this.work - workBefore >= MIN_REMEMBERED_WORK) this.#remembered.add(object, hash);
    return hash;
  }

  #hashFields(fields: Readonly<Record<string, unknown>>): number | null {
    const keys = Object.keys(fields);
    if (keys.length > MAX_RECORD_WORK) return null;
    let sum = 0;
    for (const key of keys) {
      const field = fields[key];
      const hash = this.#hashMember(field);
      if (hash === null) return null;
      if (field !== undefined) sum = sum + mix(hashChars(key), hash) | 0;
    }
    return mix(TAG.object, sum);
  }

  #hashItems(items: readonly unknown[]): number | null {
    if (items.length > MAX_RECORD_WORK || keysOf(items, "Array") !== null) return null;
    let sum = 0;
    for (let i = 0; i < items.length; i++) {
      const item = items[i];
      const hash = this.#hashMember(item);
      if (hash === null) return null;
      if (item !== undefined) sum = sum + mix(i, hash) | 0;
    }
    return mix(mix(TAG.array, items.length), sum);
  }
}

function workOf(value: unknown): number {
  return typeof value === "string" ? 1 + value.length / CHARS_PER_VALUE : 1;
}

/** Floats are hashed as numbers, because the bits of a NaN depend on the processor. */
function hashBinary(binary: ArrayBuffer | ArrayBufferView): number {
  // The tag of a `Buffer` is that of a `Uint8Array`, which a browser restores in its place.
  let hash = mix(mix(TAG.bytes, hashChars(Object.prototype.toString.call(binary))), binary.byteLength);
  if (isInstance(binary, Float32Array) || isInstance(binary, Float64Array)) {
    for (let i = 0; i < binary.length; i++) hash = mix(hash, hashNumber(binary[i]));
    return hash;
  }
  const view = ArrayBuffer.isView(binary) ? binary : new DataView(binary);
  return mix(hash, checksum(new Uint8Array(view.buffer, view.byteOffset, view.byteLength)));
}
