// Recognizes what log collectors put around a program's line, so that `LineRestorer` can remove it. Docker Compose,
// kubectl and syslog add a text prefix. Docker's files, `journalctl -o json` and `go test -json` wrap the line in a
// JSON record. Both forms are returned as a `Collected`.
import { isObject } from "../../json/struct.ts";
import { decodeWithEscapes } from "../../base/input/escaped_bytes.ts";
import { parseJson } from "../../base/parse_json.ts";
import { orNull } from "../../base/or_null.ts";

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

/** `go test -json` splits a line after 1,024 bytes or more, and never within a character. */
const MIN_GO_PART_BYTES = 1_000;

const UTF_8 = new TextEncoder();

// ---- Prefixes ----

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
    let parts: readonly string[] | null = null;
    if (!BLOB.test(rest)) parts = isTimestamp ? splitAtInnerTimes(rest, prefix) : [rest];
    const mayBeOwn = OWN_PREFIX.test(prefix);
    return { parts, prefix, source, at: null, stream, isPartial: tag === "P", isRelayed: tag === undefined, mayBeOwn };
  }
  return null;
}

/** `docker logs --timestamps` prints the time before each part of a long line. Recent versions repeat the first. */
function splitAtInnerTimes(text: string, firstTime: string): readonly string[] {
  if (text.length < DOCKER_PART_BYTES / 4) return [text];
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
function isDockerPart(text: string): boolean {
  if (text.length === DOCKER_PART_BYTES) return true;
  if (text.length > DOCKER_PART_BYTES + MAX_SPLIT_BYTES) return false;
  // A character at the limit is moved to the next part, or its bytes become replacement characters at either end.
  const excess = UTF_8.encode(text).length - DOCKER_PART_BYTES;
  return excess >= -MAX_SPLIT_BYTES && excess <= MAX_REPLACEMENT_GROWTH;
}

// ---- Records ----

type JsonRecord = Readonly<Record<string, unknown>>;

const MAY_BE_RECORD = /^\{"(?:Time|Action)":|"log": ?"|"MESSAGE" ?:/;
const GO_TEST_START = /^\{"(?:Time|Action)":/;
const DOCKER_FIELD = /^(?:log|stream|time|attrs)$/;
const JOURNAL_FIELD = /^(?:[A-Z_][A-Z\d_]*|time)$/;

/** How Docker and journalctl begin their records. */
export const RECORD_START: RegExp = /^\{"(?:log|__CURSOR)":"/;

/** Unwraps the JSON records of one log. */
export class RecordReader {
  /** Docker keeps the line break, so a record without one is partial. Other tools write its field without it. */
  #hasLineBreaks = false;

  /** Returns null if the line is not a record. */
  read(line: string): Collected | null {
    if (!line.startsWith("{") || !MAY_BE_RECORD.test(line)) return null;
    const record = orNull((): unknown => parseJson(line));
    // An object with a term is a message, whatever its other fields are called.
    if (!isObject(record) || "term" in record || "Term" in record) return null;
    return this.#readDocker(record) ?? readJournal(record) ?? (GO_TEST_START.test(line) ? readGoTest(record) : null);
  }

  #readDocker({ log, stream = "", time, ...others }: JsonRecord): Collected | null {
    const hasStream = stream === "stdout" || stream === "stderr";
    if (typeof log !== "string" || !(hasStream || hasOnly(others, DOCKER_FIELD))) return null;
    const isEnded = log.endsWith("\n");
    this.#hasLineBreaks ||= isEnded;
    return {
      parts: [isEnded ? log.slice(0, -1) : log],
      prefix: "",
      source: Object.keys(others).length === 0 ? "" : JSON.stringify(others),
      at: typeof time === "string" ? Date.parse(time) || null : null,
      stream: String(stream),
      isPartial: !isEnded && (this.#hasLineBreaks || isDockerPart(log)),
    };
  }
}

function readJournal(record: JsonRecord): Collected | null {
  const { __REALTIME_TIMESTAMP: micros, _HOSTNAME: host, _PID: pid, CONTAINER_ID: container, MESSAGE: message } =
    record;
  if (message === undefined || isObject(message) || !hasOnly(record, JOURNAL_FIELD)) return null;
  // A line with colors is a list of bytes. Without --all, one of over 4,096 bytes is null.
  const text = Array.isArray(message) ? decodeWithEscapes(Uint8Array.from(message)) : message;
  return {
    parts: typeof text === "string" ? [text] : null,
    prefix: "",
    source: [host, container ?? pid, record.CONTAINER_NAME ?? record._SYSTEMD_UNIT, record.SYSLOG_IDENTIFIER].join(),
    at: Number(micros) / 1_000 || null,
    stream: String(record.PRIORITY),
    isRelayed: true,
    isStripped: record._LINE_BREAK === "line-max",
    isPartial: record._LINE_BREAK === "line-max" ||
      (record.CONTAINER_PARTIAL_MESSAGE === "true" && record.CONTAINER_PARTIAL_LAST !== "true"),
  };
}

function readGoTest({ Action: action, Output: output = "" }: JsonRecord): Collected | null {
  if (typeof action !== "string" || typeof output !== "string") return null;
  const isPartial = !output.endsWith("\n") && UTF_8.encode(output).length >= MIN_GO_PART_BYTES;
  return { parts: [isPartial ? output : output.trimEnd()], prefix: "", source: "", at: null, stream: "", isPartial };
}

function hasOnly(record: JsonRecord, field: RegExp): boolean {
  return Object.keys(record).every((name) => field.test(name));
}
