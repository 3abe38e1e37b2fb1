// Reads the log of another Raft implementation. Each line goes to the first format that recognizes it, and unrelated
// lines are skipped.
//
// Whole messages are tried first: raftfold's own deliveries, etcd's test transcripts, protobuf messages, and RPCs with
// the fields of the Raft paper's Figure 2. Any other line may belong to a "default log", which is what a library prints
// about its elections without extra logging. A line that resembles a message but cannot be read throws `MALFORMED`, and
// becomes an unreadable event, so that the checks know that something is missing.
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
import { type Fields, MALFORMED, type Reading, type Struct } from "./fields.ts";
import { FIGURE_2_WORDS } from "./figure2.ts";
import { HashicorpLogReader } from "./hashicorp_log.ts";
import { type JoinedLine, LineJoiner } from "./line_joiner.ts";
import { messagesIn } from "./rpc_lists.ts";
import { dialectOf, translateMessage } from "./raftpb.ts";
import { elementsOf, parseJsonObjects } from "./struct_json.ts";
import { timeOf } from "./timestamp.ts";
import { LineWidths } from "./line_widths.ts";
import { findProtobuf, hasSeveralMessages, nodeIdOf, raftRsSenderIn } from "./protobuf_lines.ts";
import { RpcFinder } from "./rpc_finder.ts";

/** A library's own lines are short. The rest of a longer line is a stack trace or a payload. */
const MAX_DEFAULT_LINE_CHARS = 4_096;

