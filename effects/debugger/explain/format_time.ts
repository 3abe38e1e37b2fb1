// Formats timeline times: as UTC time of day, like node logs, or as seconds since the first step if no date is
// recorded.
import { MIN_UNIX_MS } from "../timeline/index/steps.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** An inclusive range, in the milliseconds of {@linkcode Timeline}. */
export interface TimeRange {
  readonly from: number;
  readonly to: number;
}

/** The time range from the first step to the last; null if no times are recorded. */
export function timeRangeOf(timeline: Timeline): TimeRange | null {
  if (timeline.length === 0) return null;
  const from = timeline.step(1).at;
  const to = timeline.step(timeline.length).at;
  return from === null || to === null ? null : { from, to };
}

/** Whether times are dates, and not milliseconds since the first step. */
export function isDated({ from }: TimeRange): boolean {
  return from > MIN_UNIX_MS;
}

/** `00:46:16.147`; with the date if the recordings span several days; `1.250 s` if they have no date. */
export function formatTime(at: number, extent: TimeRange): string {
  if (!isDated(extent)) return formatSeconds(at - extent.from);
  return isOneDay(extent) ? formatTimeOfDay(at) : `${formatDate(at)}T${formatTimeOfDay(at)}`;
}

/** `from 2026-12-18T00:46:05.068Z to 00:46:25.285Z`. */
export function formatExtent(extent: TimeRange): string {
  if (!isDated(extent)) return `from 0 to ${formatTime(extent.to, extent)}`;
  const [from, to] = [extent.from, extent.to].map((at) => new Date(at).toISOString());
  return `from ${from} to ${isOneDay(extent) ? `${formatTimeOfDay(extent.to)}Z` : to}`;
}

/** The date of an instant: `2026-12-18`. */
export function formatDate(at: number): string {
  return new Date(at).toISOString().slice(0, 10);
}

/** Formats the time of a step as ` (at 1.250 s)` or as a time of day. Empty if no times are recorded. */
export function formatStepTime(timeline: Timeline, step: number): string {
  const at = timeline.step(step).at;
  if (at === null || timeline.length === 0) return "";
  if (at > MIN_UNIX_MS) return ` (at ${formatTimeOfDay(at)})`;
  const since = at - (timeline.step(1).at ?? 0);
  return since === 0 && timeline.step(timeline.length).at === at ? "" : ` (at ${formatSeconds(since)})`;
}

/** Formats the start of a timeline: ` from 2026-03-01T02:13:00.000Z on`. Empty if no dates are recorded. */
export function formatStartTime(timeline: Timeline): string {
  const at = timeline.length === 0 ? null : timeline.step(1).at;
  return at === null || at <= MIN_UNIX_MS ? "" : ` from ${new Date(at).toISOString()} on`;
}

/** Formats the distance between two steps: `12 steps, 0.310 s`. */
export function formatStepDistance(timeline: Timeline, from: number, to: number): string {
  const steps = `${(to - from).toLocaleString("en")} ${to - from === 1 ? "step" : "steps"}`;
  const start = timeline.step(from).at;
  const end = timeline.step(to).at;
  return start === null || end === null || start === end ? steps : `${steps}, ${formatSeconds(end - start)}`;
}

/** `00:46:16.147`, in UTC. */
function formatTimeOfDay(at: number): string {
  return new Date(at).toISOString().slice(11, 23);
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

function isOneDay({ from, to }: TimeRange): boolean {
  return formatDate(from) === formatDate(to);
}
