// Log records. A record holds everything written between two fsyncs and is atomic.
//
// ```text
// record  frame (see wire/frame.ts) of: parts · zeros · seal (20); its length is a multiple of 8
// seal    checksum of the record before (4) · position of this record (8) · synced (8)
// ```
//
// A log position is a byte offset across all segments. `synced` is the position known to be durable when the record was
// written, which lets recovery distinguish corruption from a torn write. The checksum chain prevents leftovers of a
// truncated tail from being read as a continuation of the log.
import type { Bytes } from "../../../../core/entry.ts";
import { announcedLength, beginFrame, endFrame, FRAME_HEADER, frameAt } from "../../../wire/frame.ts";
import { Reader } from "../../../wire/reader.ts";
import type { Writer } from "../../../wire/writer.ts";
import { frameChecksum } from "../file_header.ts";

/** Records are aligned to this many bytes, so that recovery can search for them after a corrupt region. */
export const ALIGNMENT = 8;

const SEAL = 20;
/** The size of a record without parts. Losing one loses no data. */
const EMPTY_RECORD = 32;
const SECTOR = 512;

/** A record's trailer. */
export interface Seal {
  /** The checksum of the previous record, or 0 for the first record. */
  readonly previous: number;
  /** The log position of the record's first byte. */
  readonly position: number;
  /** The log position that was known to be durable when the record was written. */
  readonly synced: number;
}

/** A parsed record with a valid checksum. */
export interface FoundRecord extends Seal {
  readonly checksum: number;
  /** The encoded parts, followed by zero padding. */
  readonly parts: Bytes;
  /** The offset of the next record. */
  readonly next: number;
  readonly size: number;
}

/** Resets `writer` and starts a record in it. */
export function beginRecord(writer: Writer): void {
  writer.reset();
  beginFrame(writer);
}

/** Whether nothing was written since `beginRecord`. */
export function isEmpty(writer: Writer): boolean {
  return writer.length === FRAME_HEADER;
}

/** Appends the trailer and returns the record's bytes, which are valid until `writer` is reused. */
export function sealRecord(writer: Writer, { previous, position, synced }: Seal): Bytes {
  while ((writer.length + SEAL) % ALIGNMENT !== 0) writer.u8(0);
  writer.u32(previous);
  writer.f64(position);
  writer.f64(synced);
  endFrame(writer, 0);
  return writer.view();
}

/** Parses the record at offset `at`, or returns null. The caller must check its position and checksum chain. */
export function recordAt(bytes: Bytes, at: number): FoundRecord | null {
  const frame = frameAt(bytes, at, bytes.length);
  if (frame.type !== "Frame" || (frame.next - at) % ALIGNMENT !== 0 || frame.payload.length < SEAL) return null;
  const { payload, next } = frame;
  const end = payload.length - SEAL;
  const seal = new Reader(payload, end);
  const previous = seal.u32();
  const position = seal.f64();
  const synced = seal.f64();
  return {
    previous,
    position,
    synced,
    checksum: frameChecksum(bytes, at),
    parts: payload.subarray(0, end),
    next,
    size: next - at,
  };
}

/**
 * Whether the bytes at `at` are the `expected` record, fully written but failing its checksum. Segments are zero-filled,
 * so a torn write leaves a sector or the end of the record zeroed, and corruption usually does not.
 */
export function isCompleteButCorrupt(bytes: Bytes, at: number, expected: Omit<Seal, "synced">): boolean {
  if (bytes.length - at <= EMPTY_RECORD || recordAt(bytes, at) !== null) return false;
  const length = announcedLength(bytes.subarray(at), bytes.length);
  const announcedEnd = typeof length === "number" ? at + FRAME_HEADER + length : null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let end = at + ALIGNMENT; end <= Math.min(announcedEnd ?? Infinity, bytes.length); end += ALIGNMENT) {
    if (end % SECTOR === 0 && bytes.subarray(Math.max(at, end - SECTOR), end).every((byte) => byte === 0)) return false;
    if (end - at <= EMPTY_RECORD || bytes[end - 1] === 0) continue;
    const hasChain = view.getUint32(end - SEAL, true) === expected.previous;
    const hasPosition = view.getFloat64(end - SEAL + 4, true) === expected.position;
    // The corruption may be in the length or in either field, so two of the three are enough.
    if (Number(hasChain) + Number(hasPosition) + Number(end === announcedEnd) >= 2) return true;
  }
  return false;
}
