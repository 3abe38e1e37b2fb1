// Reads the segment files of a log in order, and replays their records, for as long as each file continues the one before it.
// `recover_log.ts` decides whether the place where that ends is a torn write or corruption.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../../core/entry.ts";
import { contentOf } from "../../../base/disk/content_of.ts";
import type { Folder } from "../folder.ts";
import { damaged } from "../health.ts";
import type { StorageError } from "../storage.ts";
import { fingerprint } from "./record_parts.ts";
import { Replay } from "./replay_records.ts";
import { readSegment, readSegmentStart, type SegmentHead, segmentName } from "./segment.ts";

/** A segment that is part of the recovered log. */
export interface RecoveredSegment {
  readonly sequence: number;
  /** The log position of the segment's first byte. */
  readonly start: number;
  readonly bytes: Bytes;
  /** The file offset just past the last record. */
  readonly end: number;
  /** The checksum of its last record. */
  readonly chain: number;
  /** Whether the last record marks a clean shutdown. */
  readonly sealed: boolean;
  /** The last log index at the end of the segment. It can be deleted once that index is compacted. */
  readonly last: number;
}

/** A file that does not continue the log. */
export interface StraySegment {
  readonly sequence: number;
  readonly bytes: Bytes;
  /** The header and first record, or null if either is invalid. */
  readonly head: SegmentHead | null;
}

export interface ReadLog {
  readonly replay: Replay;
  readonly segments: readonly RecoveredSegment[];
  /** Segment files after the end of the log. */
  readonly beyond: readonly StraySegment[];
  /** The highest log position that any record reports as durable. */
  readonly synced: number;
}

/** Reads the segments with the given consecutive sequence numbers. */
export function readSegments(folder: Folder, sequences: readonly number[]): Either<StorageError, ReadLog> {
  const replay = new Replay();
  let segments: readonly RecoveredSegment[] = [];
  const beyond: StraySegment[] = [];
  let synced = 0;
  for (const sequence of sequences) {
    const bytes = contentOf(folder.open(segmentName(sequence)));
    const found = readSegmentStart(bytes, sequence);
    if (found.type === "UnknownVersion") return E.left(unknownVersion(folder, sequence, found.message));
    if (found.type === "CutOff") return E.left(truncated(folder, sequence, bytes.length));
    const head = found.type === "Begun" ? found.head : null;
    if (head === null || beyond.length > 0 || !continues(head, segments.at(-1))) {
      beyond.push({ sequence, bytes, head });
      continue;
    }
    const { replacedBy } = replay;
    const read = readInto(replay, folder, { sequence, bytes, head });
    if (E.isLeft(read)) return read;
    const installed = replay.replacedBy === replacedBy ? null : replay.replacedBy;
    if (installed !== null) segments = neededUpTo(segments, installed.index);
    segments = [...segments, read.right];
    synced = Math.max(synced, read.right.synced);
  }
  return E.right({ replay, segments, beyond, synced });
}

function continues({ header }: SegmentHead, before: RecoveredSegment | undefined): boolean {
  return before === undefined || (header.start === before.start + before.end && header.chain === before.chain);
}

// An installed snapshot makes all entries in earlier segments obsolete.
function neededUpTo(segments: readonly RecoveredSegment[], index: number): readonly RecoveredSegment[] {
  return segments.map((segment) => ({ ...segment, last: Math.min(segment.last, index) }));
}

function readInto(
  replay: Replay,
  folder: Folder,
  { sequence, bytes, head }: StraySegment & { readonly head: SegmentHead },
): Either<StorageError, RecoveredSegment & { readonly synced: number }> {
  const { start, owner } = head.header;
  const path = folder.show(segmentName(sequence));
  const { contradiction, ...read } = readSegment(bytes, head, replay);
  if (contradiction !== null) {
    if (contradiction.newer) return E.left(unknownVersion(folder, sequence, contradiction.message));
    return E.left(damaged(path, read.end, `a record contradicts those before it: ${contradiction.message}`));
  }
  if (owner !== 0 && owner !== fingerprint(replay.owner)) {
    return E.left(damaged(path, 0, "the file belongs to another node or cluster"));
  }
  return E.right({ sequence, start, bytes, last: replay.log.last.index, ...read });
}

function truncated(folder: Folder, sequence: number, size: number): StorageError {
  return damaged(folder.show(segmentName(sequence)), size, "the file is truncated");
}

function unknownVersion(folder: Folder, sequence: number, message: string): StorageError {
  const path = folder.show(segmentName(sequence));
  return { type: "UnknownVersion", path, message: `Cannot open ${path}: ${message}` };
}
