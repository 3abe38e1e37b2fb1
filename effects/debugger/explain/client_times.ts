// Relates the time in a client's error message to the recordings. The client's clock may be off, and its timestamp may
// lack a date or a time zone, so one timestamp can stand for several ranges of time.
import type { Timeline } from "../timeline/timeline.ts";
import { type TimeRange, timeRangeOf } from "./format_time.ts";
import { SLOW_WRITE_MS, writeOutcome } from "./key.ts";
import type { KeyWrite } from "./key_writes.ts";
import { matchingRanges } from "./parse_time.ts";
import type { ClientClues } from "./client_clues.ts";

/** The tolerated clock skew between clients and nodes. */
export const CLOCK_SKEW_MS = 2_000;

/** The assumed duration of a request when the error gives none. */
const MAX_REQUEST_MS = 30_000;

const HOUR_MS = 3_600_000;

/** The whole-hour time zones, from UTC-12 to UTC+14. */
const ZONE_OFFSETS_MS = Array.from({ length: 27 }, (_, i) => (i - 12) * HOUR_MS);

/**
 * Candidate failure times: the timestamp read as UTC, or else in the only time zone that puts it inside the recordings.
 */
export function candidateTimes(timeline: Timeline, { time }: ClientClues): readonly TimeRange[] {
  const extent = timeRangeOf(timeline);
  if (time === null || extent === null) return [];
  const wide = { from: extent.from - CLOCK_SKEW_MS, to: extent.to + CLOCK_SKEW_MS };
  const ranges = matchingRanges(time, wide);
  const hasZone = /(?:Z|UTC|GMT|[+-]\d\d:?\d\d)$/i.test(time.text);
  if (ranges.length > 0 || hasZone) return ranges;
  const shifted = ZONE_OFFSETS_MS.flatMap((offset) => matchingRanges({ ...time, ms: time.ms - offset }, wide));
  return shifted.length === 1 ? shifted : [];
}

/** Narrows `writes` by failure time and duration. If the client timed out, slow writes are preferred. */
export function likeliestWrites(
  timeline: Timeline,
  writes: readonly KeyWrite[],
  times: readonly TimeRange[],
  { executed, tookMs }: ClientClues,
): readonly KeyWrite[] {
  const maxDurationMs = (tookMs ?? MAX_REQUEST_MS) + CLOCK_SKEW_MS;
  const inTime = times.length === 0
    ? writes
    : writes.filter(({ at }) =>
      at !== null && times.some(({ from, to }) => at >= from - maxDurationMs && at <= to + CLOCK_SKEW_MS)
    );
  const before = inTime.filter(({ at }) => at !== null && times.some(({ to }) => at <= to));
  const fitting = before.length > 0 ? before : inTime;
  const mayHaveTimedOut = tookMs !== null || executed === "perhaps";
  if (fitting.length < 2 || !mayHaveTimedOut) return fitting;
  const minSlowMs = tookMs === null ? SLOW_WRITE_MS : tookMs / 2;
  const slow = fitting.filter((write) => (writeOutcome(timeline, write).took ?? Infinity) >= minSlowMs);
  return slow.length > 0 ? slow : fitting;
}
