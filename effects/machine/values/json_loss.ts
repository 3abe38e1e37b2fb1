// Finds data that `JSON.stringify` would drop or change, so that a codec for plain JSON can refuse the value.
import { isInstance } from "../../base/realm.ts";
import { kindOf } from "./format.ts";
import { isOpaque } from "./instances.ts";
import { isIndex, keysOf } from "./members.ts";
import { findUnkeptProperty } from "./unkept_property.ts";
import { describeKind, stepToKey } from "./value_paths.ts";
import { hasToJson } from "./plain_json.ts";

/** Which objects JSON may convert. */
export type Conversion =
  /** None but plain objects and arrays. */
  | "none"
  /** Also a `Date` or any other object with `toJSON`, and an instance whose fields show all its data. */
  | "declared";

/**
 * Describes the first data that JSON would lose, as in `value.stock is an instance of Map`, or returns null. An `undefined`
 * field, the sign of zero, a null prototype and the sharing of objects do not count as data. Calls `onConverted` for each
 * object that its `toJSON` replaces.
 */
export function findJsonLoss(root: unknown, conversion: Conversion, onConverted?: () => void): string | null {
  try {
    const loss = lossIn(root, { conversion, onConverted });
    return loss === null ? null : `value${loss}`;
  } catch (error) {
    if (!isInstance(error, RangeError)) throw error;
    return "the value has a cycle, or is nested too deeply";
  }
}

/**
 * Describes the first object with `toJSON`, such as a `Date`, that is no longer such an object in the `decoded` copy of
 * `root`. An instance of a class may come back as a plain object, as it does without `toJSON`. A field that comes back
 * as undefined or null has been left out on purpose.
 */
export function findUnrestored(root: unknown, decoded: unknown): string | null {
  const loss = unrestoredIn(root, decoded, new Set());
  return loss === null ? null : `value${loss}`;
}

function unrestoredIn(value: unknown, decoded: unknown, ancestors: Set<object>): string | null {
  if (typeof value !== "object" || value === null || ancestors.has(value)) return null;
  if (decoded === undefined || decoded === null) return null;
  const isObject = typeof decoded === "object";
  if (hasToJson(value)) {
    const isRestored = isObject && (!ArrayBuffer.isView(value) || ArrayBuffer.isView(decoded));
    return isRestored || kindOf(value) === "Object" ? null : ` is ${describeKind(value)}`;
  }
  if (!isObject) return null;
  ancestors.add(value);
  for (const [key, field] of Object.entries(value)) {
    const loss = unrestoredIn(field, Reflect.get(decoded, key), ancestors);
    if (loss !== null) return `${step(value, key)}${loss}`;
  }
  if (isInstance(value, Map) && isInstance(decoded, Map)) {
    for (const [key, item] of value) {
      const loss = unrestoredIn(item, decoded.get(key), ancestors);
      if (loss !== null) return `.get(…)${loss}`;
    }
  }
  ancestors.delete(value);
  return null;
}

interface Search {
  readonly conversion: Conversion;
  readonly onConverted: (() => void) | undefined;
}

/** The result begins with the path, which is built only on the way back. */
function lossIn(value: unknown, search: Search): string | null {
  if (value === null || typeof value === "string" || typeof value === "boolean") return null;
  if (typeof value === "number") return Number.isFinite(value) ? null : ` is ${value}`;
  if (typeof value !== "object") return ` is ${describeKind(value)}`;
  if (!hasToJson(value)) return lossInObject(value, search);
  const converted = search.conversion === "none" ? null : value.toJSON();
  // An invalid date becomes null.
  if (converted === null) return ` is ${describeKind(value)}`;
  if (converted === value) return lossInObject(value, search);
  search.onConverted?.();
  return lossIn(converted, search);
}

function lossInObject(object: object, search: Search): string | null {
  const kind = kindOf(object) ?? (search.conversion === "declared" && !isOpaque(object) ? "Object" : null);
  if (kind !== "Object" && kind !== "Dictionary" && kind !== "Array") return ` is ${describeKind(object)}`;
  const keys = keysOf(object, kind);
  const property = findUnkeptProperty(object, kind, keys, false);
  if (property !== null) return `${step(object, property.key)} is ${property.what}`;
  if (keys === null) return lossInItems(object as readonly unknown[], search);
  if (kind !== "Array") return lossInFields(object as Record<string, unknown>, keys, search);
  const named = keys.find((key) => !isIndex(key));
  return named === undefined ? " is an array with holes" : `${step(object, named)} is a named field of an array`;
}

function lossInItems(items: readonly unknown[], search: Search): string | null {
  for (let i = 0; i < items.length; i++) {
    const loss = lossIn(items[i], search);
    if (loss !== null) return `${step(items, String(i))}${loss}`;
  }
  return null;
}

function lossInFields(
  fields: Readonly<Record<string, unknown>>,
  keys: readonly string[],
  search: Search,
): string | null {
  for (const key of keys) {
    const field = fields[key];
    const loss = field === undefined ? null : lossIn(field, search);
    if (loss !== null) return `${step(fields, key)}${loss}`;
  }
  return null;
}

function step(object: object, key: string | symbol): string {
  return stepToKey({ name: "value" }, object, key);
}
