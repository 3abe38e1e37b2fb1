// Groups the warnings and errors in node logs by the incident that they coincide with. Memory is bounded: repeated
// lines are counted, and the number of distinct lines is limited.
import { stripVTControlCharacters } from "node:util";
import type { NodeId } from "../../../core/entry.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { formatTime, type TimeRange } from "./format_time.ts";
import { overlap } from "./parse_time.ts";
import { type ReplicaAlarm, replicaAlarmIn } from "./replica_alarms.ts";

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

/** The maximum number of distinct messages kept per incident. */
const MAX_DISTINCT_MESSAGES = 100;
/** The tolerated difference between recording times and log timestamps. */
const MARGIN_MS = 1_000;
const MAX_SHOWN_CHARS = 500;

/** An incident: its time range and the affected nodes. */
export interface LogIncident extends TimeRange {
  readonly nodes: readonly NodeId[];
  readonly finding: string;
}

/** Collects log messages for each incident, and those that match no incident. */
export class LogNotes {
  /** The number of lines written by nodes. */
  known = 0;
  /** The number of those that have no time. */
  undated = 0;
  /** The number of unrecognized lines. */
  foreign = 0;
  /** From the earliest to the latest line read. */
  extent: TimeRange | null = null;
  /** When a node reported the disk of `node` as nearly full, or with null, that no disk is. */
  readonly #diskEvents: { readonly node: NodeId | null; readonly at: number; readonly what: string }[] = [];
  readonly #subjects: readonly LogIncident[];
  readonly #notes: readonly Map<string, LogNote>[];
  readonly #elsewhere = new Map<string, LogNote>();
  readonly #whole: TimeRange;
  readonly #alarms = new Map<string, ReplicaAlarm>();

  /** Lines outside the time range `whole` are ignored. */
  constructor(subjects: readonly LogIncident[], whole: TimeRange) {
    this.#subjects = subjects;
    this.#whole = whole;
    this.#notes = subjects.map(() => new Map());
  }

