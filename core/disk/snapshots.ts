// Whether a disk has room to make, stream, receive or restore a snapshot, and how far to compact the log to make room.
import type { NodeId } from "../entry.ts";
import { type DiskObservation, type DiskVerdict, hasMajority } from "./assess.ts";
import { isAmple, LEVELS, roomAbove, usableRoom, type Volume } from "./reserve.ts";

/** A snapshot file up to this share of the reserve is too small to block writes. */
const SMALL_FILE_SHARE = 0.0625;

/** A stream that begins on a nearly full volume may continue until this share of the free space is left. */
const STREAM_SHARE = 0.5;

/**
 * What a durable state machine needs to restore a snapshot whose file is deleted as it is read, per byte of the file. This
 * is optimistic, so that no snapshot is declined on a guess. A `FailedLoad` corrects it.
 */
const RESTORE_FACTOR = 1.1;

/** The same if the file is to stay. The state machine's own format may well be larger than the snapshot. */
const COPY_FACTOR = 2;

/** The first part of a snapshot may not be typical, so a failed load is extrapolated to this factor at most. */
export const MAX_EXTRAPOLATED_FACTOR = 4;

/** No known state takes this much per byte of its snapshot. */
const IMPLAUSIBLE_FACTOR = 8;

/** Covers the data that a failed load had not written yet, and keeps a small gain of space from causing a retry. */
const MARGIN = 1.1;

/** A file that is deleted as it is read returns its space in steps of this size. */
const READ_STEP_BYTES = 1 << 20;

/** What a database may hold in memory during a load. */
const BUFFERED_BYTES = 4 << 20;

/** Roughly what an entry takes on disk besides its data, if it has a record of its own. */
const RECORD_OVERHEAD_BYTES = 48;

/** A compaction may cost a snapshot, so it has to free this share of the reserve. On a full disk, less is worthwhile. */
const MIN_FREED_SHARE = { tight: 0.5, full: 0.0625 } as const;

/** Whether `bytes` more fit on the disk, for a snapshot file that then has `size` bytes. */
export function fileFits(disk: Volume | undefined, bytes: number, size: number, isOptional: boolean): boolean {
  // A large file that the node can do without must stay clear of the reserve, or it would block writes.
  const staysClear = isOptional && disk !== undefined && size > disk.reserveBytes * SMALL_FILE_SHARE;
  return bytes <= roomAbove(staysClear ? LEVELS.ample : LEVELS.usable, disk);
}

/** Whether to close a stream, which keeps the state machine from discarding old data. */
export function streamFillsDisk(disk: Volume | undefined, freeAtStart: number): boolean {
  return disk !== undefined && usableRoom(disk) < 0 && disk.freeBytes < freeAtStart * STREAM_SHARE;
}

/** Whether a node with this disk declines a snapshot of any size. */
export function declinesSnapshots(disk: Volume | undefined): boolean {
  return usableRoom(disk) <= 0;
}

/** A load of a snapshot that has filled the volume. */
export interface FailedLoad {
  /** The size of the snapshot's file. */
  readonly size: number;
  /** How much of the file was read, and how much space that part has taken in the state machine. */
  readonly readBytes: number;
  readonly writtenBytes: number;
  /** The free space that has proved too small to receive and load the snapshot. */
  readonly insufficientBytes: number;
}

/** Whether the size of the state can explain a failed load. If not, the state is probably on another volume. */
export function isUnderestimate({ insufficientBytes, size }: FailedLoad): boolean {
  return insufficientBytes < IMPLAUSIBLE_FACTOR * size;
}

function minRestoreFactor(failed: FailedLoad | null): number {
  return Math.max(RESTORE_FACTOR, failed === null ? 0 : MARGIN * failed.insufficientBytes / failed.size);
}

/** The bytes that a disk lacks to attempt a peer's snapshot, of which it already has `received` bytes. */
export function missingRoom(
  disk: Volume | undefined,
  size: number,
  received: number,
  isDurable: boolean,
  failed: FailedLoad | null = null,
): number {
  return Math.max(0, size * (isDurable ? minRestoreFactor(failed) : 1) - received - usableRoom(disk));
}

/** Whether a disk holds a snapshot's file beside the loaded state, which takes `stateBytes` on another node. */
export function loadSurelyFits(disk: Volume, size: number, stateBytes: number): boolean {
  return usableRoom(disk) >= size + Math.max(COPY_FACTOR * size, MARGIN * stateBytes);
}

/**
 * The free space to ask the operator for. Unlike `missingRoom`, it aims at what is enough. Until a load has failed, the
 * size of the old durable state is the best guide to that of the new one.
 */
