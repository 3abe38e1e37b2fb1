// Unwraps the JSON records in which log collectors store a program's lines: Docker's files, `journalctl -o json` and
// `go test -json`. Each splits a long line into several records in its own way, so the result says whether the line
// continues. `collectors.ts` handles the collectors that add a text prefix.
import { isObject } from "../../json/struct.ts";
import { decodeWithEscapes } from "../../base/input/escaped_bytes.ts";
import { parseJson } from "../../base/parse_json.ts";
import { orNull } from "../../base/or_null.ts";
import { type Collected, isDockerPart } from "./collectors.ts";

type JsonRecord = Readonly<Record<string, unknown>>;

const MAY_BE_RECORD = /^\{"(?:Time|Action)":|"log": ?"|"MESSAGE" ?:/;

const GO_TEST_START = /^\{"(?:Time|Action)":/;

const DOCKER_FIELD = /^(?:log|stream|time|attrs)$/;

const JOURNAL_FIELD = /^(?:[A-Z_][A-Z\d_]*|time)$/;

/** `go test -json` splits a line after 1,024 bytes or more, and never within a character. */
const MIN_GO_PART_BYTES = 1_000;

/** How Docker and journalctl begin their records. */
export const RECORD_START: RegExp = /^\{"(?:log|__CURSOR)":"/;

const UTF_8 = new TextEncoder();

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
