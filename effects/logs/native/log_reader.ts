// Reads a message log in raftfold's own format, and turns each line into events. `recordLog` writes that format, and
// people may also type it by hand. `log_line.ts` has the syntax of its lines.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../core/entry.ts";
import { DEFAULT_OPTIONS } from "../../../core/options.ts";
import { listInWords } from "../../base/words.ts";
import { parseJson } from "../../base/parse_json.ts";
import { type LoggedDisruption, Message, type Node, optionsInVersion } from "../../recorder/mod.ts";
import { decodeEvent } from "./event_line.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import { type JsonObject, JsonObjectSplitter, valueEnd } from "./json_objects.ts";
import type { JsonCodec } from "../../json/values.ts";
import { STATEMENT_FORMS, statementOf } from "../events/statements.ts";
import { SUPPORTED_FORMATS } from "../events/format_traits.ts";
import { markShell, type Shell } from "../../json/shell_marks.ts";
import type { EventReader, Happened, Interruption, LineOrigin, LogEvent } from "../events/log_event.ts";
import {
  decodeLine,
  type DiskMode,
  endsLikeRecordedHeader,
  type EventLine,
  eventLineCodec,
  HEADER_EXAMPLE,
  headerCodec,
  INVALID_NODES,
  isRecordedLine,
  MESSAGE_EXAMPLE,
  RECORDED_HEADER_START,
  RECORDED_STEP,
  recordedHeaderStart,
} from "./log_line.ts";
import { newNode, partialNodeCodec } from "./partial_node.ts";
import { plainMessage } from "./plain_message.ts";
import { isRemark } from "./shorthand.ts";
import { withPlainSpelling } from "./plain_spelling.ts";
import { StatedLogs } from "./stated_logs.ts";
import { isObject, previewJson, UNKNOWN_FIELD } from "../../json/struct.ts";
import { orNull } from "../../base/or_null.ts";
import { splitHeader } from "./split_header.ts";
import { completeMessage, isId } from "./complete_message.ts";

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

/** A header, and what the lines up to the next one show. */
export interface LogHeader {
  readonly line: number;
  /** The states that it gives to its nodes. */
  readonly states: readonly Node[];
  /** The first state of each node that gets a message or a state in those lines. */
  readonly starts: Map<NodeId, Node>;
}

export interface LogReaderOptions {
  /** Whether to refuse quoted ids, unknown fields and types in another case. */
  readonly isStrict?: boolean;
  /** Whether `recordLog` wrote the log, but not every line of it. Its first header may be missing too. */
  readonly skipsText?: boolean;
  /** The readers of several files share one instance. */
  readonly statedLogs?: StatedLogs;
  /** For a log in several files. */
  readonly locate?: (line: number) => { readonly file: string; readonly line: number };
}

export class LogReader implements EventReader {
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
  /** The nodes that have a state or send a message. */
  readonly nodes = new Set<NodeId>();
  /** A recorded log has one header for each process that wrote to the file. */
  readonly headers: LogHeader[] = [];
  /** The lines of a recorded log that their process did not finish, and that were ignored. */
  readonly halfLines: number[] = [];
  /** The places at which lines may be missing. */
  readonly interruptions: Interruption[] = [];
  /** Whether a collector may have dropped lines anywhere. */
  isRelayed = false;
  readonly #locate: NonNullable<LogReaderOptions["locate"]>;
  readonly #isStrict: boolean;
  readonly skipsText: boolean;
  /** Whether the latest header has the fields that `recordLog` always writes. */
  #hasRecordedHeader = false;
  /** The host that the latest header names. */
  #shell: Shell | undefined;
  readonly #statedLogs: StatedLogs;
  readonly #objects = new JsonObjectSplitter((reason, line) => this.#failure(reason, line));
  #linesRead = 0;
  /** The latest line that is not blank, and its text. */
  #lastLine = 0;
  #lastText = "";
  /** The first line of the current object. */
  #line = 1;
  /** A new node of the latest header. The others differ only in their ids, and bootstrapping many voters is slow. */
  #model: Node | null = null;
  /** The node that a log without a header starts with. It is a single-node cluster until another node appears. */
  #soleNode: NodeId | null = null;
  /** Whether some line has named no node, which is allowed only in the log of a single node. */
  #hasImplicitReceiver = false;
  #hasSeveralNodes = false;
  /** The nodes that have a state since the latest header, and those of them that an event line has stopped. */
  readonly #started = new Set<NodeId>();
  readonly #stopped = new Set<NodeId>();
  /** The last index of the latest append on each link, by receiver and sender. */
  readonly #appended = new Map<NodeId, Map<NodeId, number>>();

