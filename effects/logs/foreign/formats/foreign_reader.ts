// Reads the log of another Raft implementation. Each line goes to the first format that recognizes it, and unrelated
// lines are skipped.
//
// Whole messages are tried first: raftfold's own deliveries, etcd's test transcripts, protobuf messages, and RPCs with
// the fields of the Raft paper's Figure 2. Any other line may belong to a "default log", which is what a library prints
// about its elections without extra logging. A line that resembles a message but cannot be read throws `MALFORMED`, and
// becomes an unreadable event, so that the checks know that something is missing.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Gap } from "../../../checks/mod.ts";
import { isOwnDelivery, readOwnDelivery } from "./own_delivery.ts";
import type { LogFormat } from "../../events/format_traits.ts";
import {
  type EventReader,
  type LineOrigin,
  type LogEvent,
  MAX_LINE_CHARS,
  NodeNames,
  unreadable,
} from "../../events/log_event.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import { EtcdLogReader } from "./etcd_log.ts";
import { isTraceEvent, translateTraceEvent } from "./etcd_trace.ts";
import { TranscriptReader } from "./etcd_transcript.ts";
import { type Fields, type FieldValue, MALFORMED, type Reading, type Struct } from "./fields.ts";
import { FIGURE_2_WORDS, formOf, readRpc } from "./figure2.ts";
import { HashicorpLogReader } from "./hashicorp_log.ts";
import { type JoinedLine, LineJoiner } from "./line_joiner.ts";
import type { LoggedRpc, RpcForm } from "../../events/logged_rpc.ts";
import { messagesIn } from "./rpc_lists.ts";
import { dialectOf, translateMessage } from "./raftpb.ts";
import { elementsOf, parseJsonObjects } from "./struct_json.ts";
import { inCommonSyntax, parseProtobufText, parseStructs } from "./struct_text.ts";
import { timeOf } from "./timestamp.ts";

/** How many layers of structured logging may wrap a message. */
const MAX_WRAPPERS = 2;
/** A library's own lines are short. The rest of a longer line is a stack trace or a payload. */
const MAX_DEFAULT_LINE_CHARS = 4_096;

