// Compares, clones and formats values of any type, since a state machine's query results can be anything.
import { equalBytes } from "../../../base/bytes.ts";
import { isInstance } from "../../../base/realm.ts";

/** Deep equality for primitives, bytes, arrays, maps, sets, dates and objects. */
export function deepEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (typeTag(a) !== typeTag(b)) return false;
  if (ArrayBuffer.isView(a) && ArrayBuffer.isView(b)) return equalBytes(bytesOf(a), bytesOf(b));
  if (isInstance(a, ArrayBuffer) && isInstance(b, ArrayBuffer)) return equalBytes(new Uint8Array(a), new Uint8Array(b));
  if (isInstance(a, Map) && isInstance(b, Map)) return deepEqual([...a], [...b]);
  if (isInstance(a, Set) && isInstance(b, Set)) return deepEqual([...a], [...b]);
  if (isInstance(a, Date) && isInstance(b, Date)) return a.getTime() === b.getTime();
  return hasSameFields(a, b);
}

/** Clones `value` if possible, because a state machine may later mutate an answer. */
export function tryClone<A>(value: A): A {
  if (typeof value !== "object" || value === null) return value;
  try {
    return structuredClone(value);
  } catch {
    return value; // not cloneable, for example because it contains a function
  }
}

/** Formats a value for a message, truncating long values and showing bytes as text. */
export function show(value: unknown): string {
  const text = JSON.stringify(value, jsonReplacer) ?? String(value);
  return text.length > MAX_SHOWN_CHARS ? `${text.slice(0, MAX_SHOWN_CHARS)}…` : text;
}

const MAX_SHOWN_CHARS = 120;
const decoder = new TextDecoder();

function jsonReplacer(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (isInstance(value, Uint8Array)) return decoder.decode(value);
  if (isInstance(value, Map) || isInstance(value, Set)) return [...value];
  return value;
}

function hasSameFields(a: object, b: object): boolean {
  const ours = Object.entries(a);
  const theirs = new Map<string, unknown>(Object.entries(b));
  return ours.length === theirs.size &&
    ours.every(([key, value]) => theirs.has(key) && deepEqual(value, theirs.get(key)));
}

/** Returns a type tag such as "[object Map]". */
function typeTag(value: object): string {
  return Object.prototype.toString.call(value);
}

function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
