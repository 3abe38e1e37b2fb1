// Plain JSON: the values that it holds exactly, and how releases before 0.16.0 write all values.
import { formatValue } from "../../../core/arguments/format_value.ts";
import type { Bytes } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import { kindOf, MAX_LINE_DEPTH } from "./format.ts";
import { ObjectMap } from "./object_map.ts";
import { describeKind } from "./unkept.ts";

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
export function isExactJson(root: unknown): boolean {
  if (typeof root !== "object" || root === null) return isExactPrimitive(root);
  const listed: object[] = [];
  let others: ObjectMap<true> | undefined;
  const isExact = (value: unknown, depth: number): boolean => {
    if (typeof value !== "object" || value === null) return isExactPrimitive(value);
    if (depth >= MAX_LINE_DEPTH || listed.includes(value) || others?.get(value)) return false;
    if (listed.length < MAX_LISTED_OBJECTS) listed.push(value);
    else (others ??= new ObjectMap()).add(value, true);
    const kind = kindOf(value);
    if (kind === "Array") {
      const items = value as readonly unknown[];
      for (let i = 0; i < items.length; i++) if (!isExact(items[i], depth + 1)) return false;
      return true;
    }
    if (kind !== "Object") return false;
    for (const key in value) if (!isExact((value as Record<string, unknown>)[key], depth + 1)) return false;
    return true;
  };
  return isExact(root, 0);
}

function isExactPrimitive(value: unknown): boolean {
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0);
  return typeof value === "string" || typeof value === "boolean" || value === null;
}

/** It keeps the problem apart from the advice, which depends on who cannot read the value. */
export class NotPlainJson extends TypeError {
  constructor(readonly problem: string, advice: string) {
    super(`${problem} ${advice}`);
  }
}

/**
 * Writes what a member or a client of 0.15.0 can read, exactly as that release does. It drops `undefined` fields, the sign of
 * zero, null prototypes and the sharing of objects. It throws a `TypeError` for any other value that JSON would change.
 */
export function encodePlainJson(value: unknown, advice: string): Bytes {
  let lost: string | null;
  try {
    lost = findNonJson(value);
  } catch (error) {
    if (!isInstance(error, RangeError)) throw error;
    lost = "a cycle, or a value that is nested this deeply";
  }
  if (lost === null) return toJsonBytes(value);
  throw new NotPlainJson(`JSON cannot hold ${lost}.`, advice);
}

/** Whether `encodePlainJson` accepts a value that has no cycle. */
export function isPlainJson(value: unknown): boolean {
  return findNonJson(value) === null;
}

/** It visits every value of a snapshot while the node is blocked, so it uses plain loops. */
function findNonJson(value: unknown): string | null {
  if (value === null || typeof value === "string" || typeof value === "boolean") return null;
  if (typeof value === "number") return Number.isFinite(value) ? null : String(value);
  if (typeof value !== "object") return describeKind(value);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const lost = findNonJson(value[i]);
      if (lost !== null) return `${lost} in ${i}`;
    }
    return null;
  }
  const kind = kindOf(value);
  if (kind !== "Object" && kind !== "Dictionary") return describeKind(value);
  for (const key of Object.keys(value)) {
    const item = (value as Record<string, unknown>)[key];
    const lost = item === undefined ? null : findNonJson(item); // JSON omits such a field
    if (lost !== null) return `${lost} in ${formatValue(key)}`;
  }
  return null;
}
