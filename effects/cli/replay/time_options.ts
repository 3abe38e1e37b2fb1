// Resolves `--at`, `--from` and `--to` to a time range within the "extent", the period that the recordings cover. A time
// stands for a range as wide as its precision, so "00:46" is a whole minute.
import {
  formatDate,
  formatExtent,
  formatTime,
  isDated,
  matchingRanges,
  overlap,
  parseTimes,
  rangesAround,
  type Timeline,
  type TimeRange,
  timeRangeOf,
} from "../../debugger/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { NotFound } from "./failures.ts";
import type { ExplainOptions } from "./options.ts";

export type TimeOptions = Pick<ExplainOptions, "at" | "from" | "to">;

/** The context shown before and after a time that is more precise than a minute. */
const MARGIN_MS = 2_000;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

export function hasTimeOption({ at, from, to }: TimeOptions): boolean {
  return (at ?? from ?? to) !== undefined;
}

/** Resolves the options to a range, or to null if none is given. `--at a..b` equals `--from a --to b`. */
export function resolveTimeRange(timeline: Timeline, options: TimeOptions): TimeRange | null {
  return hasTimeOption(options) ? resolveTimeRangeIn(timeRangeOf(timeline), options) : null;
}

/** Like {@linkcode resolveTimeRange}, for input that covers `extent`. */
export function resolveTimeRangeIn(
  extent: TimeRange | null,
  { at, from, to }: TimeOptions,
): TimeRange {
  if (extent === null || extent.from === extent.to) {
    throw new NotFound("These recordings have no timestamps. Use --step, --index or --key instead.");
  }
  const [first, last] = at?.split(/\.{2,}|…/) ?? [from, to];
  if (at !== undefined && last === undefined) {
    const range = resolveTime({ text: at, option: "--at" }, extent);
    if (!overlap(range, extent)) throw outOfRangeError(at, extent, "--at");
    return addMargin(range, extent);
  }
  const begin = first === undefined ? undefined : resolveStart(first, extent);
  const start = Math.max(begin?.from ?? -Infinity, extent.from);
  if (last === undefined) return { from: start, to: extent.to };
  const end = resolveTime({ text: last, option: "--to" }, extent, begin);
  if (end.to < extent.from) throw outOfRangeError(last, extent, "--to");
  if (end.to < start) throw new BadInput(`--to: ${last} is before ${first}.`);
  return { from: start, to: Math.min(end.to, extent.to) };
}

function resolveStart(text: string, extent: TimeRange): TimeRange {
  const range = resolveTime({ text, option: "--from" }, extent);
  if (range.from > extent.to) throw outOfRangeError(text, extent, "--from");
  return range;
}

/** `00:46:16.400 to 00:46:20.400 UTC`. */
export function formatTimeRange({ from, to }: TimeRange, timeline: Timeline): string {
  const extent = timeRangeOf(timeline) ?? { from, to };
  return `${formatTime(from, extent)} to ${formatTime(to, extent)}${isDated(extent) ? " UTC" : ""}`;
}

/** Adds context on both sides of a range shorter than a minute, staying within `extent`. */
function addMargin({ from, to }: TimeRange, extent: TimeRange): TimeRange {
  return to - from < MINUTE_MS - 1
    ? { from: Math.max(from - MARGIN_MS, extent.from), to: Math.min(to + MARGIN_MS, extent.to) }
    : { from, to };
}

/** A time argument and the option that it was given for. */
interface TimeArgument {
  readonly text: string;
  readonly option: string;
}

/**
 * Resolves a time to its only occurrence in the recordings, or else to the nearest one. With `after`, prefers the next
 * occurrence within 12 hours.
 */
function resolveTime({ option, text }: TimeArgument, extent: TimeRange, after?: TimeRange): TimeRange {
  const seconds = /^\s*(\d+(?:\.\d+)?)\s*s?\s*$/.exec(text)?.[1];
  if (!isDated(extent) && seconds !== undefined) {
    const at = extent.from + Number(seconds) * 1000;
    return { from: at, to: at };
  }
  const [time] = parseTimes(text);
  if (time === undefined) {
    throw new BadInput(
      `${option}: "${text}" is not a time. Use 00:46, 00:46:18.4 or 2026-12-18T00:46Z, or paste a timestamp from a log; ` +
        "in recordings without a date, the seconds since the first step.",
    );
  }
  const ranges = rangesAround(time, extent);
  const next = after && ranges.find(({ to }) => to >= after.from && to <= after.from + DAY_MS / 2);
  if (next !== undefined) return next;
  const inside = ranges.filter((range) => overlap(range, extent));
  if (inside.length > 1) {
    const days = inside.slice(0, MAX_LISTED_DAYS).map(({ from }) => `${formatDate(from)}T${time.text}`);
    throw new BadInput(`${option}: ${text} occurs on ${inside.length} days. Add the date: ${days.join(", ")}.`);
  }
  const distance = ({ from, to }: TimeRange): number => Math.max(extent.from - to, from - extent.to);
  const [nearest] = [...ranges].sort((a, b) => distance(a) - distance(b));
  if (nearest === undefined) throw outOfRangeError(text, extent, option);
  return nearest;
}

const MAX_LISTED_DAYS = 5;

function outOfRangeError(text: string, extent: TimeRange, option: string): NotFound {
  const hint = isDated(extent) ? `. Times are in UTC unless they have an offset${offsetHint(text, extent)}` : "";
  return new NotFound(`${option}: ${text} is not in these recordings, which run ${formatExtent(extent)}${hint}.`);
}

/** The whole-hour offsets from "-12:00" to "+14:00", without zero. */
const UTC_OFFSETS = Array.from({ length: 27 }, (_, i) => i - 12)
  .filter((hours) => hours !== 0)
  .map((hours) => `${hours < 0 ? "-" : "+"}${String(Math.abs(hours)).padStart(2, "0")}:00`);
/** Suggests a UTC offset if exactly one puts the time inside the recordings. */
function offsetHint(text: string, extent: TimeRange): string {
  const hasOffset = /[+-]\d\d:?\d\d\s*$|Z\s*$/i.test(text);
  if (hasOffset) return "";
  const offsets = UTC_OFFSETS.filter((offset) =>
    parseTimes(`${text.trim()}${offset}`).some((time) => matchingRanges(time, extent).length > 0)
  );
  return offsets.length === 1 ? `: did you mean ${text.trim()}${offsets[0]}` : "";
}
