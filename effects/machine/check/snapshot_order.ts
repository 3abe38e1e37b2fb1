// Decides whether two snapshots differ only in the order of their items. A `stateCodec` may write a map or a set in any
// order, so that equal states get different bytes. `checkMachine` reports that as a warning instead of a fault.
import type { Bytes } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import { parseJson } from "../../base/parse_json.ts";

/** The value of a snapshot in JSON, so that a difference has a path. Any other snapshot stays bytes. */
export function readable(data: Bytes): unknown {
  try {
    return parseJson(new TextDecoder().decode(data));
  } catch {
    return data;
  }
}

/** Whether two snapshots have the same bytes in another order. In JSON, each value must also keep its field. */
export function isReordered(one: Bytes, other: Bytes): boolean {
  if (!equalBytes(one.toSorted(), other.toSorted())) return false;
  const value = readable(one);
  const isJson = value !== one;
  return !isJson || canonicalText(value) === canonicalText(readable(other));
}

/**
 * A text that ignores the order of elements and of fields. It also sorts the characters of a string, which may be a
 * joined list.
 */
function canonicalText(json: unknown): string {
  if (typeof json === "string") return JSON.stringify([...json].sort().join(""));
  if (typeof json !== "object" || json === null) return String(json);
  if (Array.isArray(json)) return `[${json.map(canonicalText).sort()}]`;
  return `{${Object.entries(json).map(([key, value]) => `${JSON.stringify(key)}:${canonicalText(value)}`).sort()}}`;
}