  /** `file` is used in error messages. */
  constructor(
    file: string,
    { isStrict = false, skipsText = false, statedLogs = new StatedLogs(), locate }: LogReaderOptions = {},
  ) {
    this.#statedLogs = statedLogs;
    this.#isStrict = isStrict;
    this.skipsText = skipsText;
    this.#locate = locate ?? ((line) => ({ file, line }));
  }

  /** Whether a program wrote the log, or was killed while it wrote the header. */
  get isRecorded(): boolean {
    return this.disk === "logged" || (this.halfLines.length > 0 && this.messages === 0);
  }

  /** Whether the initial states of the nodes are unknown. A handwritten log of a single node needs no header. */
  get lacksHeader(): boolean {
    if (this.skipsText) return this.messages > 0 && this.headers.every(({ starts }) => starts.size === 0);
    return this.headers.length === 0 && this.#hasSeveralNodes;
  }

  /** Whether the first node's initial state is a guess, because no header or state line gives it. */
  get isStartAssumed(): boolean {
    return this.#soleNode !== null;
  }

  /** Whether `recordLog` has written the lines, even if its header is missing. */
  get #mayBeRecorded(): boolean {
    return this.disk === "logged" || this.skipsText;
  }

  take(text: string, origin?: LineOrigin): readonly LogEvent[] {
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
    const objects = this.#objectsIn(text, line);
    return objects.length === 1 ? this.#read(objects[0]) : objects.flatMap((object) => this.#read(object));
  }

  /** Null if the line is not a statement. Throws if it is a malformed one. */
  #readStatement(text: string, line: number): Happened | null {
    const statement = statementOf(text, (name) => this.#statedId(name));
    if (statement === null) return null;
    const { fields = [], happened } = statement;
    if (happened === null || fields.length > 0) throw this.#failure(`expected ${STATEMENT_FORMS}`, line);
    this.hasStatements = true;
    return happened;
  }

  /** Notes that lines may be missing here. They certainly are if the previous line is unfinished. */
  interrupt(interruption: Interruption): void {
    if (!interruption.isCertain) this.#dropTruncatedLine();
    this.interruptions.push(interruption);
    this.#objects.discard();
  }

  finish(): void {
    const start = this.#lastText.slice(0, RECORDED_HEADER_START.length);
    const isHalfHeader = this.#started.size === 0 && RECORDED_HEADER_START.startsWith(start);
    if (this.#mayBeRecorded || isHalfHeader) this.#dropHalfLine();
    this.#objects.finish();
  }

  /** A killed process may leave half a line. The file then ends, or continues with the header of the next process. */
  #objectsIn(text: string, line: number): readonly JsonObject[] {
    const mayHaveHeader = this.#mayBeRecorded || this.#started.size === 0;
    const start = mayHaveHeader && endsLikeRecordedHeader(text) ? recordedHeaderStart(text) : -1;
    if (start >= 0) this.#dropHalfLine();
    else if (this.skipsText) this.#dropTruncatedLine();
    if (text !== "") {
      this.#lastLine = line;
      this.#lastText = text;
    }
    if (start <= 0 || !text.startsWith("{")) return this.#objects.take(text, line);
    // The process may have written all but the line break, and the processes after it only a part of their headers.
    const end = valueEnd(text.slice(0, start), 0);
    const whole = end !== null && !text.slice(1, end).includes(RECORDED_HEADER_START) ? text.slice(0, end) : "";
    if (whole.length < start) this.halfLines.push(line);
    return [...this.#objects.take(whole, line), ...this.#objects.take(text.slice(start), line)];
  }

  #dropHalfLine(): void {
    const line = this.#objects.openLine;
    if (line === 0 || line < this.#lastLine) return;
    this.halfLines.push(line);
    this.#objects.discard();
  }

  #dropTruncatedLine(): void {
    const line = this.#objects.openLine;
    if (line > 0) this.interrupt({ line, cause: "a line is truncated", isCertain: true });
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

  #read({ line, value: typed }: JsonObject): readonly LogEvent[] {
    this.#line = line;
    if (this.disruptions !== null && "event" in typed) {
      const disruption = this.#unwrap(decodeEvent(typed));
      if (disruption.type === "stop") this.#stop(disruption.node);
      this.disruptions.push({ ...disruption, line });
      return [];
    }
    const recorded = this.#mayBeRecorded ? this.#readRecorded(typed) : null;
    if (recorded !== null) return [recorded];
    const value = this.#isStrict ? typed : withPlainSpelling(typed);
    if ("nodes" in value) return this.#readHeader(value);
    if ("message" in value || "state" in value) return this.#readEvent(this.#decodeObject(eventLineCodec, value));
    if (!("type" in value)) {
      const hint = this.#started.size === 0 ? `. ${SUPPORTED_FORMATS}` : "";
      throw this.#failure(`expected a header such as ${HEADER_EXAMPLE} or a message such as ${MESSAGE_EXAMPLE}${hint}`);
    }
    const { at, node, ...message } = value;
    return this.#readEvent(this.#unwrap(decodeLine(eventLineCodec, { at, node, message })));
  }

  #stop(id: NodeId): void {
    if (!this.#started.has(id)) throw this.#failure(`node ${id} cannot stop, because it is not in the header`);
    this.#stopped.add(id);
  }

  /** A shortcut for a line as `recordLog` writes it, which has no shorthand to expand. Returns null for any other line. */
  #readRecorded(value: JsonObject["value"]): LogEvent | null {
    const { at, message: json, node } = value;
    const hasTime = typeof at === "number" && Math.abs(at) <= MAX_TIME_MS;
    if (!isId(node) || !this.#started.has(node) || Object.keys(value).length !== (hasTime ? 3 : 2)) return null;
    if (this.#stopped.has(node) || (isObject(json) && json.to !== undefined && json.to !== node)) return null;
    const message = plainMessage(json) ?? E.getOrElseW(() => null)(Message.decode(json));
    if (message === null) return null;
    this.#noteMessage(message);
    this.#countMessage(node);
    return { node, at: hasTime ? at : null, line: this.#line, happened: { kind: "message", message } };
  }

  #readHeader(whole: JsonObject["value"]): readonly LogEvent[] {
    const { fields: value, isPartial, isRepeated, logsDisruptions, shell } = splitHeader(whole, this.#lastText);
    this.#shell = shell;
    if (isPartial) this.isPartial = true;
    if (logsDisruptions) this.disruptions ??= [];
    const isRestart = this.#mayBeRecorded && value.disk === "logged";
    if (this.#started.size > 0 && !isRestart) {
      throw this.#failure("another log begins here. Put each log in its own file");
    }
    this.#started.clear();
    this.#stopped.clear();
    this.#soleNode = null;
    const { disk, nodes, options: given, version } = this.#decodeObject(headerCodec, value);
    const options = optionsInVersion(given, version);
    this.disk = disk;
    this.#hasRecordedHeader = disk === "logged" && "version" in value;
    const voters = nodes.map((node) => isObject(node) ? node.id : node);
    if (!voters.every(isId) || voters.length === 0) throw this.#failure(INVALID_NODES);
    const model = this.#unwrap(newNode({ id: voters[0], options, voters }));
    this.#model = model;
    const states = nodes.map((node, i) =>
      isObject(node) ? this.#start(voters[i], node) : this.#register({ ...model, id: voters[i] })
    );
    this.headers.push({ line: this.#line, states, starts: new Map() });
    return states.map((state): LogEvent => {
      const event = this.#stateEvent(state, null);
      return isRepeated ? { ...event, happened: { kind: "state", state, isRepeated } } : event;
    });
  }

  #readEvent(line: EventLine): readonly LogEvent[] {
    return line.state === null ? this.#readMessage(line) : [this.#readState(line)];
  }

  #readState({ at, node, state: json }: EventLine): LogEvent {
    const state = this.#start(node ?? idIn(json, "id") ?? this.#implicitNode(), json);
    this.#noteStart(state.id, state);
    const event = this.#stateEvent(state, at);
    const followsStop = this.#stopped.delete(state.id);
    if (!followsStop) return event;
    this.disruptions?.push({ type: "restart", node: state.id, state, line: this.#line });
    return { ...event, happened: { kind: "state", state, followsStop } };
  }

  #readMessage({ at, message: json, node }: EventLine): readonly LogEvent[] {
    const id = node ?? idIn(json, "to") ?? this.#implicitNode();
    if (this.#stopped.has(id)) {
      throw this.#failure(`node ${id} has stopped. Restart it with a line that gives its "state"`);
    }
    const { count, fields } = this.#unwrap(completeMessage(json, id, (from) => this.#appended.get(from)?.get(id)));
    const message = this.#decodeObject(Message, fields);
    this.#noteMessage(message);
    this.#requireAddressedTo(id, message);

    const events = this.#started.has(id) ? [] : [this.#addNode(id)];
    const isFromSecondNode = this.#soleNode !== null && "from" in message && message.from !== this.#soleNode;
    if (isFromSecondNode) this.#noteMissingHeader(message.from);
    this.#countMessage(id);
    for (let i = 0; i < count; i++) {
      events.push({ node: id, at, line: this.#line, happened: { kind: "message", message } });
    }
    return events;
  }

  #requireAddressedTo(id: NodeId, message: Message): void {
    if (!("to" in message) || message.to === id) return;
    const rule = this.disk === "logged" ? ". A host must check `to` (rule 3 of the contract for hosts)" : "";
    throw this.#failure(`"node" is ${id}, but the message is addressed to node ${message.to}${rule}`);
  }

  #countMessage(receiver: NodeId): void {
    this.#noteStart(receiver);
    this.firstMessageLine ||= this.#line;
    this.messages++;
  }

  #noteMessage(message: Message): void {
    if ("from" in message && message.from !== 0) this.nodes.add(message.from);
    if (message.type !== "Append") return;
    entryOf(this.#appended, message.to, () => new Map()).set(message.from, message.prev.index + message.entries.length);
  }

  #addNode(id: NodeId): LogEvent {
    if (this.#model !== null && this.interruptions.length === 0) {
      const known = listInWords([...this.#started]);
      const advice = this.disk === "logged" && this.headers.length > 1
        ? "The lines of several processes seem to be mixed. Save them with a prefix that names the process, or in a file for each node"
        : `If it joins later, add {"node":${id},"state":{}} before this line`;
      throw this.#failure(`node ${id} is not in the header (${known}). ${advice}`);
    }
    if (this.#started.size === 0) this.#soleNode = id;
    else this.#noteMissingHeader(id);
    return this.#stateEvent(this.#start(id, {}), null);
  }

  /** A node starts in the state that the header gives it, unless a line gives it another one first. */
  #noteStart(id: NodeId, state?: Node): void {
    const header = this.headers.at(-1);
    if (header === undefined || header.starts.has(id)) return;
    const start = state ?? header.states.findLast((one) => one.id === id);
    if (start !== undefined) header.starts.set(id, start);
  }

  #noteMissingHeader(id: NodeId): void {
    this.#hasSeveralNodes = true;
    if (!this.#hasImplicitReceiver && isId(id)) return;
    throw this.#failure(
      `this line involves node ${id}, but the log does not list its nodes. Start it with a header such as ${HEADER_EXAMPLE} ` +
        'and give each message a "node" (docs/reference/message-logs.md describes the formats)',
    );
  }

  /** The node of a line that names none. */
  #implicitNode(): NodeId {
    const [id = 1] = this.#started;
    this.#hasImplicitReceiver = true;
    if (this.#started.size <= 1) return id;
    throw this.#failure(`the receiver is missing. Add "node", as in ${MESSAGE_EXAMPLE}`);
  }

  #start(id: NodeId, state: unknown): Node {
    // `newNode` reports an invalid id.
    const model = (isId(id) ? this.#model : null) ??
      this.#unwrap(newNode({ id, options: DEFAULT_OPTIONS, voters: [id] }));
    const node = this.#unwrap(decodeLine(partialNodeCodec({ ...model, id }), state));
    if (node.id !== id) throw this.#failure(`"node" is ${id}, but the state belongs to node ${node.id}`);
    const log = this.#statedLogs.share(node.log);
    return this.#register(log === node.log ? node : { ...node, log });
  }

  #register(node: Node): Node {
    this.#started.add(node.id);
    this.nodes.add(node.id);
    return this.#shell === undefined ? node : { ...node, options: markShell({ ...node.options }, this.#shell) };
  }

  #stateEvent(state: Node, at: number | null): LogEvent {
    const isHandwritten = !this.#hasRecordedHeader && !this.skipsText;
    const happened: Happened = isHandwritten ? { kind: "state", state, isHandwritten } : { kind: "state", state };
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
