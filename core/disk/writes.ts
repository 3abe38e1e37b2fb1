// Whether a disk has room for a command or for log entries, and when it must be measured. These functions run for each
// write, so they allocate nothing.
//
// A store's WAL can take all free space while it writes earlier deletes, or while a replica check reads the database. A
// further delete then waits for room. On the leader, it waits until its timeout, or until a client sends a write that
// fits. On a follower, it waits for half of its timeout and at most ten seconds, or until a client sends any other
// write.
import { type Entry, payloadSize, type Proposal } from "../entry.ts";
import type { Append } from "../message.ts";
import type { DiskVerdict } from "./assess.ts";
import { roomToRewrite } from "./flush.ts";
import { AMPLIFICATION, LEVELS, roomAbove, usableRoom, type Volume } from "./reserve.ts";

/**
 * What a command needs from a disk, in rising order. Each kind is accepted further into the reserve than the next.
 *
 * - `nothing`: it only deletes, and is never rejected.
 * - `keys`: it only deletes, but its list of keys is long, and a durable store needs room for that list.
 * - `log`: only its log entry takes space, or the state machine enforces a limit that the command carries.
 * - `metadata`: it adds a small multiple of its own size at most.
 * - `data`: any other command.
 */
export const DISK_USES = ["nothing", "keys", "log", "metadata", "data"] as const;
export type DiskUse = (typeof DISK_USES)[number];

/** A delete whose keys take more than this needs `keys` from a disk. */
export const MAX_SMALL_DELETE_BYTES = 64 << 10;

/** What each byte of a short command that adds metadata can take: a TTL needs several rows. */
const METADATA_AMPLIFICATION = 16;

/** Commands that only take log space leave the rest of the free space to deletes. */
const LOG_SHARE = 0.5;

/** The log is preallocated, so it takes this much between two measurements even if the volume is full. */
const MIN_LOG_BYTES = 64 << 10;

/** Another program may have filled the volume, so a node measures it before appending this much beyond its headroom. */
const MAX_UNMEASURED_BYTES = 16 << 10;

/** What an entry takes in the log besides its data. */
const ENTRY_OVERHEAD_BYTES = 32;

/** What entries leave in the log for votes and other metadata. */
const LOG_SLACK_BYTES = 4 << 10;

/** An idle node measures its volume before another program that writes this fast could reach the reserve. */
const FOREIGN_BYTES_PER_MS = 256 << 10;
const MAX_SAMPLE_AGE_MS = 5_000;

/** Whether the disks have room for a command of `bytes`. `writtenBytes` includes the commands that are queued. */
export function commandFits({ full, limit }: DiskVerdict, use: DiskUse, bytes: number, writtenBytes: number): boolean {
  if (use === "nothing" || limit === undefined) return true;
  if (use === "keys") return deleteFits(limit.disk, 0, 0, bytes);
  // A burst of writes could use up a reserve between two samples.
  if (use === "data") return full.length === 0 && writtenBytes + bytes <= limit.burstLimit;
  const burst = writtenBytes - limit.writtenBytes + bytes;
  if (use === "metadata") return METADATA_AMPLIFICATION * burst <= usableRoom(limit.disk);
  // Counting the command twice leaves room for small deletes beside large commands that will be rolled back.
  return burst + bytes <= Math.max(limit.disk.freeBytes * LOG_SHARE, MIN_LOG_BYTES);
}

/** Whether a disk can take a delete of `bytes` into its log, which has `headroom` preallocated, and then flush it. */
export function deleteFits(disk: Volume | undefined, headroom: number, borrowedBytes: number, bytes: number): boolean {
  return Math.max(0, bytes - headroom) + roomToRewrite(bytes) <= (disk?.freeBytes ?? Infinity) + borrowedBytes;
}

/** When an idle node next measures a volume that it has measured at `now`. */
export function nextMeasurement(disk: Volume | undefined, now: number): number {
  return now + Math.min(roomAbove(1, disk) / FOREIGN_BYTES_PER_MS, MAX_SAMPLE_AGE_MS);
}

export function sizeInLog(entries: readonly Proposal[]): number {
  return payloadSize(entries) + entries.length * ENTRY_OVERHEAD_BYTES;
}

/** Whether to measure again before the log has grown by `bytes` since it had `headroom` bytes preallocated. */
export function needsMeasurement(disk: Volume | undefined, headroom: number, bytes: number): boolean {
  const mayHaveFilled = (disk?.freeBytes ?? 0) < FOREIGN_BYTES_PER_MS * MAX_SAMPLE_AGE_MS;
  return mayHaveFilled && bytes + LOG_SLACK_BYTES > Math.max(headroom, MAX_UNMEASURED_BYTES);
}

/** Whether the log can grow by `bytes` since the measurement. Writing them would otherwise stop the node. */
export function logFits(disk: Volume | undefined, headroom: number, bytes: number): boolean {
  return bytes + LOG_SLACK_BYTES <= (disk?.freeBytes ?? Infinity) + headroom;
}

/** What a leader does with a write while its log is short of room. */
export type LogOutcome = "append" | "wait" | "reject";

/**
 * Decides on writes of the given sizes that do not fit into the log together. A write that fits is appended at once. Any
 * other write waits if the space that the state machine has borrowed would be enough. It is rejected instead if a later
 * write is appended, because writes must take effect in order.
 */
export function rationLog(
  disk: Volume | undefined,
  headroom: number,
  borrowedBytes: number,
  sizes: readonly number[],
): readonly LogOutcome[] {
  let appendedBytes = 0;
  const outcomes = sizes.map((bytes): LogOutcome => {
    if (!logFits(disk, headroom + borrowedBytes, appendedBytes + bytes)) return "reject";
    if (!logFits(disk, headroom, appendedBytes + bytes)) return "wait";
    appendedBytes += bytes;
    return "append";
  });
  const lastAppended = outcomes.lastIndexOf("append");
  return outcomes.map((outcome, i) => outcome === "wait" && i < lastAppended ? "reject" : outcome);
}

/** A follower does not know whether the leader's space will come back, so it repeats a write only for this long. */
const MAX_REPEAT_MS = 10_000;

/**
 * Whether a follower repeats a write for which the leader's log had no room. It stops halfway to the deadline, because
 * an attempt that is in flight at the deadline would turn a definite rejection into an unknown outcome.
 */
export function repeatsForSpace(waitedMs: number, remainingMs: number): boolean {
  return waitedMs < Math.min(remainingMs, MAX_REPEAT_MS);
}

/**
 * Whether a follower takes entries that fit into its log. Rejecting writes does not protect a node that the cluster can do
 * without. But all volumes may be equally full, and a voter that lags a little must receive the deletes that free them.
 */
export function takesEntries(
  disk: Volume | undefined,
  bytes: number,
  areCommitted: boolean,
): "yes" | "ifNeeded" | "no" {
  if (usableRoom(disk) >= AMPLIFICATION * bytes) return "yes";
  return areCommitted && roomAbove(LEVELS.exhausted, disk) < AMPLIFICATION * bytes ? "no" : "ifNeeded";
}

/**
 * What a follower takes of a leader's message while nothing that it stores is durable. It must not count toward the
 * quorum of a write, so it takes a command only once that has committed. A new leader's first entry, with all before
 * it, must still commit, because reads and backups wait for that.
 */
export function withoutUncommittedWrites(append: Append, isWrite: (entry: Entry) => boolean): Append {
  const { commit, entries, term } = append;
  const end = entries.findIndex((entry) => entry.term === term && entry.index > commit && isWrite(entry));
  return end < 0 ? append : { ...append, entries: entries.slice(0, end) };
}
