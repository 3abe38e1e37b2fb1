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
  if (!hasToJson(value)) return lossInObject(value, conversion);
  const converted = conversion === "none" ? null : value.toJSON();
  // An invalid date becomes null.
  if (converted === null) return ` is ${describeKind(value)}`;
  return converted === value ? lossInObject(value, conversion) : lossIn(converted, conversion);
}

function lossInObject(object: object, conversion: Conversion): string | null {
  const kind = kindOf(object) ?? (conversion === "declared" && !isOpaque(object) ? "Object" : null);
  if (kind !== "Object" && kind !== "Dictionary" && kind !== "Array") return ` is ${describeKind(object)}`;
  const keys = keysOf(object, kind);
  const property = findUnkeptProperty(object, kind, keys, false);
  if (property !== null) return `${step(object, property.key)} is ${property.what}`;
  if (keys === null) return lossInItems(object as readonly unknown[], conversion);
  if (kind !== "Array") return lossInFields(object as Record<string, unknown>, keys, conversion);
  const named = keys.find((key) => !isIndex(key));
  return named === undefined ? " is an array with holes" : `${step(object, named)} is a named field of an array`;
}

function lossInItems(items: readonly unknown[], conversion: Conversion): string | null {
  for (let i = 0; i < items.length; i++) {
    const loss = lossIn(items[i], conversion);
    if (loss !== null) return `${step(items, String(i))}${loss}`;
  }
  return null;
}

function lossInFields(
  fields: Readonly<Record<string, unknown>>,
  keys: readonly string[],
  conversion: Conversion,
): string | null {
  for (const key of keys) {
    const field = fields[key];
    const loss = field === undefined ? null : lossIn(field, conversion);
    if (loss !== null) return `${step(fields, key)}${loss}`;
  }
  return null;
}

function step(object: object, key: string | symbol): string {
  return stepToKey({ name: "value" }, object, key);
}
