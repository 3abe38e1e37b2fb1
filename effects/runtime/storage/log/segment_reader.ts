/**
 * Reads a segment's valid records and inspects the bytes that follow them.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import { FORMATS, type Version } from "../../wire/version.ts";
import { WireError } from "../../wire/wire_error.ts";
import { ALIGNMENT, type FoundRecord, recordAt } from "./record.ts";
import type { Replay } from "./replay_records.ts";
import { readSegmentHeader, SEGMENT_HEADER, type SegmentHeader } from "./segment.ts";

/** The valid header and first record of a segment. */
export interface SegmentHead {
  readonly header: SegmentHeader;
  readonly version: Version;
  /** The record that holds the log's metadata. */
  readonly first: FoundRecord;
}

/** The result of parsing the start of a segment file. */
export type SegmentStart =
  | { readonly type: "Begun"; readonly head: SegmentHead }
  /** No valid header and first record, as after a crash before the first sync. */
  | { readonly type: "NotBegun" }
  /** The file is shorter than its preallocated size. */
  | { readonly type: "CutOff" }
  | { readonly type: "UnknownVersion"; readonly message: string };

const UNINITIALIZED_SEGMENT: SegmentStart = { type: "NotBegun" };

/** Why a record with a valid checksum cannot be replayed. */
export interface Contradiction {
  /** Whether the file has a newer format version, in which case the record may be valid. */
  readonly newer: boolean;
  readonly message: string;
}

/** The result of replaying a segment. */
export interface ReadSegment {
  /** The file offset just past the last valid record. */
  readonly end: number;
  /** The checksum of the last record. */
  readonly chain: number;
  /** The highest log position that any record reports as durable. */
  readonly synced: number;
  /** Whether the last record marks a clean shutdown. */
  readonly sealed: boolean;
  /** Set if the record at `end` has a valid checksum but could not be replayed. */
  readonly contradiction: Contradiction | null;
}

export function readSegmentStart(bytes: Bytes, sequence: number): SegmentStart {
  const found = readSegmentHeader(bytes);
  if (found.type === "UnknownVersion") return found;
  if (found.type === "NoHeader") {
    return bytes.length < SEGMENT_HEADER && endOfData(bytes, 0) > 0 ? { type: "CutOff" } : UNINITIALIZED_SEGMENT;
  }
  const { header, version } = found;
  if (header.sequence !== sequence) return UNINITIALIZED_SEGMENT;
  if (bytes.length < header.size) return { type: "CutOff" };
  const first = recordAfter(bytes, SEGMENT_HEADER, header, header.chain);
  return first === null ? UNINITIALIZED_SEGMENT : { type: "Begun", head: { header, version, first } };
}

/** Feeds a segment's records to `replay`, up to the first invalid one. */
export function readSegment(bytes: Bytes, { header, version, first }: SegmentHead, replay: Replay): ReadSegment {
  let end = SEGMENT_HEADER;
  let chain = header.chain;
  let synced = 0;
  let sealed = false;
  for (let record: FoundRecord | null = first; record !== null; record = recordAfter(bytes, end, header, chain)) {
    try {
      replay.take(record);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      const newer = version.minor > FORMATS.segment.newest.minor;
      return { end, chain, synced, sealed, contradiction: { newer, message: error.message } };
    }
    synced = Math.max(synced, record.synced);
    sealed = record.synced === record.position && endOfData(record.parts, 0) === 0;
    chain = record.checksum;
    end = record.next;
  }
  return { end, chain, synced, sealed, contradiction: null };
}

/**
 * Searches for intact records from offset `from`. `start` is the segment's log position; if its header is unreadable,
 * only the lower bound `min` is known. A record whose position does not match is a copy inside user data and is
 * skipped.
 */
export function* intactRecords(
  bytes: Bytes,
  from: number,
  { start, min }: { readonly start: number | null; readonly min: number },
): Generator<FoundRecord, void> {
  const end = endOfData(bytes, from);
  for (let at = from; at < end; at += ALIGNMENT) {
    if (!mayBeRecord(bytes, at)) continue;
    const record = recordAt(bytes, at);
    if (record === null) continue;
    const belongs = start === null ? record.position - at >= min : record.position === start + at;
    if (belongs) yield record;
  }
}

/** Returns the offset just past the last non-zero byte, but at least `from`. */
export function endOfData(bytes: Bytes, from: number): number {
  let end = bytes.length;
  while (end > from && bytes[end - 1] === 0) end--;
  return end;
}

function recordAfter(bytes: Bytes, at: number, header: SegmentHeader, chain: number): FoundRecord | null {
  const record = recordAt(bytes, at);
  return record !== null && record.position === header.start + at && record.previous === chain ? record : null;
}

// A cheap filter: most offsets do not hold a plausible record length.
function mayBeRecord(bytes: Bytes, at: number): boolean {
  const length = (bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24)) >>> 0;
  return length !== 0 && length < bytes.length - at;
}
