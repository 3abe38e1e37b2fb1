// Compares entries whose data may be a `LeftOut`.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, Entry } from "../../core/entry.ts";
import { equalBytes } from "../base/bytes.ts";
import { sameHash } from "./hash.ts";
import { LeftOut, payloadHash } from "./left_out.ts";

/** Whether two entries have the same index, term, type and data. */
export function isSameEntry(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  if (a.index !== b.index || a.term !== b.term || a.type !== b.type) return false;
  if (a.data === b.data) return true;
  // A placeholder is filled with zeros, so only its hash shows its data.
  if (!hasHash(a.data) && !hasHash(b.data)) return equalBytes(a.data, b.data);
  return a.data.length === b.data.length && sameHash(payloadHash(a.data), payloadHash(b.data));
}

export function hasHash(data: Bytes): boolean {
  return data instanceof LeftOut && O.isSome(data.of);
}
