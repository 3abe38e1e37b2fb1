// Copies a value with all its objects, and keeps which of them are shared. It can pause after any member, and it needs no
// recursion beyond a few levels. `copy.ts` has the functions that the rest of raftfold calls.
import { isInstance } from "../../base/realm.ts";
import { isViewKind, type Kind, kindOf, viewOf, withHoles } from "./format.ts";
import { isConstant, isLikeCollection, isOpaque } from "./instances.ts";
import { keysOf } from "./members.ts";
import { findUnkeptProperty } from "./unkept_property.ts";
import { ObjectMap } from "./object_map.ts";

export interface Copied<A> {
  readonly copy: A;
  /** The number of values in it, as a measure of the work. */
  readonly size: number;
  /** Whether the default codec can keep all of it. If not, the copy may share a value with the original. */
  readonly isStorable: boolean;
  /** Set if the copy shares an instance with the original whose private data may change. */
  readonly sharesPrivateData?: true;
}

/** Copying this many bytes costs about as much as one value. */
const BYTES_PER_VALUE = 1_024;
/** A step takes about a millisecond. */
const VALUES_PER_STEP = 4_096;

/** An object with at most this many members, and at most this far below a larger one, is filled at once. */
const MAX_SMALL_MEMBERS = 16;
const MAX_SMALL_DEPTH = 3;

const OWN_FIELD = { configurable: true, enumerable: true, writable: true };

/** A copy that still lacks its members, or has those of the original. */
interface Unfinished {
  readonly original: object;
  readonly copy: object;
  /** Null for an instance. */
  readonly kind: Kind | null;
  /** The result of `keysOf`, which is null for an array without holes and named fields. */
  readonly keys: readonly string[] | null;
}

export class Copier {
  /** In a state, views that overlap must still overlap in the copy. */
  readonly #isState: boolean;
  readonly #checksProperties: boolean;
  readonly #copies = new ObjectMap<object>();
  /** With this list, long chains and cycles need no recursion. */
  readonly #unfinished: Unfinished[] = [];
  #size = 0;
  #nextPause = VALUES_PER_STEP;
  #isStorable = true;
  #sharesPrivateData = false;

  constructor(subject: "value" | "state" | "unchecked state") {
    this.#isState = subject !== "value";
    this.#checksProperties = subject !== "unchecked state";
  }

