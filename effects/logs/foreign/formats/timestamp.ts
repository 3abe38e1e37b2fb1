// Finds the time of a log line.

/** Loggers put the time near the start of the line, after at most a host or container name. */
const MAX_PREFIX_CHARS = 160;

const MONTHS = "JanFebMarAprMayJunJulAugSepOctNovDec";

/** An optional date in ISO, Go, syslog or glog form, then a time of day with an optional offset. */
export const TIMESTAMP =
  /(?:(\d{4})[-/](\d\d)[-/](\d\d)[T ]|\b([A-Z][a-z]{2}) {1,2}(\d\d?) |\b[IWEFD](\d\d)(\d\d) |(?<![\d:]))(\d\d):(\d\d):(\d\d(?:[.,]\d{1,9})?)(?: ?([+-]\d\d):?(\d\d)\b)?/g;

const JSON_TIME = /"(?:ts|@?time(?:stamp)?|at)": ?(?:"([^"]{8,40})"|(\d{1,19}(?:\.\d{1,9})?)[,}])/;

/** The time in milliseconds, or null. A missing year is 1972, a missing date is January 1, and a missing offset is UTC. */
export function timeOf(line: string): number | null {
  const head = line.slice(0, MAX_PREFIX_CHARS);
  const brace = head.indexOf("{");
  const field = brace < 0 ? null : JSON_TIME.exec(line.length < 2_000 ? line : head);
  if (field?.[2] !== undefined) return epochMs(Number(field[2]));
  const text = field?.[1] ?? (brace < 0 ? head : head.slice(0, brace));
  if (!text.includes(":")) return null;
  let best: RegExpExecArray | null = null;
  // A collector's time may precede the program's own, which is the more precise one.
  TIMESTAMP.lastIndex = 0;
  for (let match; (match = TIMESTAMP.exec(text)) !== null;) {
    if (best === null || match[10].length > best[10].length) best = match;
  }
  if (best === null) return null;
  const [, year = 1972, month, day, monthName, syslogDay, glogMonth, glogDay, hour, minute, second, zone, zoneMinutes] =
    best;
  const monthIndex = monthName === undefined ? Number(month ?? glogMonth ?? 1) - 1 : MONTHS.indexOf(monthName) / 3;
  const offset = zone === undefined ? 0 : Number(zone) * 60 + Number(zone[0] + zoneMinutes);
  const date = Number(day ?? syslogDay ?? glogDay ?? 1);
  return Date.UTC(Number(year), monthIndex, date, Number(hour), Number(minute) - offset) +
    Number(second.replace(",", ".")) * 1_000;
}

/** Epoch times come in seconds, milliseconds, microseconds or nanoseconds. Small numbers are relative milliseconds. */
function epochMs(value: number): number {
  if (value < 1e9) return value;
  if (value < 1e11) return value * 1e3;
  return value < 1e14 ? value : value / (value < 1e17 ? 1e3 : 1e6);
}
