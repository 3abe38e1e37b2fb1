// Gives each line of a message log to every reader, and records as a `Fact` which of them accept it. The rules in
// `choose_reader.ts` decide the log's format from those facts.
//
// "Native" is raftfold's own format, which `recordLog` writes and people may also type. Its strict reader accepts only
// the exact form, and its lenient reader also remarks, quoted ids and any case.
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import { statementOf } from "../events/statements.ts";
import { TestReader } from "../foreign/test_output/test_reader.ts";
import { isTraceLine } from "../foreign/test_output/trace_line.ts";
import { isDamagedMessage, isUnreadable, type LogEvent, NodeNames } from "../events/log_event.ts";
import {
  EMBEDDED_HEADER,
  isRecordedLine,
  RECORDED_HEADER_START,
  RECORDED_STEP,
  recordedHeaderStart,
} from "../native/log_line.ts";
import { isRecordedStep, LogReader } from "../native/log_reader.ts";
import type { SavedLine } from "../lines/saved_line.ts";

export function describeCut(width: number): string {
  return `The lines seem to be cut or wrapped at ${width} characters. Save the output to a file, without a console.`;
}

/** The native format also accepts the paper's names. */
const PAPER_FIELD = /"(?:candidateId|leaderId)"/;

/** A message whose type is written as in the native format. */
const NATIVE_MESSAGE =
  /^[\s[]*\{.{0,200}"type": ?"(?:RequestVote|Append|Heartbeat|InstallSnapshot|Campaign|Tick|Propose)/;

/** A header and a message that are meant to be native, with any quotes, or pasted as a Markdown quote or list. */
const LOOSE_HEADER = /^[\s[>*\d.)-]{0,20}\{\s?["'“]?nodes["'”]?\s?:/i;

const LOOSE_MESSAGE =
  /\btype["'”]?\s?:\s?["'“]?(?:RequestVote|Append|Heartbeat|InstallSnapshot|Campaign|Tick|Propose)/i;

/** The start of a line that only a native log is likely to have. */
const NATIVE_START = /^[\s[]*\{?\W?(?:nodes?|type|version|voters)["']?:/;

/** The field of a native header that `recordLog` always writes, beside `nodes` or on a line of its own. */
const DISK_FIELD = /^[\s[]*(?:\{(?=.*"nodes").*)?"disk"\s*:\s*"(?:logged|instant)"/i;

/** An input that only `recordLog` logs, anywhere in a line or in one of its strings. */
export const RECORDED_INPUT = /"message\\*":\{\\*"type\\*":\\*"(?:Tick\\*",\\*"random|Persisted|Applied)\\*"/;

const NODE_LIST = /^[\s[{]*"nodes": ?\[/;

const GO_FAILURE = /^--- FAIL: |^panic: /;

const MAX_START_CHARS = 100;

export function startsLikeNative(line: string): boolean {
  return NATIVE_START.test(line.slice(0, MAX_START_CHARS));
}

/** What one line shows. */
export type Fact =
  | "text"
  | "nativeStart"
  /** The strict native reader has accepted a header, a state or a message. */
  | "header"
  | "nativeMessage"
  | "invalidNative"
  /** The reader that allows remarks, quoted ids and any case has accepted a header. */
  | "lenientHeader"
  /** It has accepted the state of a node that is not new. */
  | "storedState"
  /** It has accepted an input that no peer sends, such as a tick. The log of a simulator may have those too. */
  | "localInput"
  | "invalidLenient"
  /** The first object has the field `disk` of a native header. */
  | "diskField"
  /** A whole line is the header of `recordLog`, and the text before it has neither messages nor tests. */
  | "recordedHeader"
  /** The same for one of its steps. After a header, the step must be the next line with a message. */
  | "recordedStep"
  /** A collector has handled the line. */
  | "collected"
  | "foreignMessage"
  | "protobuf"
  /** An RPC with the paper's fields, before any header. */
  | "paperRpc"
  | "damagedMessage"
  /** An applied command, a traced step or a failed test, which is worth a report even without a message. */
  | "finding"
  // The others are collected only once the log is not valid as a native one.
  | "unreadable"
  | "marker"
  | "embeddedHeader"
  | "embeddedInput"
  | "trace"
  | "nodeList"
  | "looseHeader"
  | "looseMessage"
  | "nativeType"
  /** A vote request with neither a candidate nor a last entry, which relies on the native format's defaults. */
  | "nativeDefaults";

export interface Facts {
  /** The facts so far, each with the first line that shows it. */
  readonly seen: ReadonlyMap<Fact, number>;
  /** The facts of the latest line. */
  readonly latest: ReadonlySet<Fact>;
}

export function hasForeignContent({ seen }: Facts): boolean {
  return seen.has("foreignMessage") || seen.has("finding");
}

/** Gives each line to all readers. */
export class FactCollector implements Facts {
  readonly seen = new Map<Fact, number>();
  readonly latest = new Set<Fact>();
  readonly #native: LogReader;
  readonly #lenient: LogReader;
  readonly #foreign = new ForeignReader();
  /** Reads the text before the first line of `recordLog`, to find out whether it is the output of tests. */
  readonly #banner = new TestReader(new ForeignReader(), new NodeNames());
  #line = 0;
  /** A sentence about the first line that is certainly lost. */
  #loss: string | null = null;

  constructor(file: string, isStrict: boolean) {
    // What people may type in a native log, such as an extra field, is also usual in the log of another implementation.
    this.#native = new LogReader(file, { isStrict: true });
    this.#lenient = new LogReader(file, { isStrict });
  }

  take(saved: SavedLine): void {
    const { interruption, source, text } = saved;
    this.#line = saved.line;
    this.latest.clear();
    if (interruption?.isCertain) this.#loss ??= `On line ${saved.line}, ${interruption.cause}.`;
    this.#note("collected", source !== null);
    this.#readAsRecorded(saved);
    const isInFirstObject = !this.seen.has("lenientHeader") && !this.seen.has("invalidLenient");
    // That decides, and such a header may hold a long log, which need not be parsed here.
    if (isInFirstObject && DISK_FIELD.test(text)) return this.#note("diskField");
    const stated = statementOf(text, Number)?.happened ?? null;
    // A statement is valid in every format, so the readers below get a blank line in its place.
    const line = stated === null ? text : "";
    this.#note("finding", stated?.kind === "applied");
    this.#note("text", line.trim() !== "");
    this.#note("nativeStart", startsLikeNative(line));
    const events = this.#readAsForeign(line, saved);
    if (!this.seen.has("invalidNative")) this.#readAsNative(line);
    if (!this.seen.has("invalidLenient")) this.#readLeniently(text);
    if (this.seen.has("invalidNative")) this.#readLoosely(line, events);
  }

  /** Why a file without messages may still have some, as a sentence. */
  describeUnread(): string {
    const { cutWidth } = this.#foreign;
    const unreadable = this.seen.get("unreadable");
    const recorded = this.seen.get("embeddedHeader") ?? this.seen.get("embeddedInput");
    if (recorded !== undefined) {
      return `Line ${recorded} has a line of recordLog inside other text. Write those lines to a file of their own.`;
    }
    if (cutWidth !== null) return describeCut(cutWidth);
    if (unreadable === undefined) return this.#loss ?? "";
    return `Line ${unreadable} looks like one, but its nodes or fields are not recognized. ` +
      "A message must name its sender and its receiver.";
  }

  /** A host that logs to its standard output may print other lines first. */
  #readAsRecorded(line: SavedLine): void {
    const { text } = line;
    if (this.seen.has("recordedHeader")) return this.#note("recordedStep", text.search(RECORDED_STEP) === 0);
    const hasTests = this.#banner.hasOutput || this.#banner.tests.length > 0;
    if (hasTests || hasForeignContent(this)) return;
    const isHeader = text.startsWith(RECORDED_HEADER_START) && recordedHeaderStart(text) >= 0;
    this.#note("recordedHeader", isHeader);
    this.#note("recordedStep", !this.seen.has("lenientHeader") && isRecordedStep(text));
    if (!isRecordedLine(text)) this.#banner.take(text, line);
  }

  #note(fact: Fact, holds: boolean = true): void {
    if (!holds) return;
    this.latest.add(fact);
    if (!this.seen.has(fact)) this.seen.set(fact, this.#line);
  }

  #readAsForeign(line: string, origin: SavedLine): readonly LogEvent[] {
    const events = this.#foreign.take(line, origin);
    const { format, messages } = this.#foreign;
    const hasAnyHeader = this.seen.has("header") || this.seen.has("looseHeader");
    this.#note("foreignMessage", messages > 0);
    this.#note("protobuf", messages > 0 && (format === "tinykv" || format === "etcd"));
    this.#note("paperRpc", messages > 0 && !hasAnyHeader && PAPER_FIELD.test(line));
    this.#note("finding", format === "etcd-trace");
    this.#note("damagedMessage", events.some(isDamagedMessage));
    return events;
  }

  #readAsNative(line: string): void {
    try {
      this.#note("header", this.#native.take(line).length > 0);
      this.#note("nativeMessage", this.#native.messages > 0);
    } catch (error) {
      if (!(error instanceof RecordingError)) throw error;
      this.#note("invalidNative");
    }
  }

  #readLeniently(line: string): void {
    try {
      const events = this.#lenient.take(line);
      if (events.length === 0) return;
      // The other rules decide about a log without a header.
      this.#note("invalidLenient", this.#lenient.isStartAssumed);
      if (this.#lenient.isStartAssumed) return;
      this.#note("lenientHeader");
      this.#note("diskField", this.#lenient.disk !== null);
      this.#note("storedState", events.some(({ happened }) => happened.kind === "state" && happened.state.term > 0));
      const hasLocalInput = events.some(({ happened }) => happened.kind === "message" && !("from" in happened.message));
      this.#note("localInput", hasLocalInput);
    } catch (error) {
      if (!(error instanceof RecordingError)) throw error;
      this.#note("invalidLenient");
    }
  }

  #readLoosely(line: string, events: readonly LogEvent[]): void {
    const lacksLastEntry = events.some(({ happened }) => happened.kind === "rpc" && happened.rpc.gap === "noLastEntry");
    this.#note("unreadable", events.some(isUnreadable));
    this.#note("marker", !this.seen.has("header") && line.startsWith("raftfold: test"));
    this.#note("embeddedHeader", EMBEDDED_HEADER.test(line));
    this.#note("embeddedInput", RECORDED_INPUT.test(line));
    this.#note("trace", isTraceLine(line));
    this.#note("finding", this.latest.has("trace") || GO_FAILURE.test(line));
    this.#note("nodeList", NODE_LIST.test(line));
    this.#note("looseHeader", LOOSE_HEADER.test(line));
    this.#note("looseMessage", LOOSE_MESSAGE.test(line));
    this.#note("nativeType", NATIVE_MESSAGE.test(line));
    this.#note("nativeDefaults", lacksLastEntry && !/candidate|"cid"/i.test(line));
  }
}
