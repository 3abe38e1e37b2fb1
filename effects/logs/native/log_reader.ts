// Reads a message log in raftfold's own format, and turns each line into events. `recordLog` writes that format, and
// people may also type it by hand. `log_line.ts` has the syntax of its lines.
//
// `recorded_objects.ts` finds the JSON objects, and `node_roster.ts` keeps the nodes. This file decides what each
// object is: a header, a state, a message, or a disruption such as a stop.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { listInWords } from "../../base/words.ts";
import { parseJson } from "../../base/parse_json.ts";
import { type LoggedDisruption, type Malformed, Message, type Node, optionsInVersion } from "../../recorder/mod.ts";
import { decodeEvent } from "./event_line.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import type { JsonObject } from "./json_objects.ts";
import type { JsonCodec } from "../../json/values.ts";
import { STATEMENT_FORMS, statementOf } from "../events/statements.ts";
import type { Interruption, LineOrigin, NativeEvent, NativeHappened } from "../events/native_event.ts";
import {
  decodeLine,
  type DiskMode,
  type EventLine,
  eventLineCodec,
  HEADER_EXAMPLE,
  headerCodec,
  isRecordedLine,
  MESSAGE_EXAMPLE,
  RECORDED_STEP,
} from "./log_line.ts";
import { plainMessage } from "./plain_message.ts";
import { isRemark } from "./shorthand.ts";
import { withPlainSpelling } from "./plain_spelling.ts";
import { StatedLogs } from "./stated_logs.ts";
import { isObject, previewJson, UNKNOWN_FIELD } from "../../json/struct.ts";
import { orNull } from "../../base/or_null.ts";
import { splitHeader } from "./split_header.ts";
import { completeMessage, isId } from "./complete_message.ts";
import { RecordedObjects } from "./recorded_objects.ts";
import { type LogHeader, NodeRoster } from "./node_roster.ts";

/** Whether a line is a step or a state of `recordLog`, and not another implementation's message in the same envelope. */
export function isRecordedStep(text: string): boolean {
  if (text.search(RECORDED_STEP) !== 0) return false;
  const line: JsonObject["value"] | null = orNull(() => parseJson(text));
  return line !== null && (line.message === undefined || E.isRight(Message.decode(line.message)));
}

/** The limit of a `Date`. */
const MAX_TIME_MS = 8.64e15;

/** Each ignored field costs another attempt to decode its line. */
const MAX_IGNORED_FIELDS = 20;

export interface LogReaderOptions {
  /** Whether to refuse quoted ids, unknown fields and types in another case. */
  readonly isStrict?: boolean;
  /** Whether `recordLog` wrote the log, but not every line of it. Its first header may be missing too. */
  readonly skipsText?: boolean;
  /** The readers of several files share one instance. */
  readonly statedLogs?: StatedLogs;
  /** What the error says about other formats, if the first line is not of this one. */
  readonly otherFormats?: string;
  /** For a log in several files. */
  readonly locate?: (line: number) => { readonly file: string; readonly line: number };
}

export class LogReader {
  readonly format = "raftfold";
  skippedLines = 0;
  messages = 0;
  /** 0 while there is none. */
  firstMessageLine = 0;
  /** The header's `disk` field, if present. */
  disk: DiskMode | null = null;
  /** Whether a header says that the source of the log lacks steps. */
  isPartial = false;
  /** Null unless the header says that the log states them. */
  disruptions: LoggedDisruption[] | null = null;
  /** The unknown fields that were ignored, each with its first line. */
  readonly ignoredFields = new Map<string, number>();
  /** Whether some line states the voters or an applied command. */
  hasStatements = false;
  /** Whether some line shows an invalid call of `step`. */
  hasMalformed = false;
  /** Whether a collector may have dropped lines anywhere. */
  isRelayed = false;
  readonly #locate: NonNullable<LogReaderOptions["locate"]>;
  readonly #isStrict: boolean;
  readonly #otherFormats: string | undefined;
  readonly skipsText: boolean;
  /** Whether the latest header has the fields that `recordLog` always writes. */
  #hasRecordedHeader = false;
  readonly #objects = new RecordedObjects((reason, line) => this.#failure(reason, line));
  readonly #roster: NodeRoster;
  #linesRead = 0;
  /** The first line of the current object. */
  #line = 1;
  /** The last index of the latest append on each link, by receiver and sender. */
  readonly #appended = new Map<NodeId, Map<NodeId, number>>();

