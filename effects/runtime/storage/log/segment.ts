/**
 * The layout of a log segment file.
 *
 * ```text
 * segment  header (64) · base record · records · zeros
 * header   file header with: sequence number (4) · checksum of the last record before (4) · fingerprint of the owner (4) ·
 *          position of the first byte (8) · size (8) · zeros
 * ```
 *
 * `size` is the preallocated size, so a shorter file must have been truncated externally.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import { Reader } from "../../wire/reader.ts";
import type { Version } from "../../wire/version.ts";
import { Writer } from "../../wire/writer.ts";
import { readFileHeader, writeFileHeader } from "../file_header.ts";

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
export type HeaderAt =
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
  const [sequence, chain, owner] = [reader.u32(), reader.u32(), reader.u32()];
  const [start, size] = [reader.f64(), reader.f64()];
  return { type: "Header", header: { sequence, chain, owner, start, size }, version: found.version };
}
