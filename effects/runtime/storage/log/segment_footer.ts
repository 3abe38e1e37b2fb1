/**
 * A footer is appended to a segment once the next segment has been synced. Without it, a missing or corrupt last
 * segment would look like one that a crash left unsynced.
 *
 * The footer is an empty record outside the checksum chain. Replay skips it, but recovery reads its `synced` position.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import type { DiskFile } from "../../disk/disk.ts";
import { Writer } from "../../wire/writer.ts";
import { beginRecord, recordAt, sealRecord } from "./record.ts";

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
