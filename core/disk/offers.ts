// What a leader concludes about a member that needs a snapshot and may have no room for it.
//
// A member lacks room if it says so, or if its free space is less than the snapshot needs. Each failed offer is then followed
// by a pause. A member is tight if its room may not suffice for the load. It then counts for the quorum of a change only
// once it has loaded its snapshot.
import { type Space, withReserve } from "./reserve.ts";
import { NO_ROOM_DELAY_MS, offerDelayMs, remakeDelayMs } from "./retries.ts";
import { loadSurelyFits, MAX_EXTRAPOLATED_FACTOR, missingRoom } from "./snapshots.ts";

/** A state that has shrunk to this share of its size may fit where it did not. */
const SHRUNK_SHARE = 0.9;

/** What a member has reported about its room. */
export interface RoomReport {
  readonly space: Space | undefined;
  /** Whether it has declined a snapshot or failed to load one, and still has too little room for it. */
  readonly waitsForRoom: boolean;
}

/** Whether the member has too little room for a snapshot of this size. */
function lacksRoom({ space, waitsForRoom }: RoomReport, bytes: number): boolean {
  return waitsForRoom || (space !== undefined && missingRoom(withReserve(space, bytes), bytes, 0, true) > 0);
}

/** The sizes of this node's state, and of its latest snapshot, which is 0 if it has had none. */
export interface Sizes {
  readonly stateBytes: number;
  readonly snapshotBytes: number;
}

/** The sizes to assume if only that of the snapshot is known. */
export function sizesFromSnapshot(snapshotBytes: number): Sizes {
  return { snapshotBytes, stateBytes: MAX_EXTRAPOLATED_FACTOR * snapshotBytes };
}

/** Whether a load may fill a member's volume. A member accepts a snapshot with much less room than this. */
export function isTight({ space, waitsForRoom }: RoomReport, { snapshotBytes, stateBytes }: Sizes): boolean {
  const size = snapshotBytes > 0 ? snapshotBytes : stateBytes;
  return waitsForRoom || (space !== undefined && !loadSurelyFits(withReserve(space, stateBytes), size, stateBytes));
}

/** What a leader knows of a member. */
export interface MemberProgress extends RoomReport {
  readonly applied: number;
  /** The first applied index that it has reported in this term, or infinity. */
  readonly firstApplied: number;
  readonly match: number;
  /** The index of the last snapshot that this leader has offered it, or 0. */
  readonly offered: number;
  /** Whether it has connected since its report. It may have restarted on another volume. */
  readonly isReportDue: boolean;
  /** Whether it has reported in this term that it lags only because it is applying entries. */
  readonly isApplying: boolean;
}

export interface LeaderProgress extends Sizes {
  readonly compacted: number;
  /** The last index when the term began. No snapshot of an earlier leader exceeds it. */
  readonly inherited: number;
}

/**
 * Whether a member may have a snapshot to load, and no room for that. It acknowledges a snapshot before the load, and takes
 * no entries after a failed one, so only its applied index proves that it can serve a quorum.
 */
export function isStranded(member: MemberProgress, leader: LeaderProgress): boolean {
  const { applied, firstApplied, isApplying, isReportDue, match, offered, waitsForRoom } = member;
  // Under load, a healthy member's report may be older than the last compaction, so `applied` alone proves nothing.
  const isBehindLog = applied < leader.compacted && (match < leader.compacted || waitsForRoom);
  if (applied < offered || isBehindLog) return isReportDue || isTight(member, leader);

  // A member that has applied nothing in this term may be loading a snapshot from the previous leader.
  const mayLoadEarlierSnapshot = !isApplying && applied < leader.inherited && applied <= firstApplied;
  return mayLoadEarlierSnapshot && isTight(member, leader);
}

/** A node's snapshot file, which it offers until its log no longer continues from it. */
export interface KeptFile {
  readonly size: number;
  readonly ageMs: number;
  /** The size of the state when the file was made. */
  readonly stateBytes: number;
}

/** Whether a new snapshot may fit where `file` does not. If `stateBytes` is unknown, only making one shows that. */
export function mayHaveShrunk(file: KeptFile, stateBytes: number | undefined): boolean {
  return stateBytes === undefined
    ? file.ageMs >= remakeDelayMs(file.size)
    : stateBytes < file.stateBytes * SHRUNK_SHARE;
}

/** The last of a series of offers to one member that have all failed. */
export interface FailedOffer {
  readonly at: number;
  readonly earlierFailures: number;
  /** The size of the snapshot. */
  readonly size: number;
  /** A stream serves only one attempt, so each offer costs a new one. */
  readonly isStream: boolean;
  /** The size of the leader's state at the time. */
  readonly stateBytes: number;
}

/**
 * Counts the failures that precede a new one. An accepted offer begins a new series: its connection has broken, and the
 * member only seems to lack room because it has stored a part of the snapshot. With a custom transport every offer counts
 * as accepted, so the member's own report overrides that.
 */
export function failuresBefore(last: FailedOffer | undefined, wasAccepted: boolean, member: RoomReport): number {
  return last === undefined || (wasAccepted && !member.waitsForRoom) ? 0 : last.earlierFailures + 1;
}

/** Whether to neither make nor offer a snapshot for a member. The pause ends early if the snapshot may fit now. */
export function pausesOffers(failed: FailedOffer, member: RoomReport, stateBytes: number, now: number): boolean {
  if (failed.isStream && now < failed.at + NO_ROOM_DELAY_MS) return true;
  const isDelayOver = now >= failed.at + offerDelayMs(failed.earlierFailures, failed.size);
  const hasShrunk = stateBytes < failed.stateBytes * SHRUNK_SHARE;
  return !isDelayOver && !hasShrunk && lacksRoom(member, failed.size);
}