  /** `file` is used in error messages. */
  constructor(
    file: string,
    { isStrict = false, skipsText = false, statedLogs = new StatedLogs(), locate, otherFormats }: LogReaderOptions = {},
  ) {
    this.#roster = new NodeRoster(statedLogs, (reason) => this.#failure(reason));
    this.#isStrict = isStrict;
    this.#otherFormats = otherFormats;
    this.skipsText = skipsText;
    this.#locate = locate ?? ((line) => ({ file, line }));
  }

  /** The nodes that have a state or send a message. */
  get nodes(): Set<NodeId> {
    return this.#roster.nodes;
  }

  /** A recorded log has one header for each process that wrote to the file. */
  get headers(): LogHeader[] {
    return this.#roster.headers;
  }

  /** The lines of a recorded log that their process did not finish, and that were ignored. */
  get halfLines(): readonly number[] {
    return this.#objects.halfLines;
  }

  /** The places at which lines may be missing. */
  get interruptions(): readonly Interruption[] {
    return this.#objects.interruptions;
  }

  /** Whether a program wrote the log, or was killed while it wrote the header. */
  get isRecorded(): boolean {
    return this.disk === "logged" || (this.halfLines.length > 0 && this.messages === 0);
  }

  /** Whether the initial states of the nodes are unknown. A handwritten log of a single node needs no header. */
  get lacksHeader(): boolean {
    if (this.skipsText) return this.messages > 0 && this.headers.every(({ starts }) => starts.size === 0);
    return this.headers.length === 0 && this.#roster.hasSeveralNodes;
  }

  /** Whether the first node's initial state is a guess, because no header or state line gives it. */
  get isStartAssumed(): boolean {
    return this.#roster.isStartAssumed;
  }

