// Formats times as UTC, or as seconds since the first step if the recording has no wall-clock time.
import { MIN_UNIX_MS } from "../../timeline/index/steps.ts";

/** Formats a time with `digits` decimals: `1.204 s` since the time `first`, or `00:46:16.147`. */
export function formatTime(at: number, first: number, digits: 0 | 1 | 2 | 3 = 3): string {
  if (at <= MIN_UNIX_MS) return `${((at - first) / 1_000).toFixed(digits)} s`;
  const [time, fraction] = isoParts(at).time.split(".");
  return digits === 0 ? time : `${time}.${fraction.slice(0, digits)}`;
}

/** Formats a range such as `2026-12-18, 00:46:05 to 00:46:25 UTC`, or a duration. */
export function formatTimeRange(from: number, to: number): string {
  if (from <= MIN_UNIX_MS) return formatTime(to, from, 1);
  const beginDate = isoParts(from).date;
  const endDate = isoParts(to).date;
  const end = endDate === beginDate ? formatTime(to, from, 0) : `${endDate}, ${formatTime(to, from, 0)}`;
  return `${beginDate}, ${formatTime(from, from, 0)} to ${end} UTC`;
}

function isoParts(at: number): { readonly date: string; readonly time: string } {
  const [date, time] = new Date(at).toISOString().split("T");
  return { date, time };
}
