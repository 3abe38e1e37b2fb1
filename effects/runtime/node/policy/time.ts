/**
 * The rules that derive log time from a majority of the voters' clocks, as pure functions.
 *
 * @module
 */
import { majority } from "../../../../core/quorum.ts";
/** Clocks that differ by less than this are treated as equal. */
const TOLERANCE_MS = 20;

/** The rate of log time while it is ahead of the clocks: slow enough for them to catch up, fast enough for TTLs to work. */
const SLEW_RATE = 0.9;

/** One measurement of a peer's wall clock. */
export interface ClockSample {
  /** The date that the peer reported. */
  readonly date: number;
  /** When the report arrived, in local monotonic time, which a jump of the local date does not affect. */
  readonly receivedAt: number;
  readonly roundTripMs: number;
}

/** Estimates a peer's date at monotonic time `now`. Returns `ownDate` if the sample cannot tell the two apart. */
export function estimateDate({ date, receivedAt, roundTripMs }: ClockSample, now: number, ownDate: number): number {
  const estimate = date + roundTripMs / 2 + (now - receivedAt);
  return Math.abs(estimate - ownDate) <= roundTripMs / 2 + TOLERANCE_MS ? ownDate : estimate;
}

/** What a node knows about the current date. */
export interface ClockEvidence {
  readonly voterCount: number;
  /** The dates of the voters whose clocks are known. */
  readonly dates: readonly number[];
  /** The previous result plus the monotonic time since, or null after a restart. */
  readonly expected: number | null;
  readonly logTime: number;
}

/**
 * The median of the voters' dates, or null if too few are known. Missing clocks, or an even number of them, leave a
 * range in which the median may lie. Within that range, time continues without a jump.
 */
export function majorityDate({ dates, expected, logTime, voterCount }: ClockEvidence): number | null {
  const quorum = majority(voterCount);
  if (dates.length < quorum) return expected;
  const sorted = dates.toSorted((a, b) => a - b);
  const [earliest, latest] = [sorted[sorted.length - quorum], sorted[quorum - 1]];
  if (expected !== null) return Math.min(Math.max(expected, earliest), latest);
  return Math.abs(earliest - logTime) <= Math.abs(latest - logTime) ? earliest : latest;
}

/** The log time at `date`, given that it was `previous` `elapsedMs` ago. It never decreases and never stops. */
export function nextLogTime(date: number, previous: number, elapsedMs: number): number {
  return Math.max(date, previous + elapsedMs * SLEW_RATE);
}
