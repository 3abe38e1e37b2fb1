/**
 * Log records. A record holds everything written between two fsyncs and is atomic.
 *
 * ```text
 * record  frame (see wire/frame.ts) of: parts · zeros · seal (20); its length is a multiple of 8
 * seal    checksum of the record before (4) · position of this record (8) · synced (8)
 * ```
 *
 * A log position is a byte offset across all segments. `synced` is the position known to be durable when the record was
 * written, which lets recovery distinguish corruption from a torn write. The checksum chain prevents leftovers of a
 * truncated tail from being read as a continuation of the log.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import { beginFrame, endFrame, FRAME_HEADER, frameAt } from "../../wire/frame.ts";
import { Reader } from "../../wire/reader.ts";
import type { Writer } from "../../wire/writer.ts";
import { frameChecksum } from "../frame_checksum.ts";

/** Records are aligned to this many bytes, so that recovery can search for them after a corrupt region. */
export const ALIGNMENT = 8;

const SEAL = 20;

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
  const [previous, position, synced] = [seal.u32(), seal.f64(), seal.f64()];
  return { previous, position, synced, checksum: frameChecksum(bytes, at), parts: payload.subarray(0, end), next };
}
