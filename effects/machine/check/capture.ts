// Copies a machine's state or reply into a form that `difference.ts` can compare later. A copy is needed because a
// machine may update its state in place.
//
// A primitive is captured as itself. Every object, array, `Map` or `Set` becomes a `Composite` with its keys and its
// captured values. Nothing here recurses, so long chains and cycles are safe.
import { isInstance } from "../../base/realm.ts";

/** A primitive value, or a {@linkcode Composite}. */
export type Captured = unknown;

export const NULL_PROTOTYPE = "Object with a null prototype";

const NONE: readonly never[] = [];

/** A captured object. Which object it was is not compared, because immutable states share parts freely. */
export class Composite {
  /** How a program reaches `values`. */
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

export interface Capture {
  readonly root: Captured;
  /** About the number of values in it, as a measure of the work that it costs. */
  readonly size: number;
  /** Whether it has a function or an instance of a user's class, whose private data is not captured. */
  readonly mayHideData: boolean;
  /** The name of a user's class in it. */
  readonly userClass: string | undefined;
  readonly functions: readonly object[];
}

/** Comparing or copying this many bytes costs about as much as one value. */
export const BYTES_PER_VALUE = 32;

/** A longer array is probably sparse, so it is read by its keys. */
const MAX_DENSE_LENGTH = 2 ** 24;

export function capture(value: unknown): Capture {
  if (!isReference(value)) {
    return {
      root: comparable(value),
      size: sizeOf(value),
      mayHideData: false,
      userClass: undefined,
      functions: NONE,
    };
  }
  const composites = new Map<object, Composite>();
  let size = 0;
  let userClass: string | undefined;
  const functions: object[] = [];
  const keyLists = new Map<unknown, readonly unknown[]>();
  const visit = (child: unknown): Captured => {
    size += sizeOf(child);
    if (!isReference(child)) return comparable(child);
    const known = composites.get(child);
    if (known !== undefined) known.isShared = true;
    else composites.set(child, new Composite(kindOf(child), child));
    return known ?? composites.get(child);
  };
  const root = visit(value);
  // The loop also visits the objects that `fill` adds to the map.
  for (const [object, composite] of composites) {
    fill(composite, object, visit);
    composite.keys = sharedKeys(keyLists, composite.keys);
    if (typeof object === "function") functions.push(object);
    else if (isOfUserClass(composite)) userClass ??= composite.kind;
  }
  return { root, size, mayHideData: functions.length > 0 || userClass !== undefined, userClass, functions };
}

/** The records of a table have the same keys, and one list for all of them saves a third of the memory. */
function sharedKeys(byFirstKey: Map<unknown, readonly unknown[]>, keys: readonly unknown[]): readonly unknown[] {
  const known = byFirstKey.get(keys[0]);
  if (known !== undefined && haveSameKeys(known, keys)) return known;
  byFirstKey.set(keys[0], keys);
  return keys;
}

/**
 * Whether `value` is certain to capture as `expected`, with the same order of keys. It keeps no copy of `value`, which
 * makes the usual comparison, that of equal states, several times cheaper.
 */
export function matches(expected: Captured, value: unknown): boolean {
  // A stack of pairs, flattened to avoid an allocation for each: a captured value, and then the live one.
  const pending = [expected, value];
  const partners = new Map<Composite, object>();
  while (pending.length > 0) {
    const live = pending.pop();
    const known = pending.pop();
    if (!(known instanceof Composite)) {
      if (known === live || Object.is(known, live)) continue;
      return false;
    }
    if (!isReference(live)) return false;
    if (known.isShared) {
      const partner = partners.get(known);
      if (partner === live) continue;
      if (partner !== undefined) return false; // following both could take exponential time
      partners.set(known, live);
    }
    const own = new Composite(kindOf(live), live);
    fill(own, live, (child) => child);
    const { values } = own;
    if (!hasSameLayout(own, known)) return false;
    for (let i = 0; i < values.length; i++) if (values[i] !== known.values[i]) pending.push(known.values[i], values[i]);
  }
  return true;
}

/** Objects inside a `Set`, or as the keys of a `Map`, must be paired by content, which is left to `findDifference`. */
function hasSameLayout(a: Composite, b: Composite): boolean {
  if (a.kind !== b.kind || a.text !== b.text || a.values.length !== b.values.length) return false;
  return a.members.length === 0 && b.members.length === 0 && haveSameKeys(a.keys, b.keys);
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
function fill(composite: Composite, object: object, visit: Visit): void {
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
  visit: (child: unknown) => Captured,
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

function kindOf(object: object): string {
  if (isInstance(object, Uint8Array)) return "Uint8Array"; // codecs return a `Buffer` for one, and the other way around
  const prototype = Object.getPrototypeOf(object);
  return prototype === null ? NULL_PROTOTYPE : prototype.constructor?.name ?? "Object";
}

function sizeOf(value: unknown): number {
  if (typeof value === "string") return 1 + value.length / BYTES_PER_VALUE;
  if (!isReference(value)) return 1;
  const isBinary = ArrayBuffer.isView(value) || isInstance(value, ArrayBuffer);
  return 4 + (isBinary ? value.byteLength / BYTES_PER_VALUE : 0);
}

/** Each process has its own symbols, so only their descriptions can agree. */
function comparable(primitive: unknown): unknown {
  return typeof primitive === "symbol" ? Symbol.for(primitive.description ?? "") : primitive;
}

function isReference(value: unknown): value is object {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}
