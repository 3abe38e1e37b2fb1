// The format in which the default codec stores a state, a command or a reply. docs/maintainers/layouts.md describes it.
//
// A value that JSON holds exactly is plain JSON. Any other is a header and lines of JSON:
//
// ```text
// RFV1
// [TAG,"Object","total",[TAG,"bigint","12"],"accounts",[TAG,"Map","ann",{"limit":5}]]
// [1,"bob",[TAG,"ref",2]]
// ```
//
// The first line is the value. Within it, whatever needs no tag stays plain JSON. Objects are numbered from 0 in the order in
// which they begin. A line that starts with such a number continues that object, so no line is long or deep, and encoding can
// pause after each. A line that is a string holds bytes of the next large buffer.
import type { Bytes } from "../../../core/entry.ts";

export const HEADER = "RFV1\n";

/** Replaces `HEADER` if an array in the value has a named field, which 0.16.0 cannot read. */
export const HEADER_WITH_FIELDS = "RFV2\n";

/** The first item of every tagged array. A user's array that begins with this string is tagged too. */
export const TAG = "\0";

/** Deeper members go to a later line, so that no stack can overflow. */
export const MAX_LINE_DEPTH = 64;

/** The views of an `ArrayBuffer` that every supported runtime has. */
export const VIEWS = {
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
  DataView,
} as const;

export type ViewKind = keyof typeof VIEWS;

/** The kinds of objects that the codec keeps. A `Dictionary` has no prototype, and a `Buffer` is that of Node. */
export type Kind = "Object" | "Dictionary" | "Array" | "Map" | "Set" | "Date" | "ArrayBuffer" | "Buffer" | ViewKind;

const BUILT_INS: ReadonlySet<unknown> = new Set(["Map", "Set", "Date", "ArrayBuffer", ...Object.keys(VIEWS)]);

export function isViewKind(kind: unknown): kind is ViewKind {
  return typeof kind === "string" && Object.hasOwn(VIEWS, kind);
}

/** Null for an instance of any other class, including a subclass. It also recognizes the objects of another realm. */
export function kindOf(object: object): Kind | null {
  const prototype = Object.getPrototypeOf(object);
  if (Array.isArray(object)) {
    return prototype === Array.prototype || prototype?.constructor?.name === "Array" ? "Array" : null;
  }
  if (prototype === Object.prototype) return "Object";
  if (prototype === null) return "Dictionary";
  // The fields that an object inherits would be lost.
  if (Object.getPrototypeOf(prototype) === null) return Object.keys(prototype).length === 0 ? "Object" : null;
  const name = prototype.constructor?.name;
  if (name === "Buffer") return ArrayBuffer.isView(object) ? name : null;
  // The tag excludes a user's class of the same name.
  const isBuiltIn = BUILT_INS.has(name) && Object.prototype.toString.call(object) === `[object ${name}]`;
  return isBuiltIn && hasFixedBuffer(object) ? name : null;
}

/** A restored buffer could not be resized, and no other thread would share it. */
function hasFixedBuffer(object: object): boolean {
  const buffer = ArrayBuffer.isView(object) ? object.buffer : object;
  return !Reflect.get(buffer, "resizable") && !("growable" in buffer);
}

/** `kind` is that of a view, or "Buffer". */
export function viewOf(kind: Kind, buffer: ArrayBuffer, offset: number, bytes: number): object {
  if (kind === "DataView") return new DataView(buffer, offset, bytes);
  if (isViewKind(kind)) return new VIEWS[kind](buffer, offset, bytes / VIEWS[kind].BYTES_PER_ELEMENT);
  // Browsers have no `Buffer`.
  return Reflect.get(globalThis, "Buffer")?.from(buffer, offset, bytes) ?? new Uint8Array(buffer, offset, bytes);
}

/** More holes than this must take no memory. */
const MAX_DENSE_HOLES = 16;

/** Appends `count` holes to `items`, and returns it. */
export function withHoles(items: unknown[], count: number): unknown[] {
  if (count <= MAX_DENSE_HOLES) {
    items.length += count;
    return items;
  }
  // An item with unusual attributes makes the engine store the array as a table.
  const last = items.length + count - 1;
  Object.defineProperty(items, last, { configurable: true });
  delete items[last];
  return items;
}

/** Whether `data` is in the tagged format. No JSON begins like a header. */
export function isTagged(data: Bytes): boolean {
  return data[0] === HEADER.charCodeAt(0);
}

export function beginsWith(data: Bytes, header: string): boolean {
  for (let i = 0; i < header.length; i++) if (data[i] !== header.charCodeAt(i)) return false;
  return true;
}

/** Whether only 0.17.0 and later can read `data`. */
export function hasArrayFields(data: Bytes): boolean {
  return beginsWith(data, HEADER_WITH_FIELDS);
}
