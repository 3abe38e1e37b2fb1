// Decides whether plain JSON holds a value exactly, in which case the default codec needs no tags for it.
import type { Bytes } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import { kindOf, MAX_LINE_DEPTH } from "./format.ts";
import { keysOf } from "./members.ts";
import { findUnkeptProperty } from "./unkept_property.ts";
import { ObjectMap } from "./object_map.ts";

const ENCODER = new TextEncoder();

/** Most commands have fewer objects, and a search among them is faster than creating a `Map`. */
const MAX_LISTED_OBJECTS = 8;

/** Like `JSON.stringify`, for a value that is not deep. Its error says what to do if the text is too long for the runtime. */
export function toJsonBytes(value: unknown, ending = ""): Bytes {
  try {
    return ENCODER.encode(JSON.stringify(value) + ending);
  } catch (cause) {
    if (!isInstance(cause, RangeError)) throw cause;
    throw new RangeError(
      "The value is too large for one string, which has at most 512 MiB in Deno and Node. " +
        "Keep large texts outside the state, and use startNode for a large state.",
      { cause },
    );
  }
}

/** Whether `parseJson` would return exactly this value from its JSON. */
export function isExactJson(root: unknown, isState: boolean): boolean {
  if (typeof root !== "object" || root === null) return isExactPrimitive(root);
  return new JsonCheck(isState).isExactObject(root, 0);
}

class JsonCheck {
  /** Only a state must have no getters. */
  readonly #isState: boolean;
  /** The objects so far: the first few in a list, and the others in a map. */
  readonly #listed: object[] = [];
  #others: ObjectMap<true> | null = null;

  constructor(isState: boolean) {
    this.#isState = isState;
  }

  isExactObject(object: object, depth: number): boolean {
    // JSON would make two objects of one that occurs twice.
    if (depth >= MAX_LINE_DEPTH || !this.#addIfNew(object)) return false;
    const kind = kindOf(object);
    if ((kind !== "Object" && kind !== "Array") || hasToJson(object)) return false;
    const keys = keysOf(object, kind);
    if (findUnkeptProperty(object, kind, keys, this.#isState) !== null) return false;
    if (keys === null) return this.#hasExactItems(object as readonly unknown[], depth + 1);
    // An array has keys only if it has holes or named fields.
    return kind === "Object" && this.#hasExactFields(object as Record<string, unknown>, keys, depth + 1);
  }

  #hasExactItems(items: readonly unknown[], depth: number): boolean {
    for (const item of items) if (!this.#isExact(item, depth)) return false;
    return true;
  }

  #hasExactFields(fields: Readonly<Record<string, unknown>>, keys: readonly string[], depth: number): boolean {
    for (const key of keys) if (!this.#isExact(fields[key], depth)) return false;
    return true;
  }

  #isExact(value: unknown, depth: number): boolean {
    return typeof value === "object" && value !== null ? this.isExactObject(value, depth) : isExactPrimitive(value);
  }

  #addIfNew(object: object): boolean {
    if (this.#listed.includes(object) || this.#others?.get(object)) return false;
    if (this.#listed.length < MAX_LISTED_OBJECTS) this.#listed.push(object);
    else (this.#others ??= new ObjectMap()).add(object, true);
    return true;
  }
}

function isExactPrimitive(value: unknown): boolean {
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0);
  return typeof value === "string" || typeof value === "boolean" || value === null;
}

/** `JSON.stringify` would call this method, even if it is not enumerable. */
export function hasToJson(object: object): object is { toJSON(): unknown } {
  return typeof (object as { readonly toJSON?: unknown }).toJSON === "function";
}
