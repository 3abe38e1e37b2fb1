// Copies a reply or an answer, because a later command may update the state in place, and a state for `migrate`.
// `structuredClone` would throw for a function, would silently strip an instance of its class, and could not pause.
import { finish } from "../../base/steps.ts";
import { isViewKind, type Kind, kindOf, viewOf, withHoles } from "./format.ts";
import { isConstant, isLikeCollection, isOpaque } from "./instances.ts";
import { findUnkeptProperty, keysOf, NO_KEYS } from "./members.ts";
import { ObjectMap } from "./object_map.ts";

export interface Copied<A> {
  readonly copy: A;
  /** The number of values in it, as a measure of the work. */
  readonly size: number;
  /** Whether the default codec can keep all of it. If not, the copy may share a value with the original. */
  readonly isStorable: boolean;
}

/** Copying this many bytes costs about as much as one value. */
const BYTES_PER_VALUE = 1_024;
/** A step takes about a millisecond. */
const VALUES_PER_STEP = 4_096;

/** An object with at most this many members, and at most this far below a larger one, is filled at once. */
const MAX_SMALL_MEMBERS = 16;
const MAX_SMALL_DEPTH = 3;

const OWN_FIELD = { configurable: true, enumerable: true, writable: true };

export function copyData<A>(root: A): A {
  return typeof root === "object" ? copyValue(root).copy : root;
}

/** Shares only functions and opaque instances with the original. Never throws. */
export function copyValue<A>(root: A): Copied<A> {
  try {
    return copyRecord(root) ?? finish(new Copier("value").copy(root));
  } catch {
    // A getter or a revoked proxy has thrown, which concerns only the caller who reads it.
    return { copy: root, size: 1, isStorable: false };
  }
}

/**
 * Copies a state as a snapshot and a restore would, but shares its strings. Each step yields the number of values so far.
 * `root` must not change until the end.
 */
export function copyStateInSteps<A>(root: A): Generator<number, Copied<A>> {
  return new Copier("state").copy(root);
}

/** Like `copyStateInSteps`, but faster, because it does not find out whether a snapshot can hold the state. */
export function* copyAnyStateInSteps<A>(root: A): Generator<number, A> {
  return (yield* new Copier("unchecked state").copy(root)).copy;
}

/** Most replies are a plain object of primitives, for which the bookkeeping of a `Copier` is most of the work. */
function copyRecord<A>(root: A): Copied<A> | null {
  if (typeof root !== "object" || root === null || Object.getPrototypeOf(root) !== Object.prototype) return null;
  const copy = { ...root };
  let size = 1;
  for (const key in copy) {
    const field = copy[key];
    if (typeof field === "symbol" || Object(field) === field) return null;
    size++;
  }
  return Object.getOwnPropertySymbols(copy).length > 0 ? null : { copy, size, isStorable: true };
}

/** A copy that still lacks its members, or has those of the original. */
interface Unfinished {
  readonly original: object;
  readonly copy: object;
  /** Null for an instance. */
  readonly kind: Kind | null;
  /** The result of `keysOf`, which is null for an array without holes and named fields. */
  readonly keys: readonly string[] | null;
}

class Copier {
  /** In a state, views that overlap must still overlap in the copy. */
  readonly #isState: boolean;
  readonly #checksProperties: boolean;
  readonly #copies = new ObjectMap<object>();
  /** With this list, long chains and cycles need no recursion. */
  readonly #unfinished: Unfinished[] = [];
  #size = 0;
  #nextPause = VALUES_PER_STEP;
  #isStorable = true;

  constructor(subject: "value" | "state" | "unchecked state") {
    this.#isState = subject !== "value";
    this.#checksProperties = subject !== "unchecked state";
  }

  *copy<A>(root: A): Generator<number, Copied<A>> {
    const result = this.#visit(root) as A;
    for (let next = this.#unfinished.pop(); next !== undefined; next = this.#unfinished.pop()) {
      const { copy, keys, kind, original } = next;
      if (kind === "Map") {
        for (const [key, value] of original as Map<unknown, unknown>) {
          (copy as Map<unknown, unknown>).set(this.#visit(key), this.#visit(value));
          if (this.#isPauseDue()) yield this.#size;
        }
      } else if (kind === "Set") {
        for (const item of original as Set<unknown>) {
          (copy as Set<unknown>).add(this.#visit(item));
          if (this.#isPauseDue()) yield this.#size;
        }
      } else if (keys === null) {
        const items = copy as unknown[];
        for (let i = 0; i < items.length; i++) {
          items[i] = this.#visit(items[i]);
          if (this.#isPauseDue()) yield this.#size;
        }
      }
      for (const key of keys ?? NO_KEYS) {
        this.#copyField(next, key);
        if (this.#isPauseDue()) yield this.#size;
      }
    }
    return { copy: result, size: this.#size, isStorable: this.#isStorable };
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
    const known = this.#copies.get(value);
    if (known !== undefined) return known;
    const kind = kindOf(value);
    if (kind === null) this.#isStorable = false;
    // The methods of such an instance would not work on a copy of its fields.
    if (kind === null && (isLikeCollection(value) || isOpaque(value))) return value;
    if (kind === null && isConstant(value)) return value;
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
