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

/** `2026-12-18`, `18/Dec/2026` and `Dec 18, 2026`. Group names must be unique, so they are numbered. */
const DATE_FORMS = [
  "(?<year>\\d{4})[-/.](?<month>\\d{1,2})[-/.](?<day>\\d{1,2})",
  `(?<day2>\\d{1,2})[-/ ](?<name2>${MONTH_PATTERN})[-/ ](?<year2>\\d{4})`,
  `(?<name3>${MONTH_PATTERN})\\s+(?<day3>\\d{1,2})(?:,?\\s+(?<year3>\\d{4}))?`,
];
const DATE = `(?:${DATE_FORMS.join("|")})(?:[T_:,]\\s*|\\s+|$)`;
const TIME_OF_DAY =
  "(?<hour>\\d{1,2}):(?<minute>\\d{2})(?::(?<second>\\d{2})(?:[.,](?<fraction>\\d{1,9}))?)?(?![\\d:])";
const ZONE = "\\s*(?:Z|UTC|GMT)(?![a-z])|\\s*(?<sign>[+-])(?<zoneHours>\\d{2}):?(?<zoneMinutes>\\d{2})(?!\\d)";

/** Every part is optional, so the pattern also matches the empty string. */
const TIME_PATTERN = new RegExp(`(?<![\\d:.])(?:${DATE})?(?:${TIME_OF_DAY}(?:${ZONE})?)?`, "giu");

/** Seconds or milliseconds since 1970, from 2001 on. */
const EPOCH_PATTERN = /(?<![\d.])(\d{10})(?:\.(\d{1,9})|(\d{3}))?(?![\d.])/g;

/** Parses all times in a text. Times with a date come first. */
export function parseTimes(text: string): readonly ParsedTime[] {
  const times: ParsedTime[] = [];
  for (const match of text.matchAll(TIME_PATTERN)) {
    const time = match[0] === "" ? null : toParsedTime(match[0].trim(), match.groups ?? {});
    if (time !== null) times.push(time);
  }
  if (times.length === 0) times.push(...Array.from(text.matchAll(EPOCH_PATTERN), fromEpoch));
  return times.sort((a, b) => Number(b.date !== null) - Number(a.date !== null) || a.length - b.length);
}

function fromEpoch([text, seconds, fraction = "", ms]: RegExpExecArray): ParsedTime {
  const at = Number(seconds) * 1000 + Number(ms ?? fractionToMs(fraction));
  const [year, month, day] = formatDate(at).split("-").map(Number);
  const length = fraction === "" && ms === undefined ? 1000 : 1;
  return { text, date: { year, month, day }, ms: at % DAY_MS, length };
}

/** The ranges within `extent` that `time` can refer to: one per day if it has no date. */
export function matchingRanges(time: ParsedTime, extent: TimeRange): readonly TimeRange[] {
  return rangesAround(time, extent).filter((range) => overlap(range, extent));
}

/** Like {@linkcode matchingRanges}, but includes the candidates just before and after `extent`. */
export function rangesAround({ date, length, ms }: ParsedTime, extent: TimeRange): readonly TimeRange[] {
  if (!isDated(extent)) return [];
  const rangeOnDay = (day: number): TimeRange => ({ from: day + ms, to: day + ms + length - 1 });
  if (date === null) {
    const days = integersAround(Math.floor(extent.from / DAY_MS), Math.floor(extent.to / DAY_MS));
    return days.map((day) => rangeOnDay(day * DAY_MS));
  }
  const { day, month, year } = date;
  const [first, last] = [extent.from, extent.to].map((at) => new Date(at).getUTCFullYear());
  const years = year === null ? integersAround(first, last) : [year];
  return years.map((year) => rangeOnDay(Date.UTC(year, month - 1, day)));
}

/** The integers from `first - 1` to `last + 1`. */
function integersAround(first: number, last: number): readonly number[] {
  return Array.from({ length: last - first + 3 }, (_, i) => first - 1 + i);
}

export function overlap(a: TimeRange, b: TimeRange): boolean {
  return a.from <= b.to && b.from <= a.to;
}

function toParsedTime(text: string, groups: Readonly<Record<string, string | undefined>>): ParsedTime | null {
  const { hour, minute, fraction = "", second } = groups;
  const date = parseDate(groups);
  if (hour === undefined) return date === null ? null : { text, date, ms: 0, length: DAY_MS };
  const [hours, minutes, seconds] = [hour, minute, second ?? 0].map(Number);
  if (hours > 23 || minutes > 59 || seconds > 60) return null;
  const offset = Number(groups.zoneHours ?? 0) * 60 + Number(groups.zoneMinutes ?? 0);
  const local = ((hours * 60 + minutes) * 60 + seconds) * 1000 + fractionToMs(fraction);
  const ms = local - (groups.sign === "-" ? -offset : offset) * 60_000;
  const length = second === undefined ? 60_000 : fraction === "" ? 1000 : 10 ** Math.max(0, 3 - fraction.length);
  return { text, date, ms, length };
}

function parseDate(groups: Readonly<Record<string, string | undefined>>): ParsedTime["date"] {
  const day = Number(groups.day ?? groups.day2 ?? groups.day3 ?? 0);
  const name = groups.name2 ?? groups.name3;
  const month = name === undefined ? Number(groups.month ?? 0) : MONTHS.indexOf(name.slice(0, 3).toLowerCase()) + 1;
  const year = groups.year ?? groups.year2 ?? groups.year3;
  return day < 1 || day > 31 || month < 1 || month > 12
    ? null
    : { year: year === undefined ? null : Number(year), month, day };
}

/** Converts the fractional digits of a second to milliseconds. */
function fractionToMs(decimals: string): number {
  return Number(decimals.padEnd(3, "0").slice(0, 3));
}
