// Reads the fields of a logged RPC that have one of the ambiguous `LATER_NAMES`, such as `myTerm` or `isOk`.
//
// A log may use such a name for something else, as in an envelope with the receiver's `myTerm`. So these names are a
// fallback: they only supply a field that a struct lacks, and never compete with the usual `NAMES`. The `with…`
// functions return a copy of the fields under the usual names.
import type { Fields } from "./fields.ts";
import { LATER_NAMES, lookUp, NAMES, pick } from "./rpc_fields.ts";

/** Renames a field such as `myTerm` to `term`. If the struct already has a term, that field is dropped instead. */
export function withLaterTerm(fields: Fields): Fields {
  const term = pick(fields, LATER_NAMES.term);
  if (term === undefined) return fields;
  const others = [...fields].filter(([name]) => !LATER_NAMES.term.has(name));
  if (pick(fields, NAMES.term) !== undefined) return new Map(others);
  return new Map([["term", [...term]], ...others]);
}

/** Reads `snapshot: {index, term}` or `snapshot: {metadata: {index, term}}` as `snapshotIndex` and `snapshotTerm`. */
export function withFlatSnapshot(fields: Fields): Fields {
  const snapshot = pick(fields, LATER_NAMES.snapshot)?.[0];
  if (!(snapshot instanceof Map)) return fields;
  const metadata = pick(snapshot, LATER_NAMES.metadata)?.[0];
  const last = metadata instanceof Map ? metadata : snapshot;
  const index = pick(last, NAMES.snapshotIndex) ?? pick(last, NAMES.lastIndex) ?? pick(last, NAMES.entryIndex);
  const term = pick(last, NAMES.snapshotTerm) ?? pick(last, NAMES.lastTerm) ?? last.get("term");
  if (index === undefined || term === undefined) return fields;
  return new Map([["snapshotindex", [...index]], ["snapshotterm", [...term]], ...fields]);
}

/** Whether a response accepts its request, according to a field such as `isOk`. Null if it has no such boolean. */
export function laterVerdictOf(fields: Fields): boolean | null {
  const text = lookUp([fields], LATER_NAMES.consent)?.toLowerCase();
  if (text === "true") return true;
  return text === "false" ? false : null;
}
