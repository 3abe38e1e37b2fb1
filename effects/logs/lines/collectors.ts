// Recognizes the text prefixes that Docker Compose, kubectl, syslog and similar log collectors put before a program's
// line, so that `LineRestorer` can remove them. `collector_records.ts` handles the collectors that wrap a line in JSON.
// Both return a `Collected`.

/** A program's output, and what its collector says about it. */
export interface Collected {
  /** The output, in the parts into which the collector has split it. Null if the collector has left it out. */
  readonly parts: readonly string[] | null;
  /** The text before it. */
  readonly prefix: string;
  /** The container or process that wrote it. Empty if the collector does not say. */
  readonly source: string;
  /** The collector's time in milliseconds, if it is not in the prefix. */
  readonly at: number | null;
  /** A process has several streams, whose parts may alternate. */
  readonly stream: string;
  /** Whether the line continues in the next output of the stream. */
  readonly isPartial: boolean;
  /** Whether the collector may drop lines, as under a rate limit. A container runtime's own files keep them all. */
  readonly isRelayed?: boolean;
  /** Whether the program itself may have printed the prefix, so that `source` need not be a process. */
  readonly mayBeOwn?: boolean;
  /** Whether journald has split the line here, which strips spaces. */
  readonly isStripped?: boolean;
}

/** Docker splits a line after this many bytes. */
const DOCKER_PART_BYTES = 16_384;

/** The most bytes of one UTF-8 character that can lie on one side of a split. */
const MAX_SPLIT_BYTES = 3;

/** Each such byte grows by two when it is replaced, at both ends of a part. */
const MAX_REPLACEMENT_GROWTH = 4 * MAX_SPLIT_BYTES;

const UTF_8 = new TextEncoder();

const DATE = String.raw`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d`;
const ISO_TIME = String.raw`${DATE}(?:\.\d{1,9})?(?:Z|[+-]\d\d:?\d\d)`;
/** Programs print times too, but rarely with the digits of Docker, kubectl and GitHub Actions. */
const PRECISE_TIME = String.raw`${DATE}\.\d{7,9}(?:Z|[+-]\d\d:\d\d) `;
const SYSLOG_TIME = String.raw`\p{L}{3} [ \d]\d \d\d:\d\d:\d\d(?:\.\d{1,9})?`;
const JOURNAL_TIME = String.raw`${ISO_TIME}|\w{3} ${DATE} \S{1,6}|\[ *\d+\.\d{6}\]|\d{10}\.\d{6}`;
const PROGRAM = String.raw`\S{1,255} [^\s[:]{1,255}`;

/** In each, the first group is the source. */
const PREFIXES: readonly RegExp[] = [
  // Docker Compose. Vitest begins its titles like that.
  String.raw`(?!std(?:out|err) )([A-Za-z][\w.-]{0,254}) +\|(?: |$)`,
  // kubectl --prefix
  String.raw`\[(pod/[^\s\]]{1,500})\] `,
  // The files of Kubernetes
  String.raw`${ISO_TIME} ()(?<stream>stdout|stderr) (?<tag>[PF])(?: |$)`,
  // journalctl and syslog
  String.raw`${SYSLOG_TIME} (${PROGRAM}(?:\[\d+\])?): `,
  String.raw`(?:${JOURNAL_TIME}) (${PROGRAM}\[\d+\]): `,
  // --timestamps
  `()${PRECISE_TIME}`,
].map((pattern) => new RegExp(`^${pattern}`, "u"));

/**
 * Prefixes that a program's own logger may have printed. Compose would pad the name with at least two spaces, and
 * syslog would have a host name instead of a level.
 */
const OWN_PREFIX = /\S \| ?$| (?:trace|debug|info|warn|warning|error) \S*[^\s\]]: $/i;

const PRECISE_TIMES = new RegExp(PRECISE_TIME, "g");

/** What journalctl prints for a line that is not valid text. */
const BLOB = /^\[[\d.]+[BKM] blob data\]$/;

/** Removes one prefix. Returns null if the line has none. */
export function withoutPrefix(line: string): Collected | null {
  for (const pattern of PREFIXES) {
    const match = pattern.exec(line);
    if (match === null) continue;
    const [prefix, source] = match;
    const { stream = "", tag } = match.groups ?? {};
    const rest = line.slice(prefix.length);
    const isTimestamp = pattern === PREFIXES.at(-1);
    const text = isTimestamp ? splitAtInnerTimes(rest, prefix) : [rest];
    const parts = BLOB.test(rest) ? null : text;
    const mayBeOwn = OWN_PREFIX.test(prefix);
    return { parts, prefix, source, at: null, stream, isPartial: tag === "P", isRelayed: tag === undefined, mayBeOwn };
  }
  return null;
}

/** `docker logs --timestamps` prints the time before each part of a long line. Recent versions repeat the first. */
function splitAtInnerTimes(text: string, firstTime: string): readonly string[] {
  const maxBytes = text.length * 4; // no character takes more in UTF-8
  if (maxBytes < DOCKER_PART_BYTES) return [text];
  const parts: string[] = [];
  let start = 0;
  for (const { 0: time, index } of text.matchAll(PRECISE_TIMES)) {
    if (time !== firstTime && !isDockerPart(text.slice(start, index))) continue;
    parts.push(text.slice(start, index));
    start = index + time.length;
  }
  return [...parts, text.slice(start)];
}

/** Whether `text` is as long as the parts into which Docker splits a line. */
export function isDockerPart(text: string): boolean {
  if (text.length === DOCKER_PART_BYTES) return true;
  if (text.length > DOCKER_PART_BYTES + MAX_SPLIT_BYTES) return false;
  // A character at the limit is moved to the next part, or its bytes become replacement characters at either end.
  const excess = UTF_8.encode(text).length - DOCKER_PART_BYTES;
  return excess >= -MAX_SPLIT_BYTES && excess <= MAX_REPLACEMENT_GROWTH;
}
