// What a leader concludes about a member that needs a snapshot and may have no room for it.
//
// A member lacks room if it says so, or if its free space is less than the snapshot needs. Until such a member has accepted
// this leader's snapshot, it does not count for the quorum of a change, and each failed offer is followed by a pause.
import { type Space, withReserve } from "./reserve.ts";
import { NO_ROOM_DELAY_MS, offerDelayMs } from "./retries.ts";
import { missingRoom } from "./snapshots.ts";

/** A state that has shrunk to this share of its size may fit where it did not. */
const SHRUNK_SHARE = 0.9;

/** What a member has reported about its room. */
export interface RoomReport {
  readonly space: Space | undefined;
  /** Whether it has declined a snapshot or failed to load one, and still has too little room for it. */
  readonly waitsForRoom: boolean;
}

function lacksRoom({ space, waitsForRoom }: RoomReport, bytes: number): boolean {
  return waitsForRoom || (space !== undefined && missingRoom(withReserve(space, bytes), bytes, 0, true) > 0);
}

/** What a leader knows of a member. */
export interface MemberProgress extends RoomReport {
  readonly applied: number;
  readonly match: number;
  /** Whether it has accepted a snapshot from this leader, which is in transit or from which the log continues. */
  readonly hasAccepted: boolean;
  /** Whether it has connected since its report. It may have restarted on another volume. */
  readonly isReportDue: boolean;
}

/**
 * Whether a member needs a snapshot, because the leader's log is `compacted` up to that index, and may have no room for
 * it. Such a member answers its leader, but takes no entries. One that is receiving or loading a snapshot is not stranded.
 */
export function isStranded(member: MemberProgress, compacted: number, stateBytes: number): boolean {
  const { applied, hasAccepted, isReportDue, match, waitsForRoom } = member;
  if (applied >= compacted) return false;
  // A member whose load has failed has acknowledged the snapshot, so only its report reveals it.
  if (hasAccepted || match >= compacted) return waitsForRoom;
  return isReportDue || lacksRoom(member, stateBytes);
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
  return now < failed.at + offerDelayMs(failed.earlierFailures, failed.size) &&
    stateBytes >= failed.stateBytes * SHRUNK_SHARE && lacksRoom(member, failed.size);
}