/** A number before an ellipsis or a pager's mark may have lost digits. */
const CUT_NUMBER = /(?<!\d)\d+(?=\.\.\.|…|>\s*$)/g;
/** raft-rs logs a message before it sets the sender and, except in votes, the term. */
const RAFT_RS_SEND = /\bSending from (\d{1,20}) to \d/;
/** A second match means that a line break was lost. */
const MESSAGE_TYPE = /type\\?"?: ?\\?"?(?:Msg\w{1,40}|\d{1,2})\\?"?[ ,]{1,2}\\?"?(?:to|from)\\?"?: ?\\?"?\d/gi;
/** A message whose type has no bearing on safety. It may have a term, and so would look like a damaged RPC. */
const OTHER_TYPE =
  /\b(?:type|rpc|method|kind)["']? ?[:=] ?["']?[\w*.]{0,40}?(?:timeout[_-]?now|transfer[_-]?leader|read[_-]?index)/i;
const FIGURE_2_FIELD = /\b(?:prev_?log_?(?:index|entry)|last_?log_?index|vote_?granted)["']? ?[:=]/i;

export class ForeignReader implements EventReader {
  skippedLines = 0;
  latestLines: { readonly text: string; readonly line: number; readonly isUnknown: boolean }[] = [];
  /** Whether no format has recognized the current line. */
  #isLineUnknown = false;
  readonly #names: NodeNames;
  readonly #transcript: TranscriptReader;
  readonly #joiner = new LineJoiner();
  readonly #etcdLog: EtcdLogReader;
  readonly #hashicorpLog: HashicorpLogReader;
  /** The format of the lines that hold whole messages, and of the library's own lines. */
  #messageFormat: LogFormat | null = null;
  #defaultFormat: LogFormat | null = null;
  #messageLines = 0;
  #defaultLines = 0;
  #hasDeliveries = false;
  /** Whether the lines are the output of a Go test. */
  isGoTest = false;
  /** If the current line is an unreadable RPC, the forms that its outer fields announce. */
  #resembles: readonly RpcForm[] | undefined;
  #line = 0;
  /** The length of the longest line so far, and the number of lines of that length that were cut short. */
  #longest = { length: 0, cuts: 0 };

  /** `termOffset` is added to the terms of RPCs. */
  constructor(names: NodeNames = new NodeNames(), readonly termOffset: number = 0) {
    this.#names = names;
    this.#transcript = new TranscriptReader((text) => names.idOf(text));
    this.#etcdLog = new EtcdLogReader({ idOf: names.idOf, nameOf: names.nameOf, fromHex: this.#fromHex });
    this.#hashicorpLog = new HashicorpLogReader(names);
  }

  get format(): LogFormat {
    return this.#messageFormat ?? this.#defaultFormat ?? "tinykv";
  }

  /** For a default log, the number of lines that were used. */
  get messages(): number {
    return this.#messageFormat === null ? this.#defaultLines : this.#messageLines;
  }

  get gap(): Gap | null {
    if (this.messages === 0) return { kind: "noMessages" };
    if (!this.#hasDeliveries) return { kind: "onlySends" };
    return this.#messageFormat === "etcd-transcript" ? this.#transcript.gap : null;
  }

  /** The length at which lines seem to be cut or wrapped, or null. */
  get cutWidth(): number | null {
    return this.#longest.cuts > 1 ? this.#longest.length : null;
  }

  take(
    text: string,
    origin: LineOrigin = { line: this.#line + 1, prefix: "", source: null, at: null },
  ): readonly LogEvent[] {
    this.latestLines = [];
    this.#line = origin.line;
    const lines = this.#joiner.take(text, origin);
    return lines.length === 1 ? this.#takeJoined(lines[0]) : lines.flatMap((joined) => this.#takeJoined(joined));
  }

  #takeJoined({ origin, text }: JoinedLine): readonly LogEvent[] {
    this.#isLineUnknown = false;
    // A prefix may name the receiver, or give the time.
    const whole = text.trim() === "" || isOwnDelivery(text) ? text : origin.prefix + text;
    const elements = ForeignReader.#separateMessagesIn(whole, origin);
    const events = elements?.flatMap((element) => this.#takeOne(element, origin)) ?? this.#takeOne(whole, origin);
    this.latestLines.push({ text, line: origin.line, isUnknown: this.#isLineUnknown });
    return events;
  }

  /**
   * The elements of an array of messages. One that follows a heading arrives whole, because only the joiner knows that
   * it is not a part of a larger value. Null for any other line, such as a request and its response in one array.
   */
  static #separateMessagesIn(text: string, origin: LineOrigin): readonly string[] | null {
    const elements = elementsOf(text);
    if (elements === null) return null;
    const countMessages = (parts: readonly string[]): number => {
      const trial = new ForeignReader();
      for (const part of parts) trial.#takeOne(part, origin);
      return trial.messages;
    };
    return countMessages(elements) > countMessages([text]) ? elements : null;
  }

  #takeOne(raw: string, { at: collectedAt, line }: LineOrigin): readonly LogEvent[] {
    this.#resembles = undefined;
    if (raw.length > this.#longest.length) this.#longest = { length: raw.length, cuts: 0 };
    try {
      if (raw.length >= MAX_LINE_CHARS) throw MALFORMED;
      // Text that was copied from a web page may have no-break spaces.
      const text = raw.replaceAll("\u00a0", " ");
      // A terminal cuts all lines at one width, and may drop a space before it.
      const isAtCut = this.#longest.cuts > 0 && raw.length >= this.#longest.length - 1;
      const readings = this.#readMessages(text, { isAtCut }) ??
        this.#readDefaultLine(text.slice(0, MAX_DEFAULT_LINE_CHARS));
      if (readings === null) {
        if (text.trim() !== "") this.skippedLines++;
        return [];
      }
      const at = readings.length === 0 ? null : collectedAt ?? timeOf(text);
      return readings.map(({ happened, node }) => ({ node, at, line, happened }));
    } catch (error) {
      if (error !== MALFORMED) throw error;
      if (raw.length === this.#longest.length && !endsWithWholeStruct(raw)) this.#longest.cuts++;
      this.skippedLines++;
      return [{ ...unreadable(line), resembles: this.#resembles }];
    }
  }

  finish(): readonly LogEvent[] {
    // A struct that is still open at the end was cut short, if it was a message at all.
    const open = this.#joiner.finish().flatMap((joined) => this.#takeJoined(joined))
      .map((event) => ({ ...event, resembles: undefined }));
    return this.#transcript.isOpen ? [...open, unreadable(this.#line)] : open;
  }

  /** Null if the line has no whole message. `isAtCut` means that it is as long as the lines that were cut short. */
  #readMessages(text: string, { isAtCut }: { readonly isAtCut: boolean }): readonly Reading[] | null {
    const own = readOwnDelivery(text);
    if (own !== null) {
      const deliveries = own.filter(({ happened }) => happened.kind === "message");
      return this.#count("raftfold", own, deliveries.length);
    }

    const wasOpen = this.#transcript.isOpen;
    const described = this.#transcript.read(text, this.#line);
    if (described !== null) return this.#count("etcd-transcript", described, wasOpen ? 0 : 1);

    const objects = parseJsonObjects(text);
    const protobuf = findProtobuf(text, objects, 0);
    if (protobuf !== null) {
      // Protobuf text has no closing bracket, so a message that has lost its last fields looks complete.
      const mayBeCut = isAtCut && objects.length === 0;
      if (mayBeCut || hasSeveralMessages(text)) throw MALFORMED;
      return this.#readProtobuf(protobuf, text);
    }

    if (OTHER_TYPE.test(text) && !/entries|vote|prev/i.test(text)) {
      this.skippedLines++;
      return [];
    }
    // Any struct with a term may be an RPC under other names, unless the log is known to be a library's.
    const mayHaveRpcs = (this.#messageFormat ?? this.#defaultFormat ?? "figure-2") === "figure-2";
    const rpc = FIGURE_2_WORDS.test(text) || (mayHaveRpcs && /term/i.test(text))
      ? this.#readRpc(text, objects, 0)
      : null;
    if (rpc === null) return null;
    // Whether the log has deliveries is decided when its RPCs are resolved.
    this.#hasDeliveries = true;
    const node = rpc.stage === "sent" || rpc.stage === "failed" ? rpc.from : rpc.to;
    return this.#count("figure-2", [{ node, happened: { kind: "rpc", rpc } }], messagesIn(rpc));
  }

  /** Looks for an RPC in the line's JSON `objects`, then in its printed structs, and then in a logger's string. */
  #readRpc(text: string, objects: readonly Struct[], depth: number): LoggedRpc | null {
    const looksLikeRpc = FIGURE_2_FIELD.test(text);
    const read = (line: string, structs: readonly Struct[]): LoggedRpc | null => {
      const form = formOf(structs) ?? (looksLikeRpc && structs.length > 1 ? "call" : null);
      this.#resembles = form === null ? [] : [form];
      const isLikely = this.#resembles.length > 0 || this.#messageFormat !== null || FIGURE_2_WORDS.test(line);
      return isLikely ? readRpc(line, structs, this.#names.idOf, this.termOffset) : null;
    };
    const json = read(text, objects);
    if (json !== null) return json;
    // A printed struct may have a command that is JSON.
    const printed = objects.length === 0 || /[{(]/.test(text.slice(0, objects[0].start)) ? inCommonSyntax(text) : "";
    let structs: readonly Struct[] = [];
    try {
      structs = parseStructs(printed);
    } catch (error) {
      if (looksLikeRpc || error !== MALFORMED) throw error;
    }
    const found = read(printed, structs);
    if (found !== null) return found;
    // A structured logger may hold the whole line in a string.
    const inner = objects.flatMap(({ fields }) => [...fields.values()].flat()).find((value) =>
      typeof value === "string" && value.includes("{") && FIGURE_2_WORDS.test(value)
    );
    if (typeof inner === "string" && depth < MAX_WRAPPERS) {
      return this.#readRpc(inner, parseJsonObjects(inner), depth + 1);
    }
    if (looksLikeRpc && structs.length + objects.length === 0 && text.includes("{")) throw MALFORMED;
    return null;
  }

  #readProtobuf(fields: Fields, text: string): readonly Reading[] {
    // etcd prints its 64-bit ids in hexadecimal everywhere but in messages.
    const isEtcd = isTraceEvent(fields) || dialectOf(fields) === "etcd";
    const idOf = (id: string): NodeId => {
      if (!/^\d{1,20}$/.test(id)) throw MALFORMED;
      if (id.length <= 6) return Number(id);
      return Number(id) === 0 ? 0 : this.#names.idOf(BigInt(id).toString(isEtcd ? 16 : 10));
    };
    if (isTraceEvent(fields)) {
      const event = translateTraceEvent(fields, idOf);
      if (event === null) this.skippedLines++;
      this.#messageFormat = "etcd-trace";
      return event === null ? [] : this.#count("etcd-trace", [event], event.happened.kind === "message" ? 1 : 0);
    }
    const sender = text.includes("Sending from") ? RAFT_RS_SEND.exec(text)?.[1] : undefined;
    // Every logger of raft-rs has the node's id, so a line without it is incomplete.
    if (sender !== undefined && !text.includes("raft_id")) throw MALFORMED;
    if (sender !== undefined && fields.get("from")?.[0] === undefined) fields.set("from", [sender]);
    const found = translateMessage(fields, idOf);
    const format = isEtcd ? "etcd" : sender !== undefined || text.includes("msg_type: ") ? "raft-rs" : "tinykv";
    if (found === null) return this.#count(format, [], 1);
    const { message, node } = found;
    if (sender === undefined) return this.#count(format, [{ node, happened: { kind: "message", message } }], 1);
    const sent: readonly Reading[] = isFromPeer(message)
      ? [{ node: message.from, happened: { kind: "sent", sent: this.#withTerm(message) } }]
      : [];
    return this.#count(format, sent, 1);
  }

  /** A raft-rs message without a term gets its sender's, if the sender's last reported role can send that message. */
  #withTerm(message: PeerMessage): PeerMessage {
    const { role, term = 0 } = this.#etcdLog.roles.get(message.from) ?? {};
    const fits = role === (message.type.endsWith("Response") ? "follower" : "leader");
    return message.term === 0 && fits && !message.type.includes("Vote") ? { ...message, term } : message;
  }

  /** Records the format and the number of messages of a line, and returns its readings unchanged. */
  #count(format: LogFormat, readings: readonly Reading[], messages: number): readonly Reading[] {
    // TinyKV's `MsgHup` has no type, so it fits every protobuf format.
    if (this.#messageFormat === null || this.#messageFormat === "tinykv") this.#messageFormat = format;
    this.#messageLines += messages;
    this.#hasDeliveries ||= readings.some(({ happened }) => happened.kind === "message");
    return readings;
  }

  /** Reads a line of a default log. Beside whole messages, such a line adds only what those do not show. */
  #readDefaultLine(whole: string): readonly Reading[] | null {
    const text = whole.replace(CUT_NUMBER, "");
    const etcd = this.#etcdLog.read(text, this.#line);
    const readings = etcd ?? this.#hashicorpLog.read(text);
    if (readings === null && text !== whole && / at term (?!\d)/.test(text)) throw MALFORMED;
    this.#isLineUnknown = readings === null && text.trim() !== "";
    if (readings === null) return null;
    this.#defaultFormat ??= etcd === null ? "hashicorp-log" : this.#etcdLog.isRaftRs ? "raft-rs-log" : "etcd-log";
    if (readings.length === 0) return null;
    this.#defaultLines++;
    if (this.#messageFormat === null) return readings;
    // Tests set roles directly, and solutions adapt etcd's lines freely. Only a start is still certain.
    if (this.#messageFormat === "tinykv" || this.#messageFormat === "figure-2" || this.isGoTest) {
      const { happened, node } = readings[0] ?? {};
      if (happened?.kind !== "status" || !happened.status.isStart) return null;
      return [{ node, happened: { kind: "marker", marker: happened.status.term === 0 ? "start" : "restart" } }];
    }
    // The messages that these lines mention have lines of their own.
    return readings.filter(({ happened }) =>
      !(happened.kind === "sent" || (happened.kind === "message" && this.#hasDeliveries))
    );
  }

  /** Small ids are decimal in a log that also has whole messages, and otherwise stay as they are written. */
  readonly #fromHex = (text: string): string => {
    const isDecimal = this.#messageFormat === "etcd" || this.#messageFormat === "etcd-trace";
    return isDecimal && parseInt(text, 16) < 1_000_000 ? String(parseInt(text, 16)) : text;
  };
}

/** Whether a lost line break has joined two protobuf messages. Only a message to the storage nests others. */
function hasSeveralMessages(text: string): boolean {
  return (text.match(MESSAGE_TYPE)?.length ?? 0) > 1 && !text.includes("MsgStorage");
}

/** The first protobuf message in a line, as JSON or as text, within up to `MAX_WRAPPERS` records of loggers. */
function findProtobuf(text: string, objects: readonly Struct[], depth: number): Fields | null {
  for (const { fields } of objects) {
    const found = findInFields(fields, depth);
    if (found !== null) return found;
  }
  const fields = parseProtobufText(text);
  return fields !== null && dialectOf(fields) !== null ? fields : null;
}

function findInFields(fields: Fields, depth: number): Fields | null {
  if (dialectOf(fields) !== null || isTraceEvent(fields)) return fields;
  if (depth === MAX_WRAPPERS) return null;
  for (const [value] of fields.values()) {
    const found = findInValue(value, depth + 1);
    if (found !== null) return found;
  }
  return null;
}

function findInValue(value: FieldValue | undefined, depth: number): Fields | null {
  if (value instanceof Map) return findInFields(value, depth);
  return typeof value === "string" && value.includes(":") ? findProtobuf(value, parseJsonObjects(value), depth) : null;
}

/** Such a line was not cut, even if all lines happen to have its length. */
function endsWithWholeStruct(line: string): boolean {
  return line.endsWith("}") && line.split("{").length === line.split("}").length;
}
