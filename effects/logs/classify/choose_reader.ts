// Detects whether a message log is in this library's format or in another implementation's.
//
// `FactCollector` gives each line to every reader, and records as a `Fact` which of them accept it. The rules then decide
// from those facts, and reading stops as soon as they can. "Native" is raftfold's own format, which `recordLog` writes and
// people may also type.
//
// The unclear cases are decided as follows:
// - If only RPCs follow a line that looks like a header, the log is another implementation's. Several such files that
//   each belong to another node are checked as one run.
// - A file without a header is checked by itself if each of its lines is valid in the native format.
// - An invalid line is an error, unless the log starts with `raftfold: test NAME`, or with a message that has
//   `candidateId` or `leaderId`. The whole log is then read as RPCs.
import { BadInput } from "../../base/input/bad_input.ts";
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import { SUPPORTED_FORMATS } from "../events/format_traits.ts";
import { statementOf } from "../events/statements.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { TestReader } from "../foreign/test_output/test_reader.ts";
import { isTraceLine } from "../foreign/test_output/trace_line.ts";
import { isDamagedMessage, isUnreadable, type LogEvent, NodeNames } from "../events/log_event.ts";
import {
  EMBEDDED_HEADER,
  endsLikeRecordedHeader,
  isRecordedLine,
  PROGRAM_STEP,
  RECORDED_HEADER_START,
  RECORDED_STEP,
  recordedHeaderStart,
} from "../native/log_line.ts";
import { isRecordedStep, LogReader } from "../native/log_reader.ts";
import { MixedRecorders } from "./mixed_recorders.ts";
import type { SavedLine } from "../lines/saved_line.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { orNull } from "../../base/or_null.ts";

export type ReaderChoice =
  | {
    readonly kind: "native";
    /** Whether `recordLog` wrote it, so that a killed process may have left half a line. */
    readonly isRecorded: boolean;
    /** Whether other programs' lines are among those of `recordLog`, or its header may be missing. */
    readonly skipsText: boolean;
  }
  | {
    readonly kind: "foreign";
    /** Why the log is not read as a native one, although it resembles one. */
    readonly note: string | null;
    /** Whether it has lines of `recordLog`, most of which this reader skips. */
    readonly hasRecordedLines: boolean;
  };

/** The error for a file without messages. */
export class NoMessages extends BadInput {
  constructor(message: string, readonly hasDamagedMessage: boolean) {
    super(message);
  }
}

