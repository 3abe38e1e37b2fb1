// Compares snapshots whose codec may write the items of a collection in any order.
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { equalBytes } from "../../base/bytes.ts";
import { parseJson } from "../../base/parse_json.ts";

/** The value of a snapshot in JSON, so that a difference has a path. Any other snapshot stays bytes. */
export function readable(data: Bytes): unknown {
  return E.getOrElse((): unknown => data)(E.tryCatch(() => parseJson(new TextDecoder().decode(data)), String));
}

/** Whether two snapshots differ only in order. In JSON, each value must also keep its field. */
export function isReordered(one: Bytes, other: Bytes): boolean {
  if (!equalBytes(one.toSorted(), other.toSorted())) return false;
  return readable(one) === one || sorted(readable(one)) === sorted(readable(other));
}

/** Also sorts the characters of a string, which may be a joined list. */
function sorted(json: unknown): string {
  if (typeof json === "string") return JSON.stringify([...json].sort().join(""));
  if (typeof json !== "object" || json === null) return String(json);
  if (Array.isArray(json)) return `[${json.map(sorted).sort()}]`;
  return `{${Object.entries(json).map(([key, value]) => `${JSON.stringify(key)}:${sorted(value)}`).sort()}}`;
}
