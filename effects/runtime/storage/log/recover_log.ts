// Recovers the log and distinguishes a torn write from corruption.
//
// The log ends at the first invalid record. Unsynced data after that point may survive a crash in any state and is
// discarded. If the invalid record is known to have been synced, it is corrupt: recovery fails and changes nothing.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import { contentOf } from "../../../base/disk/content_of.ts";
import type { Folder } from "../folder.ts";
import { damaged } from "../health.ts";
import type { StorageError } from "../storage.ts";
import { isCompleteButCorrupt } from "./record.ts";
import { fingerprint } from "./record_parts.ts";
import { findSegments, segmentKind, type SegmentList } from "./list_segments.ts";
import { Replay } from "./replay_records.ts";
import {
  endOfData,
  hasSegmentFooter,
  intactRecords,
  readSegment,
  readSegmentStart,
  type SegmentHead,
  segmentName,
} from "./segment.ts";
import { readSyncMark } from "./sync_mark.ts";

const CORRUPT = "synced data is corrupt";

export interface RecoveredLog {
  readonly replay: Replay;
  readonly log: Log;
  /** Never empty. */
  readonly segments: readonly RecoveredSegment[];
  /** The last segment, to which new records are appended. */
  readonly current: RecoveredSegment;
  /** The log position known to be durable. */
  readonly synced: number;
  /** The names of fully compacted segments, to be deleted. */
  readonly obsolete: readonly string[];
  /** The names of unsynced segments after the end of the log, newest first so that deleting them leaves no gap. */
  readonly beyond: readonly string[];
  /** Warnings for the operator. */
  readonly notices: readonly string[];
}

/** Reads the log in `folder`. Returns none if no log was ever durably created. */
export function recoverLog(folder: Folder): Either<StorageError, Option<RecoveredLog>> {
  const { sequences, earlier, strays } = listSegments(folder);
  const read = readSegments(folder, sequences);
  if (E.isLeft(read)) return read;
  const { replay, segments, beyond, synced } = read.right;

  const damage = findCorruption(folder, read.right);
  if (damage !== null) return E.left(damage);
  const current = segments.at(-1);
  if (current === undefined) return sequences[0] > 1 ? E.left(noFirstSegment(folder, beyond[0])) : E.right(O.none);
  const log = replay.finish();
  if (O.isNone(log)) return E.left(missingSegment(folder, sequences[0] - 1));

  const owner = fingerprint(replay.owner);
  const isDisposable = (name: string): boolean => ["own", "blank"].includes(segmentKind(folder, name, owner));
  const obsolete = earlier.filter(isDisposable);
  const unsynced = beyond.filter(({ sequence }) => isDisposable(segmentName(sequence)));

  return E.right(O.some({
    replay,
    log: log.value,
    segments,
    current,
    synced,
    obsolete,
    beyond: unsynced.map(({ sequence }) => segmentName(sequence)).reverse(),
    notices: [
      ...obsolete.map((name) => `Removed the obsolete segment ${folder.show(name)}.`),
      ...tornWriteNotices(folder, current),
      ...unsynced.flatMap((segment) => unsyncedSegmentNotices(folder, segment)),
      ...strays.map((name) => `Ignored ${folder.show(name)}: it is not a segment of this log.`),
    ],
  }));
}

/** Finds the segments of the log whose owner the sync mark names. */
export function listSegments(folder: Folder): SegmentList {
  return findSegments(folder, fingerprint(readSyncMark(folder)?.metadata.owner ?? O.none));
}

/** Whether a segment's valid records are followed by one that cannot be explained as a torn write. */
function endsInCorruptRecord({ bytes, start, end, chain }: RecoveredSegment): boolean {
  return isCompleteButCorrupt(bytes, end, { previous: chain, position: start + end });
}

/** Returns an error if there is evidence that the log was durable beyond its last valid record. */
function findCorruption(folder: Folder, { segments, beyond }: ReadLog): StorageError | null {
  const current = segments.at(-1);
  const position = current === undefined ? 0 : current.start + current.end;
  const inLaterFiles = beyond.flatMap(({ bytes, head }) => [
    ...intactRecords(bytes, 0, { start: head?.header.start ?? null, min: position }),
  ]);
  const inCurrentFile = current === undefined
    ? []
    : intactRecords(current.bytes, current.end, { start: current.start, min: 0 });
  const later = [...inLaterFiles, ...inCurrentFile];
  const wasSynced = (readSyncMark(folder)?.position ?? 0) > position || later.some(({ synced }) => synced > position);
  if (!wasSynced && (current === undefined || !endsInCorruptRecord(current))) return null;

  if (current === undefined) {
    if (beyond[0]?.sequence > 1 && later.length === 0) return noFirstSegment(folder, beyond[0]);
    return damaged(folder.show(segmentName(beyond[0]?.sequence ?? 1)), 0, `the file is missing, or ${CORRUPT}`);
  }
  return hasSegmentFooter(current.bytes, current)
    ? damaged(folder.show(segmentName(current.sequence + 1)), 0, `the file is missing, or ${CORRUPT}`)
    : damaged(folder.show(segmentName(current.sequence)), current.end, CORRUPT);
}

function tornWriteNotices(folder: Folder, current: RecoveredSegment): readonly string[] {
  const torn = tornBytes(current);
  if (torn === 0) return [];
  const path = folder.show(segmentName(current.sequence));
  return [`Truncated a torn write: ${torn} bytes of ${path} from byte ${current.end} were never synced.`];
}

function tornBytes({ bytes, end }: RecoveredSegment): number {
  return endOfData(bytes, end) - end;
}

function unsyncedSegmentNotices(folder: Folder, { sequence, bytes }: StraySegment): readonly string[] {
  if (endOfData(bytes, 0) === 0) return []; // Preallocated but unused.
  return [`Removed ${folder.show(segmentName(sequence))}: the segment was never synced.`];
}

/** The error for a log whose first file is not segment 1, and does not begin like a segment. */
function noFirstSegment(folder: Folder, { sequence, bytes }: StraySegment): StorageError {
  const wasPrepared = endOfData(bytes, 0) === 0;
  if (wasPrepared) return damaged(folder.show(segmentName(sequence - 1)), 0, "the file is missing");
  return damaged(folder.show(segmentName(sequence)), 0, "the header is corrupt, or the previous segment is missing");
}

function missingSegment(folder: Folder, sequence: number): StorageError {
  return damaged(folder.show(segmentName(sequence)), 0, "the file is missing and held uncompacted entries");
}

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
interface StraySegment {
  readonly sequence: number;
  readonly bytes: Bytes;
  /** The header and first record, or null if either is invalid. */
  readonly head: SegmentHead | null;
}

interface ReadLog {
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
    if (replay.replacedBy !== replacedBy && replay.replacedBy !== null) {
      segments = neededUpTo(segments, replay.replacedBy.index);
    }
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
