// Comparing and formatting log entries.
import type { Entry, EntryId } from "../../../../core/entry.ts";
import { equalBytes } from "../../../runtime/bytes.ts";

/** Whether two entries have the same index, term, type and data. */
export function isSameEntry(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  if (a.index !== b.index || a.term !== b.term || a.type !== b.type) return false;
  return a.data === b.data || equalBytes(a.data, b.data);
}

/** Like `isSameEntry`, but compares only index and term if either entry has been compacted. */
export function entriesMatch(a: Entry | EntryId, b: Entry | EntryId): boolean {
  if (a === b) return true;
  if (a.index !== b.index || a.term !== b.term) return false;
  return !("data" in a && "data" in b) || isSameEntry(a, b);
}

/** Formats an entry as `index/term type [bytes]`. */
export function describeEntry(entry: Entry | EntryId): string {
  return "data" in entry ? `${position(entry)} ${entry.type} [${[...entry.data]}]` : position(entry);
}

/** Formats a position as `index/term`. */
export function position({ index, term }: EntryId): string {
  return `${index}/${term}`;
}