/** A number before an ellipsis or a pager's mark may have lost digits. */
const CUT_NUMBER = /(?<!\d)\d+(?=\.\.\.|…|>\s*$)/g;
/** A message whose type has no bearing on safety. It may have a term, and so would look like a damaged RPC. */
const OTHER_TYPE =
  /\b(?:type|rpc|method|kind)["']? ?[:=] ?["']?[\w*.]{0,40}?(?:timeout[_-]?now|transfer[_-]?leader|read[_-]?index)/i;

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
  readonly #rpcs: RpcFinder;
  #line = 0;
  readonly #widths = new LineWidths();

  /** `termOffset` is added to the terms of RPCs. */
  constructor(names: NodeNames = new NodeNames(), readonly termOffset: number = 0) {
    this.#names = names;
    this.#transcript = new TranscriptReader((text) => names.idOf(text));
    this.#etcdLog = new EtcdLogReader({ idOf: names.idOf, nameOf: names.nameOf, fromHex: this.#fromHex });
    this.#hashicorpLog = new HashicorpLogReader(names);
    this.#rpcs = new RpcFinder(names, termOffset);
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
    return this.#widths.cutWidth;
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
    this.#rpcs.resembles = undefined;
    this.#widths.add(raw);
    try {
      if (raw.length >= MAX_LINE_CHARS) throw MALFORMED;
      // Text that was copied from a web page may have no-break spaces.
      const text = raw.replaceAll("\u00a0", " ");
      const readings = this.#readMessages(text, { isAtCut: this.#widths.mayBeCut(raw) }) ??
        this.#readDefaultLine(text.slice(0, MAX_DEFAULT_LINE_CHARS));
      if (readings === null) {
        if (text.trim() !== "") this.skippedLines++;
        return [];
      }
      const at = readings.length === 0 ? null : collectedAt ?? timeOf(text);
      return readings.map(({ happened, node }) => ({ node, at, line, happened }));
    } catch (error) {
      if (error !== MALFORMED) throw error;
      this.#widths.addMalformed(raw);
      this.skippedLines++;
      return [{ ...unreadable(line), resembles: this.#rpcs.resembles }];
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

    return this.#readAsRpc(text, objects);
  }

  /** Null if the line has no RPC with the fields of Figure 2. */
  #readAsRpc(text: string, objects: readonly Struct[]): readonly Reading[] | null {
    if (OTHER_TYPE.test(text) && !/entries|vote|prev/i.test(text)) {
      this.skippedLines++;
      return [];
    }
    // Any struct with a term may be an RPC under other names, unless the log is known to be a library's.
    const mayHaveRpcs = (this.#messageFormat ?? this.#defaultFormat ?? "figure-2") === "figure-2";
    const mayBeRpc = FIGURE_2_WORDS.test(text) || (mayHaveRpcs && /term/i.test(text));
    const rpc = mayBeRpc ? this.#rpcs.find({ text, objects, followsMessages: this.#messageFormat !== null }) : null;
    if (rpc === null) return null;
    // Whether the log has deliveries is decided when its RPCs are resolved.
    this.#hasDeliveries = true;
    const node = rpc.stage === "sent" || rpc.stage === "failed" ? rpc.from : rpc.to;
    return this.#count("figure-2", [{ node, happened: { kind: "rpc", rpc } }], messagesIn(rpc));
  }

  #readProtobuf(fields: Fields, text: string): readonly Reading[] {
    if (isTraceEvent(fields)) return this.#readTraceEvent(fields);
    const isEtcd = dialectOf(fields) === "etcd";
    const sender = raftRsSenderIn(text);
    if (sender !== undefined && fields.get("from")?.[0] === undefined) fields.set("from", [sender]);
    const found = translateMessage(fields, (id) => nodeIdOf(id, this.#names, { isEtcd }));
    const isRaftRs = sender !== undefined || text.includes("msg_type: ");
    const eraftpbFormat = isRaftRs ? "raft-rs" : "tinykv";
    const format = isEtcd ? "etcd" : eraftpbFormat;
    if (found === null) return this.#count(format, [], 1);

    const { message, node } = found;
    if (sender === undefined) return this.#count(format, [{ node, happened: { kind: "message", message } }], 1);
    if (!isFromPeer(message)) return this.#count(format, [], 1);
    return this.#count(format, [{ node: message.from, happened: { kind: "sent", sent: this.#withTerm(message) } }], 1);
  }

  #readTraceEvent(fields: Fields): readonly Reading[] {
    const event = translateTraceEvent(fields, (id) => nodeIdOf(id, this.#names, { isEtcd: true }));
    this.#messageFormat = "etcd-trace";
    if (event !== null) return this.#count("etcd-trace", [event], event.happened.kind === "message" ? 1 : 0);
    this.skippedLines++;
    return [];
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
    const hasLostTerm = readings === null && text !== whole && / at term (?!\d)/.test(text);
    if (hasLostTerm) throw MALFORMED;
    this.#isLineUnknown = readings === null && text.trim() !== "";
    if (readings === null) return null;
    const etcdFormat = this.#etcdLog.isRaftRs ? "raft-rs-log" : "etcd-log";
    this.#defaultFormat ??= etcd === null ? "hashicorp-log" : etcdFormat;
    if (readings.length === 0) return null;
    this.#defaultLines++;
    return this.#messageFormat === null ? readings : this.#besideMessages(readings);
  }

  /** What a line of a default log adds to a log that also has whole messages. */
  #besideMessages(readings: readonly Reading[]): readonly Reading[] | null {
    // Tests set roles directly, and solutions adapt etcd's lines freely. Only a start is still certain.
    if (this.#messageFormat === "tinykv" || this.#messageFormat === "figure-2" || this.isGoTest) {
      const [{ happened, node }] = readings;
      if (happened.kind !== "status" || !happened.status.isStart) return null;
      return [{ node, happened: { kind: "marker", marker: happened.status.term === 0 ? "start" : "restart" } }];
    }
    // The messages that these lines mention have lines of their own.
    const isRedundant = ({ happened: { kind } }: Reading): boolean =>
      kind === "sent" || (kind === "message" && this.#hasDeliveries);
    return readings.filter((reading) => !isRedundant(reading));
  }

  /** Small ids are decimal in a log that also has whole messages, and otherwise stay as they are written. */
  readonly #fromHex = (text: string): string => {
    const isDecimal = this.#messageFormat === "etcd" || this.#messageFormat === "etcd-trace";
    return isDecimal && parseInt(text, 16) < 1_000_000 ? String(parseInt(text, 16)) : text;
  };
}
