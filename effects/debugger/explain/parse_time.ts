// Parses times that users type or paste from a log: `00:46`, `00:46:18,147`, `2026-12-18T00:46Z`, `18/Dec/2026:01:46:18 +0100`,
// milliseconds since 1970. Without an offset they are UTC, as in the logs of the nodes.
import { formatDate, isDated, type TimeRange } from "./format_time.ts";

/** A time that may lack its date. */
export interface ParsedTime {
  /** The source text. */
  readonly text: string;
  /** Null if the text has no date. */
  readonly date: { readonly year: number | null; readonly month: number; readonly day: number } | null;
  /** Milliseconds since midnight UTC; with a date in another zone, they may be less than 0 or more than a day. */
  readonly ms: number;
  /** The precision in milliseconds, such as 60,000 for `00:46`. */
  readonly length: number;
}

const DAY_MS = 86_400_000;
const MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const MONTH_PATTERN = `(?:${MONTHS.join("|")})[a-z]*`;

const TIME_PATTERN = new RegExp(
  [
    "(?<![\\d:.])",
    "(?:(?:(?<year>\\d{4})[-/.](?<month>\\d{1,2})[-/.](?<day>\\d{1,2})",
    `|(?<day2>\\d{1,2})[-/ ](?<name2>${MONTH_PATTERN})[-/ ](?<year2>\\d{4})`,
    `|(?<name3>${MONTH_PATTERN})\\s+(?<day3>\\d{1,2})(?:,?\\s+(?<year3>\\d{4}))?)(?:[T_:,]\\s*|\\s+|$))?`,
    "(?:(?<hour>\\d{1,2}):(?<minute>\\d{2})(?::(?<second>\\d{2})(?:[.,](?<part>\\d{1,9}))?)?(?![\\d:])",
    "(?:\\s*(?<utc>Z|UTC|GMT)(?![a-z])|\\s*(?<sign>[+-])(?<hours>\\d{2}):?(?<minutes>\\d{2})(?!\\d))?)?",
  ].join(""),
  "giu",
);

/** Seconds or milliseconds since 1970, from 2001 on. */
const EPOCH_PATTERN = /(?<![\d.])(\d{10})(?:\.(\d{1,9})|(\d{3}))?(?![\d.])/g;

/** Parses all times in a text. Times with a date come first. */
export function parseTimes(text: string): readonly ParsedTime[] {
  const times: ParsedTime[] = [];
  for (const match of text.matchAll(TIME_PATTERN)) {
    const time = match[0] === "" ? null : toParsedTime(match[0].trim(), match.groups ?? {});
    if (time !== null) times.push(time);
  }
  for (const [all, seconds, part = "", ms] of times.length > 0 ? [] : text.matchAll(EPOCH_PATTERN)) {
    const at = Number(seconds) * 1000 + Number(ms ?? fractionToMs(part));
    const [year, month, day] = formatDate(at).split("-").map(Number);
    const length = part === "" && ms === undefined ? 1000 : 1;
    times.push({ text: all, date: { year, month, day }, ms: at % DAY_MS, length });
  }
  return times.sort((a, b) => Number(b.date !== null) - Number(a.date !== null) || a.length - b.length);
}

/** The ranges within `extent` that `time` can refer to: one per day if it has no date. */
export function matchingRanges(time: ParsedTime, extent: TimeRange): readonly TimeRange[] {
  return rangesAround(time, extent).filter((range) => overlap(range, extent));
}

/** Like {@linkcode matchingRanges}, but includes the candidates just before and after `extent`. */
export function rangesAround({ date, length, ms }: ParsedTime, extent: TimeRange): readonly TimeRange[] {
  if (!isDated(extent)) return [];
  const on = (day: number): TimeRange => ({ from: day + ms, to: day + ms + length - 1 });
  if (date === null) {
    const first = Math.floor(extent.from / DAY_MS) - 1;
    return Array.from({ length: Math.floor(extent.to / DAY_MS) - first + 2 }, (_, i) => on((first + i) * DAY_MS));
  }
  const { day, month, year } = date;
  const [first, last] = [extent.from, extent.to].map((at) => new Date(at).getUTCFullYear());
  const years = year === null ? Array.from({ length: last - first + 3 }, (_, i) => first - 1 + i) : [year];
  return years.map((year) => on(Date.UTC(year, month - 1, day)));
}

export function overlap(a: TimeRange, b: TimeRange): boolean {
  return a.from <= b.to && b.from <= a.to;
}

function toParsedTime(text: string, found: Readonly<Record<string, string | undefined>>): ParsedTime | null {
  const { hour, minute, part = "", second } = found;
  const date = parseDate(found);
  if (hour === undefined) return date === null ? null : { text, date, ms: 0, length: DAY_MS };
  const [hours, minutes, seconds] = [hour, minute, second ?? 0].map(Number);
  if (hours > 23 || minutes > 59 || seconds > 60) return null;
  const offset = Number(found.hours ?? 0) * 60 + Number(found.minutes ?? 0);
  const local = ((hours * 60 + minutes) * 60 + seconds) * 1000 + fractionToMs(part);
  const ms = local - (found.sign === "-" ? -offset : offset) * 60_000;
  const length = second === undefined ? 60_000 : part === "" ? 1000 : 10 ** Math.max(0, 3 - part.length);
  return { text, date, ms, length };
}

function parseDate(found: Readonly<Record<string, string | undefined>>): ParsedTime["date"] {
  const day = Number(found.day ?? found.day2 ?? found.day3 ?? 0);
  const name = found.name2 ?? found.name3;
  const month = name === undefined ? Number(found.month ?? 0) : MONTHS.indexOf(name.slice(0, 3).toLowerCase()) + 1;
  const year = found.year ?? found.year2 ?? found.year3;
  return day < 1 || day > 31 || month < 1 || month > 12
    ? null
    : { year: year === undefined ? null : Number(year), month, day };
}

/** Converts the fractional digits of a second to milliseconds. */
function fractionToMs(decimals: string): number {
  return Number(decimals.padEnd(3, "0").slice(0, 3));
}
