// Formats times as UTC, or as seconds since the first step if the recording has no wall-clock time.
import { MIN_UNIX_MS } from "../../timeline/index/steps.ts";

/** Formats a time with `digits` decimals: `1.204 s` or `00:46:16.147`. */
export function formatTime(at: number, first: number, digits: 0 | 1 | 2 | 3 = 3): string {
  if (at <= MIN_UNIX_MS) return `${((at - first) / 1_000).toFixed(digits)} s`;
  return new Date(at).toISOString().slice(11, digits === 0 ? 19 : 20 + digits);
}

/** Formats a range such as `2026-12-18, 00:46:05 to 00:46:25 UTC`, or a duration. */
export function formatTimeRange(from: number, to: number): string {
  if (from <= MIN_UNIX_MS) return formatTime(to, from, 1);
  const [begin, end] = [from, to].map((at) => new Date(at).toISOString().replace("T", ", ").slice(0, 20));
  return `${begin} to ${end.startsWith(begin.slice(0, 12)) ? end.slice(12) : end} UTC`;
}