  /** Whether `recordLog` has written the lines, even if its header is missing. */
  get #mayBeRecorded(): boolean {
    return this.disk === "logged" || this.skipsText;
  }

  take(text: string, origin?: LineOrigin): readonly NativeEvent[] {
    const line = origin?.line ?? this.#linesRead + 1;
    this.#linesRead = line;
    if (/^raftfold:/i.test(text)) {
      const happened = this.#readStatement(text, line);
      if (happened !== null) return [{ node: 0, at: null, line, happened }];
    }
    if (this.skipsText && isUnrelatedText(text)) {
      if (text.trim() !== "") this.skippedLines++;
      return [];
    }
    this.isRelayed ||= origin?.isRelayed === true;
    const mayHaveHeader = this.#mayBeRecorded || this.#roster.isEmpty;
    const objects = this.#objects.take(text, line, { mayHaveHeader, hasOneObjectPerLine: this.skipsText });
    return objects.length === 1 ? this.#read(objects[0]) : objects.flatMap((object) => this.#read(object));
  }

  /** Null if the line is not a statement. Throws if it is a malformed one. */
  #readStatement(text: string, line: number): NativeHappened | null {
    const statement = statementOf(text, (name) => this.#statedId(name));
    if (statement === null) return null;
    const { fields = [], happened } = statement;
    if (happened === null || fields.length > 0) throw this.#failure(`expected ${STATEMENT_FORMS}`, line);
    this.hasStatements = true;
    return happened;
  }

  /** Notes that lines may be missing here. They certainly are if the previous line is unfinished. */
  interrupt(interruption: Interruption): void {
    this.#objects.interrupt(interruption);
  }

  finish(): void {
    const isHalfHeader = this.#roster.isEmpty && this.#objects.mayEndInHeader;
    this.#objects.finish({ allowsHalfLine: this.#mayBeRecorded || isHalfHeader });
  }

  #statedId(name: string): NodeId {
    if (isId(Number(name))) return Number(name);
    throw this.#failure(`a node id must be a positive integer, got ${previewJson(name)}`, this.#linesRead);
  }

  /** Decodes an object without the fields that are only its author's remarks. */
  #decodeObject<A>(codec: JsonCodec<A>, value: unknown): A {
    const decoded = codec.decode(value);
    if (E.isRight(decoded)) return decoded.right;
    const [{ context }] = decoded.left;
    const { key: name, type } = context[context.length - 1];
    const isIgnored = !this.#isStrict && type === UNKNOWN_FIELD && isRemark(name) &&
      this.ignoredFields.size < MAX_IGNORED_FIELDS;
    if (!isIgnored || !isObject(value) || !Object.hasOwn(value, name)) return this.#unwrap(decodeLine(codec, value));
    this.ignoredFields.set(name, this.ignoredFields.get(name) ?? this.#line);
    const { [name]: _, ...known } = value;
    return this.#decodeObject(codec, known);
  }

  #read({ line, value: typed }: JsonObject): readonly NativeEvent[] {
    this.#line = line;
    if (this.disruptions !== null && "event" in typed) {
      const disruption = this.#unwrap(decodeEvent(typed));
      if (disruption.type === "stop") this.#roster.stop(disruption.node);
      this.disruptions.push({ ...disruption, line });
      return [];
    }
    const recorded = this.#mayBeRecorded ? this.#readRecorded(typed) : null;
    if (recorded !== null) return [recorded];
    const value = this.#isStrict ? typed : withPlainSpelling(typed);
    if ("nodes" in value) return this.#readHeader(value);
    const isEvent = "message" in value || "state" in value || "malformed" in value;
    if (isEvent) return this.#readEvent(this.#decodeObject(eventLineCodec, value));
    if (!("type" in value)) {
      const hint = this.#roster.isEmpty && this.#otherFormats !== undefined ? `. ${this.#otherFormats}` : "";
      throw this.#failure(`expected a header such as ${HEADER_EXAMPLE} or a message such as ${MESSAGE_EXAMPLE}${hint}`);
    }
    const { at, node, ...message } = value;
    return this.#readEvent(this.#unwrap(decodeLine(eventLineCodec, { at, node, message })));
  }

  /** A shortcut for a line as `recordLog` writes it, which has no shorthand to expand. Returns null for any other line. */
  #readRecorded(value: JsonObject["value"]): NativeEvent | null {
    const { at, message: json, node } = value;
    const hasTime = typeof at === "number" && Math.abs(at) <= MAX_TIME_MS;
    const hasOtherFields = Object.keys(value).length !== (hasTime ? 3 : 2);
    if (hasOtherFields || !isId(node) || !this.#roster.isRunning(node)) return null;
    const isMisaddressed = isObject(json) && json.to !== undefined && json.to !== node;
    if (isMisaddressed) return null;
    const message = plainMessage(json) ?? E.getOrElseW(() => null)(Message.decode(json));
    if (message === null) return null;
    this.#noteMessage(message);
    this.#countMessage(node);
    return { node, at: hasTime ? at : null, line: this.#line, happened: { kind: "message", message } };
  }

  #readHeader(whole: JsonObject["value"]): readonly NativeEvent[] {
    const { fields: value, isPartial, isRepeated, logsDisruptions, shell } = splitHeader(whole, this.#objects.lastText);
    if (isPartial) this.isPartial = true;
    if (logsDisruptions) this.disruptions ??= [];
    const isRestart = this.#mayBeRecorded && value.disk === "logged";
    if (!this.#roster.isEmpty && !isRestart) {
      throw this.#failure("another log begins here. Put each log in its own file");
    }
    const { disk, nodes, options, version } = this.#decodeObject(headerCodec, value);
    this.disk = disk;
    this.#hasRecordedHeader = disk === "logged" && "version" in value;
    const states = this.#roster.addHeader({
      line: this.#line,
      nodes,
      options: optionsInVersion(options, version),
      shell,
    });
    return states.map((state): NativeEvent => {
      const event = this.#stateEvent(state, null);
      return isRepeated ? { ...event, happened: { kind: "state", state, isRepeated } } : event;
    });
  }

  #readEvent(line: EventLine): readonly NativeEvent[] {
    const { at, malformed, node } = line;
    if (malformed !== null) return this.#readMalformed(node ?? this.#roster.implicitNode(), at, malformed);
    return line.state === null ? this.#readMessage(line) : [this.#readState(line)];
  }

  #readState({ at, node, state: json }: EventLine): NativeEvent {
    const state = this.#roster.start(node ?? idIn(json, "id") ?? this.#roster.implicitNode(), json);
    this.#roster.noteFirstState(state.id, state);
    const event = this.#stateEvent(state, at);
    const followsStop = this.#roster.resume(state.id);
    if (!followsStop) return event;
    this.disruptions?.push({ type: "restart", node: state.id, state, line: this.#line });
    return { ...event, happened: { kind: "state", state, followsStop } };
  }

  #readMessage({ at, message: json, node }: EventLine): readonly NativeEvent[] {
    const id = node ?? idIn(json, "to") ?? this.#roster.implicitNode();
    this.#roster.requireNotStopped(id);
    const { count, fields } = this.#unwrap(completeMessage(json, id, (from) => this.#appended.get(from)?.get(id)));
    const message = this.#decodeObject(Message, fields);
    this.#noteMessage(message);
    if ("to" in message && message.to !== id) return this.#readMisaddressed(id, at, message);

    const events = this.#startIfUnlisted(id);
    if ("from" in message) this.#roster.noteSender(message.from);
    this.#countMessage(id);
    for (let i = 0; i < count; i++) {
      events.push({ node: id, at, line: this.#line, happened: { kind: "message", message } });
    }
    return events;
  }

  /** In a handwritten log, this is a typo. In a recorded one, it is the host's mistake. */
  #readMisaddressed(id: NodeId, at: number | null, { to, type }: PeerMessage): readonly NativeEvent[] {
    if (this.disk !== "logged") throw this.#failure(`"node" is ${id}, but the message is addressed to node ${to}`);
    const flaw = { field: "to", expected: "receiver", got: String(to) } as const;
    return this.#readMalformed(id, at, { argument: "message", type, ...flaw, hasEffect: true });
  }

  #readMalformed(node: NodeId, at: number | null, malformed: Malformed): readonly NativeEvent[] {
    const start = this.#startIfUnlisted(node);
    this.#countMessage(node);
    this.hasMalformed = true;
    return [...start, { node, at, line: this.#line, happened: { kind: "malformed", malformed } }];
  }

  #startIfUnlisted(id: NodeId): NativeEvent[] {
    return this.#roster.isRunning(id) ? [] : [this.#stateEvent(this.#addUnlisted(id), null)];
  }

  #countMessage(receiver: NodeId): void {
    this.#roster.noteFirstState(receiver);
    this.firstMessageLine ||= this.#line;
    this.messages++;
  }

  #noteMessage(message: Message): void {
    if ("from" in message && message.from !== 0) this.nodes.add(message.from);
    if (message.type !== "Append") return;
    entryOf(this.#appended, message.to, () => new Map()).set(message.from, message.prev.index + message.entries.length);
  }

  /** Starts a node that receives a message, although no header lists it. Lost lines may have had its state. */
  #addUnlisted(id: NodeId): Node {
    if (!this.#roster.hasHeader || this.interruptions.length > 0) return this.#roster.assume(id);
    const advice = this.disk === "logged" && this.headers.length > 1
      ? "The lines of several processes seem to be mixed. Save them with a prefix that names the process, or in a file for each node"
      : `If it joins later, add {"node":${id},"state":{}} before this line`;
    throw this.#failure(`node ${id} is not in the header (${listInWords(this.#roster.started)}). ${advice}`);
  }

  #stateEvent(state: Node, at: number | null): NativeEvent {
    const isHandwritten = !this.#hasRecordedHeader && !this.skipsText;
    const happened: NativeHappened = isHandwritten ? { kind: "state", state, isHandwritten } : { kind: "state", state };
    return { node: state.id, at, line: this.#line, happened };
  }

  #unwrap<A>(result: Either<string, A>): A {
    if (E.isLeft(result)) throw this.#failure(result.left);
    return result.right;
  }

  #failure(reason: string, line: number = this.#line): RecordingError {
    const { file, line: at } = this.#locate(line);
    return new RecordingError({ file, at, unit: "line" }, reason);
  }
}

/** Whether a line among those of `recordLog` is another program's. The start of a step may be a truncated one. */
function isUnrelatedText(text: string): boolean {
  const mayBeTruncatedStep = text.startsWith('{"node":') && !text.endsWith("}");
  return !isRecordedLine(text) && !mayBeTruncatedStep;
}

function idIn(json: unknown, field: "id" | "to"): NodeId | undefined {
  const id = isObject(json) ? json[field] : undefined;
  return isId(id) ? id : undefined;
}
