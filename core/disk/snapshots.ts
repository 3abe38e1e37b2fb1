// Whether a disk has room to make, stream, receive or restore a snapshot, and how far to compact the log to make room.
import { MARKS, roomAbove, usableRoom, type Volume } from "./reserve.ts";

/** A snapshot file up to this share of the reserve is too small to block writes. */
const SMALL_FILE_SHARE = 0.0625;

/** A stream that begins on a nearly full volume may go on until this share of the free space is left. */
const STREAM_SHARE = 0.5;

/** What a durable state machine needs to restore a snapshot whose file is deleted as it is read, per byte of the file. */
const RESTORE_FACTOR = 1.1;

/** The same if the file is to stay. The state machine's own format may well be larger than the snapshot. */
const COPY_FACTOR = 2;

/** Roughly what an entry takes on disk besides its data, if it has a record of its own. */
const RECORD_OVERHEAD_BYTES = 48;

/** A compaction may cost a snapshot, so it has to free this share of the reserve. On a full disk, less is worthwhile. */
const MIN_FREED_SHARE = { tight: 0.5, full: 0.0625 } as const;

/** Whether `bytes` more fit on the disk, for a snapshot file that then has `size` bytes. */
export function fileFits(disk: Volume | undefined, bytes: number, size: number, isOptional: boolean): boolean {
  // A large file that the node can do without must stay clear of the reserve, or it would block writes.
  const staysClear = isOptional && disk !== undefined && size > disk.reserveBytes * SMALL_FILE_SHARE;
  return bytes <= roomAbove(staysClear ? MARKS.ample : MARKS.usable, disk);
}

/** Whether to close a stream, which keeps the state machine from discarding old data. */
export function streamFillsDisk(disk: Volume | undefined, freeAtStart: number): boolean {
  return disk !== undefined && usableRoom(disk) < 0 && disk.freeBytes < freeAtStart * STREAM_SHARE;
}

/** Whether a node with this disk declines a snapshot of any size. */
export function declinesSnapshots(disk: Volume | undefined): boolean {
  return usableRoom(disk) <= 0;
}

/** The bytes that a disk lacks for a peer's snapshot, of which it already has `received` bytes. */
export function missingRoom(disk: Volume | undefined, size: number, received: number, isDurable: boolean): number {
  return Math.max(0, size * (isDurable ? RESTORE_FACTOR : 1) - received - usableRoom(disk));
}

/** Whether a durable state machine's copy of a snapshot fits beside the file. */
export function copyFits(disk: Volume | undefined, size: number): boolean {
  return usableRoom(disk) >= COPY_FACTOR * size;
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
  const to = roomAbove(MARKS.burst, disk) < 0 ? log.applied : Math.min(log.applied, log.appliedByPeers);
  const entryBytes = RECORD_OVERHEAD_BYTES + log.bytes / Math.max(1, log.applied - log.compacted);
  const minBytes = disk.reserveBytes * (isFull ? MIN_FREED_SHARE.full : MIN_FREED_SHARE.tight);
  return (to - log.compacted) * entryBytes < minBytes ? null : to;
}
