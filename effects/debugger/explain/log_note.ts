// A note is a warning or an error from a node's text log, as `explain --logs` shows it. `log_notes.ts` collects the notes.
import type { NodeId } from "../../../core/entry.ts";
import { formatTime, type TimeRange } from "./format_time.ts";
import type { LogEvent } from "./log_line.ts";

const MAX_SHOWN_CHARS = 500;

/** A log message and its repetitions. */
export interface LogNote {
  /** The node that logged the message, if known. */
  readonly node: NodeId | null;
  readonly level: string;
  /** The message with the fields of its first occurrence. */
  readonly text: string;
  /** The time of the first occurrence, or NaN. */
  readonly at: number;
  /** The file of a message without a time. The default logger names no node either. */
  readonly file?: string | undefined;
  /** The type of finding that the message reports, if any. */
  readonly finding: string | null;
  /** The duration of that finding, or else the time of the line. */
  readonly range: TimeRange;
  count: number;
}

/** The note for a warning or an error. A line that reports a finding has the finding's start and duration in its fields. */
export function noteOf({ at, fields, level, message, node }: LogEvent, file: string | undefined): LogNote {
  const finding = typeof fields.finding === "string" ? fields.finding : null;
  const since = typeof fields.since === "string" ? Date.parse(fields.since) : NaN;
  const from = Number.isNaN(since) ? at : since;
  const range = { from, to: typeof fields.ms === "number" && finding !== null ? from + fields.ms : at };
  const details = finding === null ? formatFields(fields) : "";
  const text = displayText(details === "" ? message : `${message.replace(/\.$/, "")}${details}`);
  return { node, level, text, at, file: Number.isNaN(at) ? file : undefined, finding, range, count: 1 };
}

/** Formats a note: `00:46:16.163 log of node 1: <message> (ms 227), 3 times.` */
export function formatNote({ at, count, file, node, text }: LogNote, extent: TimeRange | null): string {
  const when = extent === null || Number.isNaN(at) ? "" : `${formatTime(at, extent)} `;
  const whose = node === null ? file ?? "a log" : `log of node ${node}`;
  const times = count === 1 ? "" : `, ${count} times`;
  return `${when}${whose}: ${text.replace(/\.$/, "")}${times}${text.endsWith("…") ? "" : "."}`;
}

function formatFields(fields: LogEvent["fields"]): string {
  const all = Object.entries(fields).map(([name, value]) =>
    `${name} ${typeof value === "string" ? value : JSON.stringify(value)}`
  );
  return all.length === 0 ? "" : ` (${all.join(", ")})`;
}

export function displayText(text: string): string {
  return text.length > MAX_SHOWN_CHARS ? `${text.slice(0, MAX_SHOWN_CHARS)}…` : text;
}
