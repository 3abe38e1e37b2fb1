// The captured form of one object: its class, its keys and its captured values. `capture.ts` captures a whole value.
import { isInstance } from "../../base/realm.ts";

/** A primitive value, or a {@linkcode Composite}. */
export type Captured = unknown;

export const NULL_PROTOTYPE = "Object with a null prototype";

export const NONE: readonly never[] = [];

/** A captured object. Which object it was is not compared, because immutable states share parts freely. */
export class Composite {
  /** How a program reaches `values`: by a field, by an index, with `get` for a `Map`, or with `has` for a `Set`. */
  access: "field" | "index" | "get" | "has" = "field";
  /** The key of each value. It is empty for an array. */
  keys: readonly unknown[] = NONE;
  values: ArrayLike<Captured> = NONE;
  /** The objects in a `Set`, and the `[key, value]` of each key of a `Map` that is an object. */
  members: readonly Captured[] = NONE;
  /** The content of a built-in object without fields, such as a `Date`. */
  text = "";
  /** Whether the value refers to it more than once. Every cycle has such an object. */
  isShared = false;

  /** `kind` is the name of its class. `source` is the object itself, which may have changed since. */
  constructor(readonly kind: string, readonly source: object) {}
}

/** A longer array is probably sparse, so it is read by its keys. */
const MAX_DENSE_LENGTH = 2 ** 24;

/** `NaN` equals itself, and the sign of zero does not count. */
export function isSameValue(a: Captured, b: Captured): boolean {
  return a === b || Object.is(a, b);
}

export function haveSameKeys(one: readonly unknown[], other: readonly unknown[]): boolean {
  return one.length === other.length && one.every((key, i) => key === other[i]);
}

/** The fields of such an object may be caches, or a layout, and its data may be private. */
export function isOfUserClass({ access, kind, source, text }: Composite): boolean {
  const hasOnlyFields = access === "field" && text === "" && typeof source !== "function";
  const isPlain = kind === "Object" || kind === NULL_PROTOTYPE || Array.isArray(source);
  return hasOnlyFields && !isPlain && !isInstance(source, Error);
}

type Visit = (child: unknown) => Captured;

/** Copies the content of `object` into `composite`. `visit` captures each child. */
export function fill(composite: Composite, object: object, visit: Visit): void {
  if (composite.kind === "Object") {
    fillFields(composite, object, Object.keys(object), visit);
  } else if (Array.isArray(object) && object.length <= MAX_DENSE_LENGTH) {
    composite.access = "index";
    composite.values = Array.from(object, visit);
  } else if (isInstance(object, Map)) {
    fillMap(composite, [...object], visit);
  } else if (isInstance(object, Set)) {
    fillSet(composite, [...object], visit);
  } else if (ArrayBuffer.isView(object) || isInstance(object, ArrayBuffer)) {
    composite.access = "index";
    composite.values = copyElements(object);
  } else if (isInstance(object, Date)) {
    composite.text = object.toJSON() ?? "Invalid Date";
  } else if (isInstance(object, RegExp)) {
    composite.text = String(object);
  } else if (isInstance(object, Error)) {
    const keys = new Set(["name", "message", ...Object.keys(object)]);
    keys.delete("stack");
    fillFields(composite, object, [...keys], visit);
  } else {
    fillFields(composite, object, Object.keys(object), visit);
    // A `URL` or a value of `Temporal` has no fields, and shows its content only in this way.
    if (composite.keys.length === 0 && Symbol.toStringTag in object && "toJSON" in object) {
      composite.text = JSON.stringify(object);
    }
  }
}

function fillMap(composite: Composite, entries: readonly (readonly [unknown, unknown])[], visit: Visit): void {
  const keyed = entries.filter(([key]) => !isReference(key));
  composite.access = "get";
  composite.keys = keyed.map(([key]) => comparable(key));
  composite.values = keyed.map(([, value]) => visit(value));
  composite.members = entries.filter(([key]) => isReference(key)).map(visit);
}

function fillSet(composite: Composite, elements: readonly unknown[], visit: Visit): void {
  composite.access = "has";
  composite.keys = elements.filter((element) => !isReference(element)).map(visit);
  composite.values = composite.keys.map(() => true);
  composite.members = elements.filter(isReference).map(visit);
}

/** A field whose value is `undefined` counts as missing, because JSON drops it and reading it gives the same. */
function fillFields(
  composite: Composite,
  object: object,
  keys: readonly string[],
  visit: Visit,
): void {
  // Unlike `push`, `map` allocates no spare capacity, which would triple the memory for small objects.
  const values = keys.map((key): unknown => Reflect.get(object, key));
  const isComplete = !values.includes(undefined);
  composite.keys = isComplete ? keys : keys.filter((_, i) => values[i] !== undefined);
  composite.values = (isComplete ? values : values.filter((value) => value !== undefined)).map(visit);
}

function copyElements(binary: ArrayBufferView | ArrayBuffer): ArrayLike<Captured> {
  if (!ArrayBuffer.isView(binary)) return new Uint8Array(binary).slice();
  // The `slice` of a `Buffer` would share its memory.
  if ("length" in binary) return Uint8Array.prototype.slice.call(binary);
  return new Uint8Array(binary.buffer, binary.byteOffset, binary.byteLength).slice();
}

export function classNameOf(object: object): string {
  if (isInstance(object, Uint8Array)) return "Uint8Array"; // codecs return a `Buffer` for one, and the other way around
  const prototype = Object.getPrototypeOf(object);
  return prototype === null ? NULL_PROTOTYPE : prototype.constructor?.name ?? "Object";
}

/** Each process has its own symbols, so only their descriptions can agree. */
export function comparable(primitive: unknown): unknown {
  return typeof primitive === "symbol" ? Symbol.for(primitive.description ?? "") : primitive;
}

export function isReference(value: unknown): value is object {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}
