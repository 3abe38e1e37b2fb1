// Estimates a peer's wall clock from the date in its answer to a probe.

/** Clocks that differ by less than this are treated as equal. */
const TOLERANCE_MS = 20;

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

/** A sample is only accurate to its round trip, so a much slower one does not replace a good one. */
export function maxRoundTripToReplace({ roundTripMs }: ClockSample): number {
  return 2 * roundTripMs + 100;
}
