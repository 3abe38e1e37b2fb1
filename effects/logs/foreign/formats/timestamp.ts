// Finds the time of a line in another program's log: in a JSON field such as `ts`, or else in the text before the
// message. Times only order and space the events, so a missing date or zone needs no more than a consistent default.

/** Loggers put the time near the start of the line, after at most a host or container name. */
const MAX_PREFIX_CHARS = 160;

const MONTHS = "JanFebMarAprMayJunJulAugSepOctNovDec";

/** The dates `2027-01-02 ` or `2027/01/02 `, syslog's `Jan  2 `, and glog's `I0102 `. */
const ISO_DATE = String.raw`(\d{4})[-/](\d\d)[-/](\d\d)[T ]`;
const SYSLOG_DATE = String.raw`\b([A-Z][a-z]{2}) {1,2}(\d\d?) `;
const GLOG_DATE = String.raw`\b[IWEFD](\d\d)(\d\d) `;
const NO_DATE = String.raw`(?<![\d:])`;
const TIME_OF_DAY = String.raw`(\d\d):(\d\d):(\d\d(?:[.,]\d{1,9})?)`;
const ZONE = String.raw`(?: ?([+-]\d\d):?(\d\d)\b)?`;

/** An optional date, then a time of day with an optional offset. */
export const TIMESTAMP: RegExp = new RegExp(
  `(?:${ISO_DATE}|${SYSLOG_DATE}|${GLOG_DATE}|${NO_DATE})${TIME_OF_DAY}${ZONE}`,
  "g",
);

/** The group of `TIMESTAMP` that has the seconds and their fraction. */
const SECONDS_GROUP = 10;

/** A leap year, so that a date without a year may be February 29. */
const DEFAULT_YEAR = 1972;

/** Captures either a string or a number. */
const JSON_TIME = /"(?:ts|@?time(?:stamp)?|at)": ?(?:"([^"]{8,40})"|(\d{1,19}(?:\.\d{1,9})?)[,}])/;

/** In a longer line, only the start is searched for `JSON_TIME`. */
const MAX_JSON_CHARS = 2_000;

/** The time in milliseconds, or null. A missing date is January 1, and a missing offset is UTC. */
export function timeOf(line: string): number | null {
  const head = line.slice(0, MAX_PREFIX_CHARS);
  const brace = head.indexOf("{");
  if (brace < 0) return parseTimestamp(head);

  const [, text, number] = JSON_TIME.exec(line.length < MAX_JSON_CHARS ? line : head) ?? [];
  if (number !== undefined) return epochMs(Number(number));
  return parseTimestamp(text ?? head.slice(0, brace));
}

/** A collector's time may precede the program's own, so the timestamp with the most digits is used. */
function parseTimestamp(text: string): number | null {
  if (!text.includes(":")) return null;
  let best: RegExpExecArray | null = null;
  TIMESTAMP.lastIndex = 0;
  for (let match = TIMESTAMP.exec(text); match !== null; match = TIMESTAMP.exec(text)) {
    if (best === null || match[SECONDS_GROUP].length > best[SECONDS_GROUP].length) best = match;
  }
  return best === null ? null : toMilliseconds(best);
}

function toMilliseconds(match: RegExpExecArray): number {
  const [, year, month, day, monthName, syslogDay, glogMonth, glogDay, hour, minute, second, zone, zoneMinutes] = match;
  const monthIndex = monthName === undefined ? Number(month ?? glogMonth ?? 1) - 1 : MONTHS.indexOf(monthName) / 3;
  const dayOfMonth = Number(day ?? syslogDay ?? glogDay ?? 1);
  // The sign of the zone's hours also applies to its minutes.
  const offsetMinutes = zone === undefined ? 0 : Number(zone) * 60 + Number(zone[0] + zoneMinutes);
  const minutes = Number(minute) - offsetMinutes;
  const startOfMinute = Date.UTC(Number(year ?? DEFAULT_YEAR), monthIndex, dayOfMonth, Number(hour), minutes);
  return startOfMinute + Number(second.replace(",", ".")) * 1_000;
}

/** Epoch times come in seconds, milliseconds, microseconds or nanoseconds. Small numbers are relative milliseconds. */
function epochMs(value: number): number {
  if (value < 1e9) return value;
  if (value < 1e11) return value * 1e3;
  if (value < 1e14) return value;
  return value < 1e17 ? value / 1e3 : value / 1e6;
}
