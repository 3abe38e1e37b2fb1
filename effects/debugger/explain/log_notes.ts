// Groups the warnings and errors in the nodes' text logs by the incident that they coincide with, for `explain --logs`. The
// incidents are the findings of the recordings. Lines about a full disk or a differing replica are collected separately,
// because they are findings of their own. Memory is bounded: repeated lines are counted, and distinct lines are limited.
import type { NodeId } from "../../../core/entry.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import type { TimeRange } from "./format_time.ts";
import { overlap } from "./parse_time.ts";
import { type ReplicaAlarm, replicaAlarmIn } from "./replica_alarms.ts";
import { type LogEvent, parseLogLine } from "./log_line.ts";
import { DiskHistory } from "./disk_history.ts";
import { displayText, type LogNote, noteOf } from "./log_note.ts";

/** The maximum number of distinct messages kept per incident. */
const MAX_DISTINCT_MESSAGES = 100;
/** The tolerated difference between recording times and log timestamps. */
const MARGIN_MS = 1_000;

/** An incident: its time range and the affected nodes. */
export interface LogIncident extends TimeRange {
  readonly nodes: readonly NodeId[];
  readonly finding: string;
}

/** What the lines of a file have shown so far. */
interface FileReading {
  readonly file: string | undefined;
  /** The node that writes the file. */
  node: NodeId | null;
  /** The time of the latest line that had one. */
  lastAt: number | null;
  /** The first line of a crash, until the next event dates it. */
  crashMessage: string | null;
  hasEvent: boolean;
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
  readonly #disks = new DiskHistory();
  readonly #incidents: readonly LogIncident[];
  readonly #notesByIncident: readonly Map<string, LogNote>[];
  readonly #elsewhere = new Map<string, LogNote>();
  readonly #examined: TimeRange;
  readonly #alarms = new Map<string, ReplicaAlarm>();

  /** Lines outside the time range `examined` are ignored. */
  constructor(incidents: readonly LogIncident[], examined: TimeRange) {
    this.#incidents = incidents;
    this.#examined = examined;
    this.#notesByIncident = incidents.map(() => new Map());
  }

  /** The messages for incident `index`: errors first, then those of the affected nodes. */
  of(index: number): readonly LogNote[] {
    return sortNotes(this.#notesByIncident[index], this.#incidents[index].nodes);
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
    return this.#disks.findings().filter(({ from, to }) => overlap({ from, to: to ?? Infinity }, this.#examined));
  }

  /** Reads the lines of one file, in order. */
  async read(batches: AsyncIterable<readonly string[]>, file?: string): Promise<void> {
    const reading: FileReading = { file, node: null, lastAt: null, crashMessage: null, hasEvent: false };
    for await (const lines of batches) {
      for (const text of lines) if (text.trim() !== "") this.#readLine(text, reading);
    }
    if (reading.hasEvent) this.#flushCrash(reading, NaN);
  }

  #readLine(text: string, reading: FileReading): void {
    const line = parseLogLine(text);
    if (line === null) {
      this.foreign++;
      if (reading.crashMessage === null && CRASH_MESSAGE.test(text)) reading.crashMessage = text.trim();
      return;
    }
    this.known++;
    if ("ready" in line) {
      reading.node = line.ready;
      return;
    }

    this.#flushCrash(reading, line.at);
    reading.node = line.node ?? reading.node;
    reading.hasEvent = true;
    const { at } = line;
    if (Number.isNaN(at)) this.undated++;
    else {
      reading.lastAt = at;
      this.extent = { from: Math.min(at, this.extent?.from ?? at), to: Math.max(at, this.extent?.to ?? at) };
      this.#disks.observe(line);
    }
    if (line.level === "warn" || line.level === "error") this.#addEvent({ ...line, node: reading.node }, reading.file);
  }

  /** A crash message has no timestamp, so it is dated between the previous line and the next, which has the time `nextAt`. */
  #flushCrash(reading: FileReading, nextAt: number): void {
    const { crashMessage, lastAt, node } = reading;
    if (crashMessage === null) return;
    reading.crashMessage = null;
    const from = lastAt ?? nextAt;
    const range = { from, to: Number.isNaN(nextAt) ? from : nextAt };
    const file = Number.isNaN(from) ? reading.file : undefined;
    const text = displayText(crashMessage);
    this.#addNote({ node, level: "error", text, at: from, range, file, finding: null, count: 1 }, crashMessage);
  }

  #addEvent(event: LogEvent, file: string | undefined): void {
    const { at, fields, message } = event;
    const alarm = replicaAlarmIn(message);
    this.#addAlarm(alarm ?? replicaAlarmIn(fields.why), at);
    if (alarm === null) this.#addNote(noteOf(event, file), message);
  }

  #addAlarm(alarm: ReplicaAlarm | null, at: number): void {
    const cause = alarm?.finding.cause;
    if (alarm === null || cause?.type !== "Alert" || this.#alarms.size >= MAX_DISTINCT_MESSAGES) return;
    const key = `${cause.node} ${cause.code}`;
    if (this.#isWanted({ from: at, to: at }) && !this.#alarms.has(key)) this.#alarms.set(key, alarm);
  }

  /** A line without a time may belong to any range. */
  #isWanted(range: TimeRange): boolean {
    return Number.isNaN(range.from + range.to) || overlap(range, this.#examined);
  }

  /** Files a note under the incident that it belongs to. Notes with the same `kind` count as repetitions. */
  #addNote(note: LogNote, kind: string): void {
    if (!this.#isWanted(note.range)) return;
    const concurrent = this.#incidents.flatMap((incident, i) =>
      overlap(note.range, { from: incident.from - MARGIN_MS, to: incident.to + MARGIN_MS }) ? [{ i, ...incident }] : []
    );
    const ofNode = concurrent.filter(({ nodes }) => note.node !== null && nodes.includes(note.node));
    // Skip findings that the recordings already show.
    if (note.finding !== null && ofNode.some(({ finding }) => finding === note.finding)) return;
    // A finding about an otherwise unaffected node is a separate incident.
    const [incident] = ofNode.length > 0 || note.finding !== null ? ofNode : concurrent;
    countNote(incident === undefined ? this.#elsewhere : this.#notesByIncident[incident.i], note, kind);
  }
}

/** Matches the output of a crashing process. A node's own stop error is excluded, because the node also logs it. */
const CRASH_MESSAGE =
  /\b(?:uncaught|fatal|panic|out of memory|heap limit|segmentation fault|killed|core dumped|oom)\b|^error: (?!The node has stopped)/i;

function countNote(notes: Map<string, LogNote>, note: LogNote, kind: string): void {
  // Without times, only their fields tell the stops of several starts apart.
  const what = Number.isNaN(note.at) ? note.text : kind;
  const identity = note.finding === null ? what : `${note.finding} ${note.range.from}`;
  const key = `${note.node ?? note.file} ${note.level} ${identity}`;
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
