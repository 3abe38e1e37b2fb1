// Copies a reply or an answer, because a later command may update the state in place. `structuredClone` would throw for a
// function, and would silently strip an instance of its class.
import { isInstance } from "../../base/realm.ts";

/** Copies plain objects, arrays, maps, sets, dates and bytes. Instances of other classes are shared. Never throws. */
export function copyData<A>(root: A): A {
  if (typeof root !== "object" || root === null) return root;
  const copies = new Map<object, object>();
  const visit = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return value;
    const copy = copies.get(value) ?? startCopy(value);
    if (copy !== value) copies.set(value, copy);
    return copy;
  };
  try {
    const result = visit(root) as A;
    // The loop also visits the objects that `fill` adds, so long chains and cycles need no recursion.
    for (const [original, copy] of copies) fill(copy, original, visit);
    return result;
  } catch {
    return root; // a getter or a revoked proxy has thrown, which concerns only the caller who reads it
  }
}

/** Returns a shallow copy, an empty `Map` or `Set`, or `value` itself if it cannot be copied. */
function startCopy(value: object): object {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === null) return Object.assign(Object.create(null), value);
  if (Object.getPrototypeOf(prototype) === null) return { ...value };
  const name = prototype.constructor?.name; // excludes subclasses
  if (name === "Array" && Array.isArray(value)) return value.slice();
  if (name === "Map" && isInstance(value, Map)) return new Map();
  if (name === "Set" && isInstance(value, Set)) return new Set();
  if (name === "Date" && isInstance(value, Date)) return new Date(value);
  if (isInstance(value, ArrayBuffer)) return value.slice(0);
  // The `slice` of a `Buffer` would share its memory.
  return ArrayBuffer.isView(value) && "length" in value ? Uint8Array.prototype.slice.call(value) : value;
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
