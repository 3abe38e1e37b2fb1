// Compares and formats log entries for the checks. An entry's data may be a `LeftOut`: a placeholder with only the
// length, and perhaps the hash, of a payload that a log or a recording did not keep.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, Entry, EntryId } from "../../core/entry.ts";
import { equalBytes } from "../base/bytes.ts";
import { hexadecimal, sameHash } from "../wire/hash.ts";
import { LeftOut, payloadHash } from "../wire/left_out.ts";
import type { Log } from "../../core/log.ts";

/** Whether two entries have the same index, term, type and data. */
export function isSameEntry(a: Entry, b: Entry): boolean {
  if (a === b) return true;
  if (a.index !== b.index || a.term !== b.term || a.type !== b.type) return false;
  if (a.data === b.data) return true;
  // A placeholder is filled with zeros, so only its hash shows its data.
  if (!hasHash(a.data) && !hasHash(b.data)) return equalBytes(a.data, b.data);
  return a.data.length === b.data.length && sameHash(payloadHash(a.data), payloadHash(b.data));
}

function hasHash(data: Bytes): boolean {
  return data instanceof LeftOut && O.isSome(data.of);
}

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
