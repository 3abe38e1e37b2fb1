// Hashes a whole state, for the marks of `core/marks/`.
//
// It ignores what healthy replicas may differ in, because one of them has restored a snapshot: the order of an object's
// keys, members that are undefined, the sign of zero, null prototypes, and which objects are shared. The order of a `Map`
// and a `Set` counts.
//
// Hashes are stored, and compared across releases. Never change a result: add a kind of mark.
import { isInstance } from "../../base/realm.ts";
import { finish } from "../../base/steps.ts";
import { checksum } from "../../wire/checksum.ts";
import { kindOf } from "../values/format.ts";
import { isLikeCollection } from "../values/instances.ts";
import { Members } from "../values/members.ts";
import { ObjectMap } from "../values/object_map.ts";
import { hashChars, hashNumber, hashPrimitive, mix } from "./hash_words.ts";

/** The hash of an object is remembered if computing it again would take this much work, in values. */
const MIN_REMEMBERED_WORK = 32;
const WORK_PER_STEP = 10_000;
/** Hashing this many characters or bytes costs about as much as visiting one value. */
const CHARS_PER_VALUE = 16;
/** In a state with a cycle, the hash of an object covers what is within this many steps of it. */
const GRAPH_ROUNDS = 4;

const TAG = { object: 7, array: 6, date: 8, map: 13, set: 14, bytes: 15, graph: 16, collection: 17 };

/** Called with each instance of another class than those that the default codec keeps, and with each function. */
type OnForeign = (value: object) => void;

/** Returns null if a getter throws. The state must not change between the steps. */
export function* hashInSteps(state: unknown, onForeign?: OnForeign): Generator<void, string | null> {
  const root = [state];
  try {
    const hash = (yield* hashTree(root, onForeign)) ?? (yield* hashGraph(root, onForeign));
    return (hash >>> 0).toString(16);
  } catch {
    return null;
  }
}

export function hashValue(state: unknown): string | null {
  return finish(hashInSteps(state));
}

/** The hash of one object, while its members are added. It is a sum, so their order counts only through their positions. */
class PartialHash {
  readonly object: object;
  /** The work of hashing this object again. */
  work = 1;
  /** Null for a date or bytes. */
  readonly #members: Members | null = null;
  readonly #tag: number;
  #sum = 0;
  /** The hash of the last key of a library's collection. */
  #keyHash = 0;

  constructor(object: object, onForeign: OnForeign | undefined) {
    this.object = object;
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
  nextObject(onForeign: OnForeign | undefined): object | null {
    const members = this.#members;
    const maxWork = this.work + WORK_PER_STEP;
    while (members !== null && !members.isDone && this.work < maxWork) {
      const value = members.next();
      this.work += typeof value === "string" ? 1 + value.length / CHARS_PER_VALUE : 1;
      if (!this.#counts(members, value)) continue;
      if (typeof value === "object" && value !== null) return value;
      // Some libraries of decimal numbers store the constructor in each instance.
      if (typeof value === "function" && members.lastKey !== "constructor") onForeign?.(value);
      this.add(hashPrimitive(value));
    }
    return null;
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

/** Returns null if the state has a cycle. */
function* hashTree(root: object, onForeign: OnForeign | undefined): Generator<void, number | null> {
  const remembered = new ObjectMap<number>();
  // The objects from the root to the current one. With this stack, a deep state needs no recursion.
  const path = [new PartialHash(root, onForeign)];
  let work = 0;
  while (true) {
    if (work >= WORK_PER_STEP) {
      work = 0;
      yield;
    }
    const current = path[path.length - 1];
    const workBefore = current.work;
    const member = current.nextObject(onForeign);
    work += current.work - workBefore;
    if (member !== null) {
      const known = remembered.get(member);
      if (known !== undefined) current.add(known);
      // A walk that enters a cycle repeats it, so it soon meets the object that it had at half the depth.
      else if (path[path.length >> 1]?.object === member) return null;
      else path.push(new PartialHash(member, onForeign));
    } else if (current.isDone) {
      path.pop();
      const parent = path.at(-1);
      if (parent === undefined) return current.result;
      parent.add(current.result);
      if (current.work >= MIN_REMEMBERED_WORK) remembered.add(current.object, current.result);
      else parent.work += current.work;
    }
  }
}

/** Each round hashes every object with the last hashes of its members. Equal hashes count once, so sharing has no effect. */
function* hashGraph(root: object, onForeign: OnForeign | undefined): Generator<void, number> {
  const objects = [root];
  const positions = new ObjectMap<number>();
  let hashes: readonly number[] = [];
  let work = 0;
  for (let round = 0; round < GRAPH_ROUNDS; round++) {
    const next: number[] = [];
    for (const object of objects) { // the first round also finds the objects
      const partial = new PartialHash(object, onForeign);
      do {
        const workBefore = partial.work;
        const member = partial.nextObject(onForeign);
        work += partial.work - workBefore;
        if (member !== null) {
          const position = positions.get(member);
          if (position === undefined) positions.add(member, objects.push(member) - 1);
          partial.add(position === undefined ? 0 : hashes[position] ?? 0);
        }
        if (work >= WORK_PER_STEP) {
          work = 0;
          yield;
        }
      } while (!partial.isDone);
      next.push(partial.result);
    }
    hashes = next;
  }
  const distinct = Int32Array.from(hashes).sort().filter((hash, i, all) => hash !== all[i - 1]);
  return distinct.reduce(mix, mix(TAG.graph, hashes[0]));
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
