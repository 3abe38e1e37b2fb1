// Plain JSON: the values that it holds exactly, and those whose data it holds.
import type { Bytes } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import { kindOf, MAX_LINE_DEPTH } from "./format.ts";
import { isOpaque } from "./instances.ts";
import { findUnkeptProperty, isIndex, keysOf } from "./members.ts";
import { ObjectMap } from "./object_map.ts";
import { describeKind, stepToKey } from "./unkept.ts";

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
  const listed: object[] = [];
  let others: ObjectMap<true> | undefined;
  const isExact = (value: unknown, depth: number): boolean => {
    if (typeof value !== "object" || value === null) return isExactPrimitive(value);
    if (depth >= MAX_LINE_DEPTH || listed.includes(value) || others?.get(value)) return false;
    if (listed.length < MAX_LISTED_OBJECTS) listed.push(value);
    else (others ??= new ObjectMap()).add(value, true);
    const kind = kindOf(value);
    if ((kind !== "Object" && kind !== "Array") || hasToJson(value)) return false;
    const keys = keysOf(value, kind);
    if ((kind === "Array" && keys !== null) || findUnkeptProperty(value, kind, keys, isState) !== null) return false;
    if (keys === null) {
      for (const item of value as readonly unknown[]) if (!isExact(item, depth + 1)) return false;
    } else {
      for (const key of keys) if (!isExact((value as Record<string, unknown>)[key], depth + 1)) return false;
    }
    return true;
  };
  return isExact(root, 0);
}

function isExactPrimitive(value: unknown): boolean {
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0);
  return typeof value === "string" || typeof value === "boolean" || value === null;
}

/** `JSON.stringify` would call this method, even if it is not enumerable. */
export function hasToJson(object: object): object is { toJSON(): unknown } {
  return typeof (object as { readonly toJSON?: unknown }).toJSON === "function";
}

/** Which objects JSON may convert. */
export type Conversion =
  /** None but plain objects and arrays. */
  | "none"
  /** Also a `Date` or any other object with `toJSON`, and an instance whose fields show all its data. */
  | "declared";

/**
 * Describes the first data that JSON would lose, as in `value.stock is an instance of Map`, or returns null. An `undefined`
 * field, the sign of zero, a null prototype and the sharing of objects do not count as data.
 */
export function findJsonLoss(root: unknown, conversion: Conversion): string | null {
  try {
    const loss = lossIn(root, conversion);
    return loss === null ? null : `value${loss}`;
  } catch (error) {
    if (!isInstance(error, RangeError)) throw error;
    return "the value has a cycle, or is nested too deeply";
  }
}

/** The result begins with the path, which is built only on the way back. */
function lossIn(value: unknown, conversion: Conversion): string | null {
  if (value === null || typeof value === "string" || typeof value === "boolean") return null;
  if (typeof value === "number") return Number.isFinite(value) ? null : ` is ${value}`;
  if (typeof value !== "object") return ` is ${describeKind(value)}`;
  if (hasToJson(value)) {
    const converted = conversion === "none" ? null : value.toJSON();
    // An invalid date becomes null.
    if (converted === null) return ` is ${describeKind(value)}`;
    if (converted !== value) return lossIn(converted, conversion);
  }
  const kind = kindOf(value) ?? (conversion === "declared" && !isOpaque(value) ? "Object" : null);
  if (kind !== "Object" && kind !== "Dictionary" && kind !== "Array") return ` is ${describeKind(value)}`;
  const keys = keysOf(value, kind);
  const step = (key: string | symbol): string => stepToKey({ name: "value" }, value, key);
  const property = findUnkeptProperty(value, kind, keys, false);
  if (property !== null) return `${step(property.key)} is ${property.what}`;
  if (kind === "Array" && keys !== null) {
    const named = keys.find((key) => !isIndex(key));
    return named === undefined ? " is an array with holes" : `${step(named)} is a named field of an array`;
  }
  const count = (keys ?? value as readonly unknown[]).length;
  for (let i = 0; i < count; i++) {
    const key = keys === null ? i : keys[i];
    const member = (value as Record<string, unknown>)[key];
    const loss = member === undefined && keys !== null ? null : lossIn(member, conversion);
    if (loss !== null) return `${step(String(key))}${loss}`;
  }
  return null;
}