export function neededFreeBytes(
  disk: Volume | undefined,
  size: number,
  durableBytes: number,
  failed: FailedLoad | null,
): number {
  const expected = failed === null ? Math.min(durableBytes / size, COPY_FACTOR) : extrapolatedFactor(failed);
  const loadBytes = size * MARGIN * expected + Math.min(size, READ_STEP_BYTES);
  return Math.max(size * minRestoreFactor(failed), loadBytes) + (disk?.reserveBytes ?? 0);
}

/**
 * The free space to ask for after a load at the start, which keeps its file. The operator has to start the node for each
 * further attempt, and a load that ends early reveals little, so the unread part counts at least as a usual copy.
 */
export function neededToStart(disk: Volume, failed: FailedLoad): number {
  const unreadBytes = (failed.size - failed.readBytes) * Math.max(COPY_FACTOR, extrapolatedFactor(failed));
  // The state machine may have buffered a part of what it has read, which also grows once it is written.
  const bufferedBytes = COPY_FACTOR * Math.min(failed.size, BUFFERED_BYTES);
  return MARGIN * (failed.writtenBytes + unreadBytes) + bufferedBytes + disk.reserveBytes;
}

function extrapolatedFactor({ readBytes, writtenBytes }: FailedLoad): number {
  return Math.min(writtenBytes / Math.max(1, readBytes), MAX_EXTRAPOLATED_FACTOR);
}

/** A peer's snapshot that does not fit beside this node's state. */
export interface DeclinedSnapshot {
  /** The peer that is offering it right now, if any. */
  readonly from: NodeId | null;
  readonly index: number;
  readonly missingBytes: number;
  /** The last index that this node could reach from its state. */
  readonly lastIndex: number;
}

/**
 * Whether to delete the outdated state to make room for its replacement. The snapshot must supersede everything that this
 * node has, and a majority of other voters must be beyond that too, so that no committed entry depends on this copy.
 */
export function discardsState(snapshot: DeclinedSnapshot, seen: DiskObservation): boolean {
  const { from, index, lastIndex, missingBytes } = snapshot;
  // The offer proves the sender's copy. Its report is usually missing, because each new connection discards it.
  const sender = { space: undefined, silentMs: 0, isStalled: false, isEligible: true, applied: index };
  const reports = from === null ? seen.reports : new Map(seen.reports).set(from, sender);
  return missingBytes <= seen.stateBytes && lastIndex < index &&
    hasMajority(
      { ...seen, reports },
      (id, { applied, isEligible }) => id !== seen.self && isEligible && applied > lastIndex,
    );
}

/**
 * The indexes after which members need the log, if a durable state cannot be discarded and no snapshot fits beside it.
 * This node's volume shows what room a full member will regain. The log is never kept at the cost of rejecting writes.
 */
export function neededWithoutSnapshot({ samples }: DiskVerdict, seen: DiskObservation): readonly number[] {
  const lacksRoom = (id: NodeId): boolean => missingRoom(samples.get(id)?.disk, seen.stateBytes, 0, true) > 0;
  if (!isAmple(samples.get(seen.self)?.disk) || !lacksRoom(seen.self)) return [];
  return [...seen.reports].filter(([id]) => id !== seen.self && lacksRoom(id)).map(([, { applied }]) => applied);
}

export interface PlannedLoad {
  /** The size of the snapshot's file. */
  readonly size: number;
  /** Whether a peer has just sent it, or its backup exists. Any other file may be the last copy, whoever else is a member. */
  readonly hasCopy: boolean;
  readonly hasFailedBefore: boolean;
}

/** Whether to delete a snapshot's file as it is read, because a durable state machine's copy may not fit beside it. */
export function consumesFile(disk: Volume | undefined, { hasFailedBefore, hasCopy, size }: PlannedLoad): boolean {
  return hasCopy && (hasFailedBefore || usableRoom(disk) < COPY_FACTOR * size);
}

export interface AppliedLog {
  readonly compacted: number;
  readonly applied: number;
  /** The size of the entries between these two indexes. */
  readonly bytes: number;
  /** The lowest applied index that the other members have reported. */
  readonly appliedByPeers: number;
}

/**
 * How far to compact the log on a disk that is not ample, or null if that would free too little. A member that needed a
 * snapshot would probably have no room for it either, so its entries are kept as long as possible.
 */
export function compactionForRoom(disk: Volume, isFull: boolean, log: AppliedLog): number | null {
  const to = roomAbove(LEVELS.burst, disk) < 0 ? log.applied : Math.min(log.applied, log.appliedByPeers);
  const entryBytes = RECORD_OVERHEAD_BYTES + log.bytes / Math.max(1, log.applied - log.compacted);
  const minBytes = disk.reserveBytes * (isFull ? MIN_FREED_SHARE.full : MIN_FREED_SHARE.tight);
  return (to - log.compacted) * entryBytes < minBytes ? null : to;
}