  *copy<A>(root: A): Generator<number, Copied<A>> {
    const result = this.#visit(root) as A;
    for (let next = this.#unfinished.pop(); next !== undefined; next = this.#unfinished.pop()) {
      yield* this.#fill(next);
    }
    const copied = { copy: result, size: this.#size, isStorable: this.#isStorable };
    return this.#sharesPrivateData ? { ...copied, sharesPrivateData: true } : copied;
  }

  *#fill(unfinished: Unfinished): Generator<number, void> {
    const { copy, keys, kind, original } = unfinished;
    if (kind === "Map") yield* this.#fillMap(copy as Map<unknown, unknown>, original as Map<unknown, unknown>);
    if (kind === "Set") yield* this.#fillSet(copy as Set<unknown>, original as Set<unknown>);
    if (keys === null) return yield* this.#fillItems(copy as unknown[]);
    for (const key of keys) {
      this.#copyField(unfinished, key);
      if (this.#isPauseDue()) yield this.#size;
    }
  }

  *#fillMap(copy: Map<unknown, unknown>, original: ReadonlyMap<unknown, unknown>): Generator<number, void> {
    for (const [key, value] of original) {
      copy.set(this.#visit(key), this.#visit(value));
      if (this.#isPauseDue()) yield this.#size;
    }
  }

  *#fillSet(copy: Set<unknown>, original: ReadonlySet<unknown>): Generator<number, void> {
    for (const item of original) {
      copy.add(this.#visit(item));
      if (this.#isPauseDue()) yield this.#size;
    }
  }

  /** `copy` begins with the items of the original. */
  *#fillItems(copy: unknown[]): Generator<number, void> {
    for (let i = 0; i < copy.length; i++) {
      copy[i] = this.#visit(copy[i]);
      if (this.#isPauseDue()) yield this.#size;
    }
  }

  #isPauseDue(): boolean {
    if (this.#size < this.#nextPause) return false;
    this.#nextPause = this.#size + VALUES_PER_STEP;
    return true;
  }

  #copyField({ copy, kind, original }: Unfinished, key: string): void {
    const fields = copy as Record<string, unknown>;
    if (kind === "Object") fields[key] = this.#visit(fields[key]);
    // An assignment might call a setter of the prototype.
    else Object.defineProperty(copy, key, { ...OWN_FIELD, value: this.#visit(Reflect.get(original, key)) });
  }

  /** `depth` counts the small objects around `value` that are being filled. */
  #visit(value: unknown, depth = 0): unknown {
    this.#size++;
    if (typeof value === "function" || typeof value === "symbol") this.#isStorable = false;
    if (typeof value !== "object" || value === null) return value;
    return this.#copies.get(value) ?? this.#copyObject(value, depth);
  }

  /** Fills the copy of a small object at once, and lists any other as unfinished. */
  #copyObject(value: object, depth: number): object {
    const kind = kindOf(value);
    if (kind === null) this.#isStorable = false;
    if (kind === null && mustBeShared(value)) {
      this.#sharesPrivateData ||= mayChange(value);
      return value;
    }
    const keys = keysOf(value, kind);
    const isChecked = this.#checksProperties && kind !== null;
    if (isChecked && findUnkeptProperty(value, kind, keys, this.#isState) !== null) this.#isStorable = false;
    const copy = this.#begin(value, kind, keys);
    this.#copies.add(value, copy);
    const isSmall = (kind === "Object" || keys === null) && (keys ?? copy as unknown[]).length <= MAX_SMALL_MEMBERS;
    if (isSmall && depth < MAX_SMALL_DEPTH) this.#fillSmall(copy, keys, depth + 1);
    else this.#unfinished.push({ original: value, copy, kind, keys });
    return copy;
  }

  /** Otherwise all rows of a table would wait in the list together, which takes more memory than their copies. */
  #fillSmall(copy: object, keys: readonly string[] | null, depth: number): void {
    const members = copy as Record<string | number, unknown>;
    const count = (keys ?? copy as unknown[]).length;
    for (let i = 0; i < count; i++) {
      const key = keys === null ? i : keys[i];
      const member = members[key];
      const copied = this.#visit(member, depth);
      if (typeof member === "object") members[key] = copied;
    }
  }

  /** Returns a shallow copy of a plain object or a dense array, and any other object without its members. */
  #begin(original: object, kind: Kind | null, keys: readonly string[] | null): object {
    switch (kind) {
      case null:
        return Object.create(Object.getPrototypeOf(original));
      case "Object":
        return { ...original };
      case "Dictionary":
        return Object.create(null);
      case "Array":
        return keys === null
          ? [...original as readonly unknown[]]
          : withHoles([], (original as readonly unknown[]).length);
      case "Map":
        return new Map();
      case "Set":
        return new Set();
      case "Date":
        return new Date((original as Date).getTime());
      case "ArrayBuffer":
        this.#size += (original as ArrayBuffer).byteLength / BYTES_PER_VALUE;
        return new Uint8Array(original as ArrayBuffer).slice().buffer;
      default:
        return this.#copyView(original as ArrayBufferView, kind);
    }
  }

  #copyView(view: ArrayBufferView, kind: Kind): object {
    const { buffer, byteLength, byteOffset } = view;
    // A `Buffer` shares its memory with unrelated ones.
    if (this.#isState && isViewKind(kind)) {
      return viewOf(kind, this.#visit(buffer) as ArrayBuffer, byteOffset, byteLength);
    }
    this.#size += byteLength / BYTES_PER_VALUE;
    return viewOf(kind, new Uint8Array(buffer, byteOffset, byteLength).slice().buffer, 0, byteLength);
  }
}

/** The methods of an opaque instance would not work on a copy of its fields, and programs compare constants by identity. */
function mustBeShared(instance: object): boolean {
  return isLikeCollection(instance) || isOpaque(instance) || isConstant(instance);
}

/** Programs do not update their errors. Freezing an instance does not protect its private fields. */
function mayChange(shared: object): boolean {
  return isOpaque(shared) && !isInstance(shared, Error);
}
