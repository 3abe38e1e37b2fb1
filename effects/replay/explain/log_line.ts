// Parses the text and JSON log lines of `serve`, ignoring prefixes added by log collectors.
import type { NodeId } from "../../../core/entry.ts";

/** An event in the log of a node. */
export interface LogEvent {
  /** Unix time in milliseconds. */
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
const FIELD_PATTERN = / ([\w.]+)=("(?:[^"\\]|\\.)*"|[^\s"=]+)/g;
// deno-lint-ignore no-control-regex
const ANSI_COLORS = /\x1b\[\d*m/g;

export function parseLogLine(text: string): LogLine {
  const line = text.includes("\x1b") ? text.replaceAll(ANSI_COLORS, "") : text;
  const begin = line.search(/\{"(?:time|level|ready|log|message)":/);
  if (begin >= 0) return fromJson(line.slice(begin, line.lastIndexOf("}") + 1));
  const ready = /\bNode (\d+) runs\. Peers: /.exec(line)?.[1];
  if (ready !== undefined) return { ready: Number(ready) };
  const [, time, level, rest] = TEXT_LINE_PATTERN.exec(line) ?? [];
  if (time === undefined) return null;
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
  if (Number.isNaN(at) || typeof level !== "string" || typeof message !== "string") return null;
  return { at, node: typeof node === "number" ? node : null, level, message, fields };
}

function parseFieldValue(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
