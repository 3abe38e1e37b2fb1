/**
 * When two entries are the same, and what is said of one.
 *
 * @module
 */
import type { Entry, EntryId } from "../../../core/entry.ts";
import { equalBytes } from "../../runtime/bytes.ts";

/** Whether both are the same command at the same place. */
export function isSameEntry(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  if (a.index !== b.index || a.term !== b.term || a.type !== b.type) return false;
  return a.data === b.data || equalBytes(a.data, b.data);
}

/** Whether both are the same, as far as they are known: of an entry behind a snapshot only the position is. */
export function agrees(a: Entry | EntryId, b: Entry | EntryId): boolean {
  if (a === b) return true;
  if (a.index !== b.index || a.term !== b.term) return false;
  return !("data" in a && "data" in b) || isSameEntry(a, b);
}

/** The entry in a few words. */
export function describeEntry(entry: Entry | EntryId): string {
  return "data" in entry ? `${position(entry)} ${entry.type} [${[...entry.data]}]` : position(entry);
}

/** A position as index and term. */
export function position({ index, term }: EntryId): string {
  return `${index}/${term}`;
}