  /** The messages for incident `index`: errors first, then those of the affected nodes. */
  of(index: number): readonly LogNote[] {
    return sortNotes(this.#notes[index], this.#subjects[index].nodes);
  }

  /** Incidents that appear only in the logs, and messages that match no incident. */
  get elsewhere(): readonly LogNote[] {
    return sortNotes(this.#elsewhere, []);
  }

  /** The first alarm of each kind about each node's replica. */
  get alarms(): readonly ReplicaAlarm[] {
    return [...this.#alarms.values()];
  }

  /** The times when a voter's disk blocked writes. Every node logs them, and no recording shows them. */
  get fullDisks(): readonly Finding[] {
    const periods: { readonly node: NodeId; readonly from: number; to: number | null; readonly what: string }[] = [];
    for (const { at, node, what } of this.#diskEvents.toSorted((a, b) => a.at - b.at)) {
      const open = periods.filter(({ to }) => to === null);
      if (node === null) { for (const period of open) period.to = at; }
      else if (!open.some((period) => period.node === node)) periods.push({ node, from: at, to: null, what });
    }
    return periods.filter(({ from, to }) => overlap({ from, to: to ?? Infinity }, this.#whole))
      .map(({ from, node, to, what }) => ({
        cause: { type: "Alert", node, what, code: "DiskFull" },
        from,
        to,
        effects: [],
      }));
  }

  /** Reads the lines of one file, in order. */
  async read(lines: AsyncIterable<readonly string[]>, file?: string): Promise<void> {
    let node: NodeId | null = null;
    let last: number | null = null;
    let dying: string | null = null;
    let hasEvent = false;
    for await (const some of lines) {
      for (const text of some) {
        if (text.trim() === "") continue;
        const line = parseLogLine(text);
        if (line === null) {
          this.foreign++;
          // A crash message has no timestamp, so it is dated between the surrounding lines.
          if (dying === null && CRASH_MESSAGE.test(text)) dying = text.trim();
          continue;
        }
        this.known++;
        if ("ready" in line) {
          node = line.ready;
          continue;
        }
        const isDated = !Number.isNaN(line.at);
        if (dying !== null) {
          this.#died(dying, node, { from: last ?? line.at, to: isDated ? line.at : last ?? NaN }, file);
        }
        dying = null;
        node = line.node ?? node;
        hasEvent = true;
        if (isDated) {
          last = line.at;
          this.extent = {
            from: Math.min(last, this.extent?.from ?? last),
            to: Math.max(last, this.extent?.to ?? last),
          };
          this.#trackDisks(line);
        } else this.undated++;
        if (line.level === "warn" || line.level === "error") this.#take({ ...line, node }, file);
      }
    }
    if (dying !== null && hasEvent) this.#died(dying, node, { from: last ?? NaN, to: last ?? NaN }, file);
  }

  #trackDisks({ at, fields, message }: LogEvent): void {
    const { code, member } = fields.code === undefined ? legacyDiskFields(message) : fields;
    const consequence = code === "DiskLow" ? "it falls behind" : "writes that add data are rejected";
    const what = `its disk is nearly full, so ${consequence}`;
    if (code === "DiskFull" || code === "DiskLow") this.#diskEvents.push({ node: Number(member), at, what });
    else if (code === "DiskFreed") this.#diskEvents.push({ node: null, at, what });
  }

  #take(event: LogEvent, file: string | undefined): void {
    const { at, fields, level, message, node } = event;
    const alarm = replicaAlarmIn(message);
    this.#takeAlarm(alarm ?? replicaAlarmIn(fields.why), at);
    if (alarm !== null) return;
    const finding = typeof fields.finding === "string" ? fields.finding : null;
    const since = typeof fields.since === "string" ? Date.parse(fields.since) : NaN;
    const from = Number.isNaN(since) ? at : since;
    const range = { from, to: typeof fields.ms === "number" && finding !== null ? from + fields.ms : at };
    const details = finding === null ? formatFields(fields) : "";
    this.#note({
      node,
      level,
      text: displayText(details === "" ? message : `${message.replace(/\.$/, "")}${details}`),
      at,
      file: Number.isNaN(at) ? file : undefined,
      finding,
      range,
      count: 1,
    }, message);
  }

  #takeAlarm(alarm: ReplicaAlarm | null, at: number): void {
    const cause = alarm?.finding.cause;
    if (alarm === null || cause?.type !== "Alert" || this.#alarms.size >= MAX_DISTINCT_MESSAGES) return;
    const key = `${cause.node} ${cause.code}`;
    if (this.#isWanted({ from: at, to: at }) && !this.#alarms.has(key)) this.#alarms.set(key, alarm);
  }

  #died(text: string, node: NodeId | null, range: TimeRange, file: string | undefined): void {
    const place = { at: range.from, range, file: Number.isNaN(range.from) ? file : undefined };
    this.#note({ node, level: "error", text: displayText(text), ...place, finding: null, count: 1 }, text);
  }

  /** A line without a time may belong to any range. */
  #isWanted(range: TimeRange): boolean {
    return Number.isNaN(range.from + range.to) || overlap(range, this.#whole);
  }

  #note(note: LogNote, kind: string): void {
    if (!this.#isWanted(note.range)) return;
    const then = this.#subjects.flatMap((subject, i) =>
      overlap(note.range, { from: subject.from - MARGIN_MS, to: subject.to + MARGIN_MS }) ? [{ i, ...subject }] : []
    );
    const own = then.filter(({ nodes }) => note.node !== null && nodes.includes(note.node));
    // Skip findings that the recordings already show.
    if (note.finding !== null && own.some(({ finding }) => finding === note.finding)) return;
    // A finding about an otherwise unaffected node is a separate incident.
    const [subject] = own.length > 0 || note.finding !== null ? own : then;
    countNote(subject === undefined ? this.#elsewhere : this.#notes[subject.i], note, kind);
  }
}

/** Formats a note: `00:46:16.163 log of node 1: <message> (ms 227), 3 times.` */
export function formatNote({ at, count, file, node, text }: LogNote, extent: TimeRange | null): string {
  const when = extent === null || Number.isNaN(at) ? "" : `${formatTime(at, extent)} `;
  const whose = node === null ? file ?? "a log" : `log of node ${node}`;
  const times = count === 1 ? "" : `, ${count} times`;
  return `${when}${whose}: ${text.replace(/\.$/, "")}${times}${text.endsWith("…") ? "" : "."}`;
}

/** Matches the output of a crashing process. A node's own stop error is excluded, because the node also logs it. */
const CRASH_MESSAGE =
  /\b(?:uncaught|fatal|panic|out of memory|heap limit|segmentation fault|killed|core dumped|oom)\b|^error: (?!The node has stopped)/i;

function countNote(notes: Map<string, LogNote>, note: LogNote, kind: string): void {
  // Without times, only their fields tell the stops of several starts apart.
  const what = note.finding !== null ? `${note.finding} ${note.range.from}` : Number.isNaN(note.at) ? note.text : kind;
  const key = `${note.node ?? note.file} ${note.level} ${what}`;
  const known = notes.get(key);
  if (known !== undefined) known.count++;
  else if (notes.size < MAX_DISTINCT_MESSAGES) notes.set(key, { ...note });
}

function sortNotes(notes: ReadonlyMap<string, LogNote>, nodes: readonly NodeId[]): readonly LogNote[] {
  const rank = ({ finding, level, node }: LogNote): number => {
    if (level === "error") return 0;
    if (finding !== null) return 1;
    return node !== null && nodes.includes(node) ? 2 : 3;
  };
  return [...notes.values()].sort((a, b) => rank(a) - rank(b) || a.at - b.at);
}

function formatFields(fields: LogEvent["fields"]): string {
  const all = Object.entries(fields).map(([name, value]) =>
    `${name} ${typeof value === "string" ? value : JSON.stringify(value)}`
  );
  return all.length === 0 ? "" : ` (${all.join(", ")})`;
}

function displayText(text: string): string {
  return text.length > MAX_SHOWN_CHARS ? `${text.slice(0, MAX_SHOWN_CHARS)}…` : text;
}

/** The logs of older releases have only this text, which can no longer change. */
function legacyDiskFields(text: string): LogEvent["fields"] {
  const member = /^A disk is nearly full.* Node (\d+) has only/.exec(text)?.[1];
  if (member !== undefined) return { code: "DiskFull", member };
  return text.startsWith("No disk blocks writes") ? { code: "DiskFreed" } : {};
}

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