/** `cause` says in a sentence why the messages that the file seems to have cannot be read. */
export function noMessagesError(file: string, cause = "", hasDamagedMessage = false): BadInput {
  return new NoMessages(
    `${file}: no Raft messages found. ${cause}${cause && " "}${SUPPORTED_FORMATS}.`,
    hasDamagedMessage,
  );
}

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
const RECORDED_INPUT = /"message\\*":\{\\*"type\\*":\\*"(?:Tick\\*",\\*"random|Persisted|Applied)\\*"/;
const NODE_LIST = /^[\s[{]*"nodes": ?\[/;
const GO_FAILURE = /^--- FAIL: |^panic: /;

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
export function* chooseReader(log: SavedLog, isStrict: boolean): Passes<ReaderChoice> {
  if (log.isMixed) return { kind: "native", isRecorded: true, skipsText: true };
  const facts = new FactCollector(log.name, isStrict);
  const { seen } = facts;
  yield* log.read((line) => {
    facts.take(line);
    return !isDecided(facts);
  });
  const isRecorded = seen.has("recordedHeader");
  const isCollected = seen.has("collected");
  if (seen.has("recordedStep") || (isRecorded && (isCollected || log.isRotated))) {
    const { hasOnlyUnrelatedText, hasStableSources, isProgramOutput, mixedLine } = yield* surveyRecordedLines(log);
    if (!hasStableSources) return foreignChoice(log, facts, isRecorded);
    if (mixedLine !== null) {
      return { kind: "foreign", note: `${log.describe(mixedLine)} ${MIXED_RECORDERS}`, hasRecordedLines: true };
    }
    if (hasOnlyUnrelatedText && isProgramOutput) return { kind: "native", isRecorded: true, skipsText: true };
    if (isRecorded && (isCollected || !seen.has("diskField"))) return foreignChoice(log, facts, true);
  }
  // A collector's output is rarely handwritten, so messages between peers alone do not make it a native log.
  const isNative = isCollected ? hasNativeInputs(facts) : isValidNative(facts) || isMistypedNative(facts);
  if (seen.has("diskField") || isNative) return { kind: "native", isRecorded, skipsText: false };
  if (hasForeignContent(facts)) return foreignChoice(log, facts, false);
  if (resemblesNative(facts)) return { kind: "native", isRecorded, skipsText: false };
  throw noMessagesError(log.name, facts.describeUnread(), seen.has("damagedMessage"));
}

const MIXED_RECORDERS = "shows that the lines of several recorders are mixed, so only the messages between peers " +
  "are checked. For the whole check, record with `numbered: true`, or save a file for each node.";

interface RecordedLines {
  /** The first line that shows that several recorders share a prefix. */
  readonly mixedLine: number | null;
  /** Whether the lines that `recordLog` did not write can be skipped without losing a message or a statement. */
  readonly hasOnlyUnrelatedText: boolean;
  /** Whether `recordLog` wrote the others. Without a header, they may also be handwritten in the same form. */
  readonly isProgramOutput: boolean;
  /** Whether the prefixes or records can name processes. They cannot if they contain a counter, for example. */
  readonly hasStableSources: boolean;
}

/** Each process of a node begins with a header, and a collector rarely loses more of them than this. */
const MAX_SOURCES_WITHOUT_HEADER = 2;

function* surveyRecordedLines(log: SavedLog): Passes<RecordedLines> {
  const native = new LogReader(log.name, { skipsText: true });
  const foreign = new ForeignReader();
  const seen = { header: false, ownInput: log.isRotated, needsHeader: log.isRotated, shorthand: false };
  let firstOutcome: string | undefined;
  const headerSources = new Set<string | null>();
  const sourcesByNode = new Map<string, Set<string | null>>();
  const isSafe = ({ source, text }: SavedLine): boolean => {
    if (isRecordedLine(text)) {
      seen.header ||= endsLikeRecordedHeader(text);
      seen.ownInput ||= RECORDED_INPUT.test(text) && (source !== null || PROGRAM_STEP.test(text));
      if (endsLikeRecordedHeader(text)) headerSources.add(source);
      const node = headerSources.has(source) ? undefined : RECORDED_STEP.exec(text)?.[1];
      if (node !== undefined) entryOf(sourcesByNode, node, () => new Set()).add(source);
      firstOutcome ??= OUTCOME.test(text) ? text : undefined;
      // The log of a single node needs no header if it begins with that node's start.
      seen.needsHeader ||= source !== null || PEER_MESSAGE.test(text) || (text === firstOutcome && isMidRun(text));
      return true;
    }
    seen.shorthand ||= NATIVE_START.test(text.slice(0, 100)) && text.endsWith("}") && text.includes("type");
    if (statementOf(text, Number) !== null) return orNull(() => native.take(text).length > 0) === true;
    foreign.take(text);
    return foreign.messages === 0;
  };
  let hasOnlyUnrelatedText = true;
  const mixed = new MixedRecorders();
  yield* log.read((line) => {
    mixed.take(line);
    hasOnlyUnrelatedText &&= isSafe(line);
    return hasOnlyUnrelatedText;
  });
  return {
    mixedLine: mixed.firstLine,
    hasOnlyUnrelatedText,
    hasStableSources: [...sourcesByNode.values()].every(({ size }) => size <= MAX_SOURCES_WITHOUT_HEADER),
    isProgramOutput: seen.header || (seen.ownInput && seen.needsHeader && !seen.shorthand),
  };
}

const PEER_MESSAGE = /"from":(\d+),"to":(?!\1,)/;

/** A line that shows how far its node has come: a state, or a report about a write or an apply. */
const OUTCOME = /"state":\{|"type":"(?:Persisted|Applied|\w+Response)"/;

/** Whether a program has logged this outcome, which cannot be the first of a new node. */
function isMidRun(outcome: string): boolean {
  return /^\{"node":\d+,"at":\d{12}/.test(outcome) && !/"state":\{|VoteResponse".*"term":1,|"index":1\b/.test(outcome);
}

/** Only the messages between peers are read then, so a native log gets a much weaker check. */
function foreignChoice(log: SavedLog, { seen }: Facts, isRecorded: boolean): ReaderChoice {
  const weakerCheck = "so the log is read as another implementation's, without ticks, disk writes and restarts.";
  const ownFile = "For the whole check, write it to a file of its own, or record with `numbered: true`.";
  const choice = (fact: Fact, text: string, hasRecordedLines: boolean): ReaderChoice => (
    { kind: "foreign", note: `${log.describe(seen.get(fact) ?? 1)} ${text}`, hasRecordedLines }
  );
  if (seen.has("lenientHeader") && !seen.has("invalidLenient") && !isRecorded) {
    const remedy = 'If it is meant to be a message log of raftfold, add "disk":"instant" to its header.';
    return choice("lenientHeader", `lists the nodes, but only RPCs follow, ${weakerCheck} ${remedy}`, false);
  }
  if (isRecorded || seen.has("embeddedHeader")) {
    const fact = isRecorded ? "recordedHeader" : "embeddedHeader";
    return choice(fact, `has the header of recordLog, but other text precedes it, ${weakerCheck} ${ownFile}`, true);
  }
  if (seen.has("localInput")) {
    const remedy = "If it is meant to be one, correct that line.";
    return choice("invalidLenient", `is not valid in a message log of raftfold, ${weakerCheck} ${remedy}`, false);
  }
  return seen.has("embeddedInput")
    ? choice("embeddedInput", `has a step of recordLog, but other text surrounds it, ${weakerCheck} ${ownFile}`, true)
    : { kind: "foreign", note: null, hasRecordedLines: false };
}

// ---- Rules ----

function isDecided(facts: Facts): boolean {
  const { seen } = facts;
  if (seen.has("diskField") || (seen.has("recordedHeader") && seen.has("recordedStep"))) return true;
  // Another implementation may list its nodes too, so only the whole log can tell.
  if (seen.has("lenientHeader") && !seen.has("invalidLenient") && !seen.has("header")) return isMistypedNative(facts);
  // Without a header, the paper's RPCs are another implementation's, unless the whole log is valid as a native one.
  if (!seen.has("invalidNative")) {
    if (seen.has("collected")) return seen.has("localInput") || (seen.has("foreignMessage") && !seen.has("header"));
    return seen.has("nativeMessage") && !seen.has("paperRpc");
  }
  return seen.has("header") || seen.has("foreignMessage") || seen.has("trace") || isMistypedNative(facts);
}

function isValidNative(facts: Facts): boolean {
  return (facts.seen.has("text") && !facts.seen.has("invalidNative")) || hasNativeInputs(facts);
}

/** Any implementation may log a list of its nodes and then RPCs, so the log must have more than that. */
function hasNativeInputs({ seen }: Facts): boolean {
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
    if (isInFirstObject && DISK_FIELD.test(text)) return this.#note("diskField", true);
    const stated = statementOf(text, Number)?.happened ?? null;
    const line = stated === null ? text : "";
    this.#note("finding", stated?.kind === "applied");
    this.#note("text", line.trim() !== "");
    this.#note("nativeStart", NATIVE_START.test(line.slice(0, 100)));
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

  #note(fact: Fact, holds: boolean): void {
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
      this.#note("storedState", events.some(({ happened }) => happened.kind === "state" && happened.state.term > 0));
      const hasLocalInput = events.some(({ happened }) => happened.kind === "message" && !("from" in happened.message));
      this.#note("localInput", hasLocalInput);
    } catch (error) {
      if (!(error instanceof RecordingError)) throw error;
      this.#note("invalidLenient", true);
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
