// The field names that were added after 0.8.0. A log may use any of them for something else, as in an envelope with the
// receiver's `myTerm`. So they only supply a field that a struct lacks, and never compete with the names in `NAMES`.
import type { Fields } from "./fields.ts";
import { LATER_NAMES, lookUp, NAMES, pick } from "./rpc_fields.ts";

/** Renames a term that has a later name to `term`. It drops such a term beside one with a usual name. */
export function withLaterTerm(fields: Fields): Fields {
  const term = pick(fields, LATER_NAMES.term);
  if (term === undefined) return fields;
  const others = [...fields].filter(([name]) => !LATER_NAMES.term.has(name));
  return new Map(pick(fields, NAMES.term) === undefined ? [["term", [...term]], ...others] : others);
}

/** Reads `snapshot: {index, term}` as the last included entry. */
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

/** The boolean under a later name of a verdict, or null. */
export function laterVerdictOf(fields: Fields): boolean | null {
  const consent = lookUp([fields], LATER_NAMES.consent) ?? "";
  return /^(?:true|false)$/i.test(consent) ? /^t/i.test(consent) : null;
}
