// Compares and formats log entries for the checks. An entry's data may be a `LeftOut`: a placeholder with only the
// length, and perhaps the hash, of a payload that a log or a recording did not keep.
import type { Entry, EntryId } from "../../core/entry.ts";
import { hexadecimal } from "../wire/hash.ts";
import { payloadHash } from "../wire/left_out.ts";
import type { Log } from "../../core/log.ts";
import { hasHash, isSameEntry } from "../wire/same_entry.ts";

export { isSameEntry };

/** Like `isSameEntry`, but compares only index and term if either entry has been compacted. */
export function entriesMatch(a: Entry | EntryId, b: Entry | EntryId): boolean {
  if (a === b) return true;
  if (a.index !== b.index || a.term !== b.term) return false;
  return !("data" in a && "data" in b) || isSameEntry(a, b);
}

/** The entry's objects, and its place in a check's maps. */
const ENTRY_OVERHEAD_BYTES = 400;

/** Roughly the memory that an entry takes, in bytes. */
export function footprintOf({ data }: Entry): number {
  return ENTRY_OVERHEAD_BYTES + data.length;
}

/** Formats an entry as `index/term type [bytes]`. */
export function describeEntry(entry: Entry | EntryId): string {
  return "data" in entry ? `${position(entry)} ${entry.type} [${[...entry.data]}]` : position(entry);
}

/** Longer data is shown by its start and its hash. */
const MAX_QUOTED_BYTES = 1_000;
const SHOWN_CHARS = 80;

/** Like {@linkcode describeEntry}, but shows a command as text or by its hash where that is easier to read. */
export function quoteEntry(entry: Entry | EntryId): string {
  if (!("data" in entry)) return position(entry);
  const { data, type } = entry;
  const text = type === "normal" ? new TextDecoder().decode(data) : "";
  const isText = /\p{L}/u.test(text) && !/[\p{C}\ufffd]/u.test(text);
  const isShort = data.length <= MAX_QUOTED_BYTES;
  if (isText && isShort) return `${position(entry)} ${type} ${JSON.stringify(text)}`;
  if (!hasHash(data) && isShort) return describeEntry(entry);
  const start = isText ? `${JSON.stringify(text.slice(0, SHOWN_CHARS))}… ` : "";
  return `${position(entry)} ${type} ${start}[${data.length} bytes with hash ${hexadecimal(payloadHash(data))}]`;
}

/** Formats a position as `index/term`. */
export function position({ index, term }: EntryId): string {
  return `${index}/${term}`;
}

/** The entry at an index that the log `knows`. At the index of its snapshot, a log has only a position. */
export function entryOrPosition(log: Log, index: number): Entry | EntryId {
  return log.has(index) ? log.at(index) : log.snapshot;
}
