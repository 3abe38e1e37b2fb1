// Detects whether a message log is in this library's format or in another implementation's.
import * as O from "fp-ts/lib/Option.js";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { ForeignReader } from "./foreign/foreign_reader.ts";
import { RecordingError } from "../recording/record.ts";
import { SUPPORTED_FORMATS } from "./formats.ts";
import { statementOf } from "./statements.ts";
import { isTraceLine, TestReader } from "./test_output.ts";
import { isUnreadable, type LogEvent, NodeNames } from "./log_event.ts";
import { RECORDED_HEADER_START, recordedHeaderStart } from "./native/log_line.ts";
import { isRecordedLine, LogReader, RECORDED_STEP } from "./native/log_reader.ts";
import type { StatedLogs } from "./native/stated_logs.ts";

/** One pass over the lines of a file, which avoids holding its text in memory. */
export interface Pass {
  /** Whether invalid UTF-8 is an error. Other programs' logs may contain any bytes. */
  readonly isStrict: boolean;
  /** Returns false to end the pass early. */
  readonly take: (line: string) => boolean;
}

/** The error for a file without messages. */
export class NoMessages extends BadInput {
  constructor(message: string, readonly hasDamagedMessage: boolean) {
    super(message);
  }
}

export function noMessagesError(file: string, unreadableLine = 0, hasDamagedMessage = false): BadInput {
  const near = unreadableLine === 0
    ? ""
    : ` Line ${unreadableLine} looks like one, but its nodes or fields are not recognized. A message must name its sender and its receiver.`;
  return new NoMessages(`${file}: no Raft messages found.${near} ${SUPPORTED_FORMATS}.`, hasDamagedMessage);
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
/** The header of `recordLog`, after a prefix or a banner. */
const EMBEDDED_HEADER = /\{"version":"1\.\d+","nodes":\[/;
const MAX_BANNER_LINES = 100;
const NODE_LIST = /^[\s[{]*"nodes": ?\[/;
const GO_FAILURE = /^--- FAIL: |"Action":"fail"|^panic: /;

/** What one line shows. */
type Fact =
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
  /** A whole line is the header of `recordLog`, and the text before it has neither messages nor tests. */
  | "headerAfterBanner"
  /** The next line with a message is one of `recordLog` too. */
  | "stepAfterBanner"
  | "trace"
  | "nodeList"
  | "looseHeader"
  | "looseMessage"
  | "nativeType"
  /** A vote request with neither a candidate nor a last entry, which relies on the native format's defaults. */
  | "nativeDefaults";

interface Facts {
  /** The facts so far, each with the first line that shows it. */
  readonly seen: ReadonlyMap<Fact, number>;
  /** The facts of the latest line. */
  readonly latest: ReadonlySet<Fact>;
}

/**
 * The first message decides the format. A log that is meant to be native stays native even if it is invalid, because the
 * other readers would skip the lines that they do not know and report a clean run.
 *
 * With `isStrict`, it is not enough for a native log to be valid once remarks and quoted ids are allowed.
 */
export function* chooseReader(
  file: string,
  names: NodeNames,
  statedLogs: StatedLogs,
  isStrict: boolean,
): Generator<Pass, LogReader | ForeignReader> {
  const facts = new FactCollector(file, isStrict);
  yield {
    isStrict: false,
    take: (text) => {
      facts.take(text);
      return !isDecided(facts);
    },
  };
  if (facts.seen.has("stepAfterBanner")) {
    const skipsText = yield* hasOnlyUnrelatedText(file);
    return skipsText ? new LogReader(file, { statedLogs, skipsText }) : foreignReader(file, names, facts);
  }
  if (facts.seen.has("diskField") || isValidNative(facts) || isMistypedNative(facts)) {
    return new LogReader(file, { statedLogs });
  }
  if (hasForeignContent(facts)) return foreignReader(file, names, facts);
  if (resemblesNative(facts)) return new LogReader(file, { statedLogs });
  throw noMessagesError(file, facts.seen.get("unreadable"), facts.seen.has("damagedMessage"));
}

/** Whether the lines that `recordLog` did not write can be skipped without losing a message or a statement. */
function* hasOnlyUnrelatedText(file: string): Generator<Pass, boolean> {
  const [native, foreign] = [new LogReader(file, { skipsText: true }), new ForeignReader()];
  const isSafe = (line: string): boolean => {
    if (isRecordedLine(line)) return true;
    if (statementOf(line, Number) !== null) return O.exists(Boolean)(O.tryCatch(() => native.take(line).length > 0));
    foreign.take(line);
    return foreign.messages === 0;
  };
  let areAllSafe = true;
  yield { isStrict: false, take: (line) => areAllSafe &&= isSafe(line) };
  return areAllSafe;
}

/** Only the messages between peers are read then, so a native log gets a much weaker check. */
function foreignReader(file: string, names: NodeNames, { seen }: Facts): ForeignReader {
  const reader = new ForeignReader(names);
  const weakerCheck = "so the log is read as another implementation's, without ticks, disk writes and restarts.";
  if (seen.has("lenientHeader") && !seen.has("invalidLenient")) {
    reader.notes.push(
      `${file}:${seen.get("lenientHeader")} lists the nodes, but only RPCs follow, ${weakerCheck} ` +
        'If it is meant to be a message log of raftfold, add "disk":"instant" to its header.',
    );
  } else if (seen.has("embeddedHeader")) {
    reader.notes.push(
      `${file}:${seen.get("embeddedHeader")} has the header of recordLog, but other text precedes it, ${weakerCheck} ` +
        "For the whole check, write it to a file of its own.",
    );
  } else if (seen.has("localInput")) {
    reader.notes.push(
      `${file}:${seen.get("invalidLenient")} is not valid in a message log of raftfold, ${weakerCheck} ` +
        "If it is meant to be one, correct that line.",
    );
  }
  return reader;
}

// ---- Rules ----

function isDecided(facts: Facts): boolean {
  const { seen } = facts;
  if (seen.has("diskField") || seen.has("stepAfterBanner")) return true;
  // Another implementation may list its nodes too, so only the whole log can tell.
  if (seen.has("lenientHeader") && !seen.has("invalidLenient") && !seen.has("header")) return isMistypedNative(facts);
  // Without a header, the paper's RPCs are another implementation's, unless the whole log is valid as a native one.
  if (!seen.has("invalidNative")) return seen.has("nativeMessage") && !seen.has("paperRpc");
  return seen.has("header") || seen.has("foreignMessage") || seen.has("trace") || isMistypedNative(facts);
}

function isValidNative({ seen }: Facts): boolean {
  if (seen.has("text") && !seen.has("invalidNative")) return true;
  // Any implementation may log a list of its nodes and then RPCs, so the log must have more than that.
  return (seen.has("localInput") || seen.has("storedState")) && !seen.has("invalidLenient");
}

function isMistypedNative(facts: Facts): boolean {
  const { seen } = facts;
  const beganAsRpcs = seen.has("paperRpc") && seen.has("header");
  if (!seen.has("invalidNative") || seen.has("marker") || beganAsRpcs) return false;
  return followsHeader(facts) || followsLooseHeader(facts) || isReadableOnlyAsNative(facts);
}

/** After a header, a line with the paper's fields is a typing error. Only protobuf messages cannot be one. */
function followsHeader({ latest, seen }: Facts): boolean {
  return seen.has("header") && !latest.has("protobuf");
}

function followsLooseHeader({ latest, seen }: Facts): boolean {
  return seen.has("looseHeader") && !seen.has("foreignMessage") && latest.has("looseMessage");
}

function isReadableOnlyAsNative({ latest, seen }: Facts): boolean {
  return !seen.has("header") && latest.has("nativeType") &&
    (seen.has("nodeList") || latest.has("unreadable") || latest.has("nativeDefaults"));
}

function hasForeignContent({ seen }: Facts): boolean {
  return seen.has("foreignMessage") || seen.has("finding");
}

function resemblesNative({ seen }: Facts): boolean {
  return seen.has("nativeStart") && !seen.has("marker");
}

// ---- Facts ----

/** Gives each line to all readers. */
class FactCollector implements Facts {
  readonly seen = new Map<Fact, number>();
  readonly latest = new Set<Fact>();
  readonly #native: LogReader;
  readonly #lenient: LogReader;
  readonly #foreign = new ForeignReader();
  readonly #banner = new TestReader(new ForeignReader(), new NodeNames());
  #line = 0;

  constructor(file: string, isStrict: boolean) {
    // What people may type in a native log, such as an extra field, is also usual in the log of another implementation.
    this.#native = new LogReader(file, { isStrict: true });
    this.#lenient = new LogReader(file, { isStrict });
  }

  take(text: string): void {
    this.#line++;
    this.latest.clear();
    const isInFirstObject = !this.seen.has("lenientHeader") && !this.seen.has("invalidLenient");
    // That decides, and such a header may hold a long log, which need not be parsed here.
    if (isInFirstObject && DISK_FIELD.test(text)) return this.#note("diskField", true);
    const stated = statementOf(text, Number)?.happened ?? null;
    const line = stated === null ? text : "";
    this.#note("finding", stated !== null && "applied" in stated);
    this.#note("text", line.trim() !== "");
    this.#note("nativeStart", NATIVE_START.test(line.slice(0, 100)));
    const events = this.#readAsForeign(line);
    if (!this.seen.has("invalidNative")) this.#readAsNative(line);
    if (!this.seen.has("invalidLenient")) this.#readLeniently(text);
    if (this.seen.has("invalidNative")) this.#readLoosely(line, events);
    this.#note("stepAfterBanner", this.seen.has("headerAfterBanner") && RECORDED_STEP.test(text));
    if (this.#line <= MAX_BANNER_LINES) this.#readAsBanner(text);
  }

  /** A host that logs to its standard output may print other lines first. */
  #readAsBanner(line: string): void {
    const isHeader = line.startsWith(RECORDED_HEADER_START) && recordedHeaderStart(line) === 0;
    if (!isHeader) return void this.#banner.take(line);
    const hasTests = this.#banner.hasOutput || this.#banner.tests.length > 0;
    const hasBanner = (this.seen.get("invalidLenient") ?? Infinity) < this.#line;
    this.#note("headerAfterBanner", hasBanner && !hasTests && !hasForeignContent(this));
  }

  #note(fact: Fact, holds: boolean): void {
    if (!holds) return;
    this.latest.add(fact);
    if (!this.seen.has(fact)) this.seen.set(fact, this.#line);
  }

  #readAsForeign(line: string): readonly LogEvent[] {
    const events = this.#foreign.take(line);
    const { format, messages } = this.#foreign;
    const hasAnyHeader = this.seen.has("header") || this.seen.has("looseHeader");
    this.#note("foreignMessage", messages > 0);
    this.#note("protobuf", messages > 0 && (format === "tinykv" || format === "etcd"));
    this.#note("paperRpc", messages > 0 && !hasAnyHeader && PAPER_FIELD.test(line));
    this.#note("finding", format === "etcd-trace");
    // Any other line that mentions an RPC may be debug output.
    this.#note("damagedMessage", events.some((event) => isUnreadable(event) && event.resembles?.length !== 0));
    return events;
  }

  #readAsNative(line: string): void {
    try {
      this.#note("header", this.#native.take(line).length > 0);
      this.#note("nativeMessage", this.#native.messages > 0);
    } catch (error) {
      if (!(error instanceof RecordingError)) throw error;
      this.#note("invalidNative", true);
    }
  }

  #readLeniently(line: string): void {
    try {
      const events = this.#lenient.take(line);
      if (events.length === 0) return;
      // The other rules decide about a log without a header.
      this.#note("invalidLenient", this.#lenient.isStartAssumed);
      if (this.#lenient.isStartAssumed) return;
      this.#note("lenientHeader", true);
      this.#note("diskField", this.#lenient.disk !== null);
      this.#note("storedState", events.some(({ happened }) => "state" in happened && happened.state.term > 0));
      this.#note("localInput", events.some(({ happened }) => "message" in happened && !("from" in happened.message)));
    } catch (error) {
      if (!(error instanceof RecordingError)) throw error;
      this.#note("invalidLenient", true);
    }
  }

  #readLoosely(line: string, events: readonly LogEvent[]): void {
    const lacksLastEntry = events.some(({ happened }) => "rpc" in happened && happened.rpc.gap === "noLastEntry");
    this.#note("unreadable", events.some(isUnreadable));
    this.#note("marker", !this.seen.has("header") && line.startsWith("raftfold: test"));
    this.#note("embeddedHeader", EMBEDDED_HEADER.test(line));
    this.#note("trace", isTraceLine(line));
    this.#note("finding", this.latest.has("trace") || GO_FAILURE.test(line));
    this.#note("nodeList", NODE_LIST.test(line));
    this.#note("looseHeader", LOOSE_HEADER.test(line));
    this.#note("looseMessage", LOOSE_MESSAGE.test(line));
    this.#note("nativeType", NATIVE_MESSAGE.test(line));
    this.#note("nativeDefaults", lacksLastEntry && !/candidate|"cid"/i.test(line));
  }
}
