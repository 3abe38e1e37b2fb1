// Recovers the log and distinguishes a torn write from corruption.
//
// The log ends at the first invalid record. Unsynced data after that point may survive a crash in any state and is
// discarded. If the invalid record is known to have been synced, it is corrupt: recovery fails and changes nothing.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Log } from "../../../../core/log.ts";
import type { Folder } from "../folder.ts";
import { damaged } from "../health.ts";
import type { StorageError } from "../storage.ts";
import { isCompleteButCorrupt } from "./record.ts";
import { fingerprint } from "./record_parts.ts";
import { findSegments, segmentKind, type SegmentList } from "./list_segments.ts";
import type { Replay } from "./replay_records.ts";
import { endOfData, hasSegmentFooter, intactRecords, segmentName } from "./segment.ts";
import { readSyncPoint } from "./sync_point.ts";
import { type ReadLog, readSegments, type RecoveredSegment, type StraySegment } from "./read_segments.ts";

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
  // If even segment 1 has no valid record, the node has crashed while it created its log.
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

/** Finds the segments of the log whose owner the sync point names. */
export function listSegments(folder: Folder): SegmentList {
  return findSegments(folder, fingerprint(readSyncPoint(folder)?.metadata.owner ?? O.none));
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
  const wasSynced = (readSyncPoint(folder)?.position ?? 0) > position || later.some(({ synced }) => synced > position);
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
