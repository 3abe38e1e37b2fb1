// Copies a reply or an answer, because a later command may update the state in place. `structuredClone` would throw for a
// function, and would silently strip an instance of its class.
import { isInstance } from "../../base/realm.ts";
import { isViewKind, type Kind, kindOf } from "./format.ts";

export interface Copied<A> {
  readonly copy: A;
  /** The number of values in it, as a measure of the work. */
  readonly size: number;
  /** False if it shares a value with the original, because the default codec cannot keep that value. */
  readonly isComplete: boolean;
}

/** Copying this many bytes costs about as much as one value. */
const BYTES_PER_VALUE = 1_024;

export function copyData<A>(root: A): A {
  return typeof root === "object" ? copyValue(root).copy : root;
}

/** Copies what the default codec keeps. Functions and instances of other classes are shared. Never throws. */
export function copyValue<A>(root: A): Copied<A> {
  const copies = new Map<object, object>();
  let size = 0;
  let isComplete = true;
  const visit = (value: unknown): unknown => {
    size++;
    if (typeof value === "function" || typeof value === "symbol") isComplete = false;
    if (typeof value !== "object" || value === null) return value;
    const known = copies.get(value);
    if (known !== undefined) return known;
    const kind = kindOf(value);
    if (kind === null) return (isComplete = false, value);
    if (ArrayBuffer.isView(value)) size += value.byteLength / BYTES_PER_VALUE;
    const copy = startCopy(value, kind);
    copies.set(value, copy);
    return copy;
  };
  try {
    const copy = visit(root) as A;
    // The loop also visits the objects that `fill` adds, so long chains and cycles need no recursion.
    for (const [original, started] of copies) fill(started, original, visit);
    return { copy, size, isComplete };
  } catch {
    // A getter or a revoked proxy has thrown, which concerns only the caller who reads it.
    return { copy: root, size, isComplete: false };
  }
}

/** Returns a shallow copy, or an empty `Map` or `Set`. */
function startCopy(value: object, kind: Kind): object {
  if (kind === "Object") return { ...value };
  if (kind === "Array" || kind === "ArrayBuffer") return (value as unknown[] | ArrayBuffer).slice(0);
  if (kind === "Dictionary") return Object.assign(Object.create(null), value);
  if (kind === "Map") return new Map();
  if (kind === "Set") return new Set();
  if (kind === "Date") return new Date(value as Date);
  const { buffer, byteLength, byteOffset } = value as ArrayBufferView;
  if (kind === "DataView") return new DataView(buffer.slice(byteOffset, byteOffset + byteLength));
  // The `slice` of a `Buffer` would share its memory.
  return isViewKind(kind) ? (value as Uint8Array).slice() : Uint8Array.prototype.slice.call(value);
}

function fill(copy: object, original: object, visit: (value: unknown) => unknown): void {
  if (Array.isArray(copy)) copy.forEach((item, i) => copy[i] = visit(item));
  else if (isInstance(copy, Map)) (original as typeof copy).forEach((item, key) => copy.set(visit(key), visit(item)));
  else if (isInstance(copy, Set)) (original as typeof copy).forEach((item) => copy.add(visit(item)));
  else if (!ArrayBuffer.isView(copy)) {
    const fields = copy as Record<string, unknown>;
    for (const key of Object.keys(fields)) fields[key] = visit(fields[key]);
  }
}
