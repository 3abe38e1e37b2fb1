// Parses one line of a node's text log, as JSON or as `TIME LEVEL message key=value`. The line may have been wrapped by a log
// collector, such as Docker, journald or Kubernetes.
import { stripVTControlCharacters } from "node:util";
import type { NodeId } from "../../../core/entry.ts";

export interface LogEvent {
  /** Unix time in milliseconds, or NaN. The default logger writes no time. */
  readonly at: number;
  /** The node that logged the event, if the line names it. */
  readonly node: NodeId | null;
  readonly level: string;
  readonly message: string;
  /** The remaining structured fields. */
  readonly fields: Readonly<Record<string, unknown>>;
}

/** An event, a node's ready message, or null for a line that no node wrote. */
export type LogLine = LogEvent | { readonly ready: NodeId } | null;

const TEXT_LINE_PATTERN = /(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z) (debug|info|warn|error) +(.*)$/;
/** The level is padded to five characters. A collector's prefix ends in `:` or `|`, or in the flag of a Kubernetes line. */
const UNDATED_LINE_PATTERN = /^(|.*?(?:[:|\]]| [FP]|\d\d:\d\d:\d\d\S*) +)(debug|info |warn |error) (\S.*)$/;
const PREFIX_TIME_PATTERN = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)/;
const FIELD_PATTERN = / ([\w.]+)=("(?:[^"\\]|\\.)*"|[^\s"=]+)/g;

export function parseLogLine(text: string): LogLine {
  const line = stripVTControlCharacters(text);
  const begin = line.search(/\{"(?:time|level|ready|log|message)":/);
  if (begin >= 0) return fromJson(line.slice(begin, line.lastIndexOf("}") + 1));
  const ready = /\bNode (\d+) runs\. Peers: /.exec(line)?.[1];
  if (ready !== undefined) return { ready: Number(ready) };
  const [, prefix, paddedLevel, rest] = TEXT_LINE_PATTERN.exec(line) ?? UNDATED_LINE_PATTERN.exec(line) ?? [];
  if (prefix === undefined) return null;
  const time = PREFIX_TIME_PATTERN.exec(prefix)?.[0];
  const level = paddedLevel.trim();
  const end = rest.search(/ [\w.]+=(?:"|\S)/);
  const fields: Record<string, unknown> = {};
  for (const [, name, value] of end < 0 ? [] : rest.slice(end).matchAll(FIELD_PATTERN)) {
    fields[name] = parseFieldValue(value);
  }
  return toLogEvent({ ...fields, time, level, message: end < 0 ? rest : rest.slice(0, end) });
}

function fromJson(text: string): LogLine {
  let value: Record<string, unknown>;
  try {
    value = Object(JSON.parse(text));
  } catch {
    return null;
  }
  if (typeof value.log === "string") return parseLogLine(value.log.trimEnd()); // Docker's json-file log driver
  return value.ready === true && typeof value.id === "number" ? { ready: value.id } : toLogEvent(value);
}

function toLogEvent({ level, message, node, time, ...fields }: Readonly<Record<string, unknown>>): LogEvent | null {
  const at = typeof time === "string" ? Date.parse(time) : NaN;
  if ((time !== undefined && Number.isNaN(at)) || typeof level !== "string" || typeof message !== "string") return null;
  return { at, node: typeof node === "number" ? node : null, level, message, fields };
}

function parseFieldValue(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
