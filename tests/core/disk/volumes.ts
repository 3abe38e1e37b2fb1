// Volumes of 16,000 bytes, whose reserve is 1,600 bytes, as node 1 sees them.
import {
  assessDisks,
  type DiskObservation,
  type DiskVerdict,
  type MemberReport,
  noVerdict,
} from "../../../core/disk/assess.ts";
import type { Volume } from "../../../core/disk/reserve.ts";
import { ofVoters } from "../../../core/configuration.ts";

export function volume(freeBytes: number): Volume {
  return { freeBytes, totalBytes: 16_000, reserveBytes: 1_600 };
}

/** A member's free bytes, or its report, or null if it has sent none. */
export type Member = number | Partial<MemberReport> | null;

/** The members are voters with IDs from 1. Node 1 leads, and all have applied index 10. */
export function observe(members: readonly Member[], changes: Partial<DiskObservation> = {}): DiskObservation {
  const reports = new Map<number, MemberReport>();
  for (const [i, member] of members.entries()) {
    const usual = { space: volume(9_000), silentMs: 0, isStalled: false, isEligible: true, applied: 10 };
    if (member !== null) {
      reports.set(i + 1, { ...usual, ...typeof member === "number" ? { space: volume(member) } : member });
    }
  }
  return {
    ...{ now: 100, self: 1, leader: 1, commit: 10, stateBytes: 0, writtenBytes: 1_000, reports },
    configuration: ofVoters(...members.map((_, i) => i + 1)),
    ...changes,
  };
}

/** The verdict after the observations, in order. */
export function assess(...observations: readonly DiskObservation[]): DiskVerdict {
  return observations.reduce(assessDisks, noVerdict());
}
