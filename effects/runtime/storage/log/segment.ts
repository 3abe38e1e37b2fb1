// The layout of a log segment file, and how its records are read.
//
// ```text
// segment  header (64) · base record · records · zeros
// header   file header with: sequence number (4) · checksum of the last record before (4) · fingerprint of the owner (4) ·
//          position of the first byte (8) · size (8) · zeros
// ```
//
// `size` is the preallocated size, so a shorter file must have been truncated externally.
//
// Segments of up to 16 MiB are zero-filled in advance, and deleted once they are fully compacted.
import type { Bytes } from "../../../../core/entry.ts";
import { Reader } from "../../../wire/reader.ts";
import { FORMATS, type Version } from "../../../wire/version.ts";
import { Writer } from "../../../wire/writer.ts";
import { readFileHeader, writeFileHeader } from "../file_header.ts";
import type { DiskFile } from "../../../base/disk/disk.ts";
import { ALIGNMENT, beginRecord, type FoundRecord, recordAt, sealRecord } from "./record.ts";
import { WireError } from "../../../wire/wire_error.ts";
import type { Replay } from "./replay_records.ts";

/** The size of a segment header in bytes. */
export const SEGMENT_HEADER = 64;

const ZEROS = 15;

export interface SegmentHeader {
  /** The segment's number, starting at 1. */
  readonly sequence: number;
  /** The checksum of the previous segment's last record, or 0 in the first segment. */
  readonly chain: number;
  /** The fingerprint of the directory's identity, or 0 if it had none yet. */
  readonly owner: number;
  /** The log position of the segment's first byte. */
  readonly start: number;
  /** The preallocated size. The file may be longer, but never shorter. */
  readonly size: number;
}

/** The result of parsing a segment header. */
type HeaderAt =
  | { readonly type: "Header"; readonly header: SegmentHeader; readonly version: Version }
  | { readonly type: "UnknownVersion"; readonly message: string }
  | { readonly type: "NoHeader" };

export function segmentName(sequence: number): string {
  return `log-${String(sequence).padStart(10, "0")}.seg`;
}

/** Returns the sequence number in a segment's file name, or 0 for other files. */
export function sequenceOf(name: string): number {
  return /^log-\d{10}\.seg$/.test(name) ? Number(name.slice(4, 14)) : 0;
}

export function segmentHeader({ sequence, chain, owner, start, size }: SegmentHeader): Bytes {
  const writer = new Writer(SEGMENT_HEADER);
  writeFileHeader(writer, "segment", (writer) => {
    for (const field of [sequence, chain, owner]) writer.u32(field);
    for (const field of [start, size]) writer.f64(field);
    for (let i = 0; i < ZEROS; i++) writer.u8(0);
  });
  return writer.view();
}

export function readSegmentHeader(bytes: Bytes): HeaderAt {
  const found = readFileHeader(bytes, "segment");
  if (found.type !== "Header") return found;
  if (found.next !== SEGMENT_HEADER) return { type: "NoHeader" };
  const reader = new Reader(found.fields);
  const sequence = reader.u32();
  const chain = reader.u32();
  const owner = reader.u32();
  const start = reader.f64();
  const size = reader.f64();
  return { type: "Header", header: { sequence, chain, owner, start, size }, version: found.version };
}

// A footer is appended to a segment once the next segment has been synced. Without it, a missing or corrupt last
// segment would look like one that a crash left unsynced.
//
// The footer is an empty record outside the checksum chain. Replay skips it, but recovery reads its `synced` position.

export interface SegmentEnd {
  /** The log position of the segment's first byte. */
  readonly start: number;
  /** The file offset just past the last record. */
  readonly end: number;
  /** The checksum of its last record. */
  readonly chain: number;
}

/** Writes a footer stating that the log is durable up to `synced`, a position in the next segment. */
export function writeSegmentFooter(file: DiskFile, { start, end, chain }: SegmentEnd, synced: number): void {
  const writer = new Writer(64);
  beginRecord(writer);
  file.write(sealRecord(writer, { previous: ~chain >>> 0, position: start + end, synced }), end);
}

export function hasSegmentFooter(bytes: Bytes, { start, end, chain }: SegmentEnd): boolean {
  const record = recordAt(bytes, end);
  return record !== null && record.position === start + end && record.previous === ~chain >>> 0;
}

/** The valid header and first record of a segment. */
export interface SegmentHead {
  readonly header: SegmentHeader;
  readonly version: Version;
  /** The record that holds the log's metadata. */
  readonly first: FoundRecord;
}

/** The result of parsing the start of a segment file. */
type SegmentStart =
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
interface ReadSegment {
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
