// Records one fuzz run in two forms: a message log, which the checker of `replay` reads, and a history with the simulated times.
//
// The checker must know which request each response answers. raftfold's own messages say so (`isOwn`). For any other
// implementation it is inferred from timing, and earlier lines are rewritten if that inference turns out to be unsafe.
import * as E from "fp-ts/lib/Either.js";
import { parseJson } from "../../base/parse_json.ts";
import { isConfChange } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { COMMAND, describeFact, type FactKind, formatOwnDelivery } from "../../logs/mod.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { MessageReader } from "./messages.ts";
import { isDistinctive, jsonOfPart, type Part, partsIn } from "./own_messages.ts";

export interface Envelope {
  readonly from: number;
  readonly to: number;
  /** The message as JSON. */
  readonly body: string;
  /** The delivery that it answers. Except for a call, this is inferred from the step in which it was sent. */
  readonly cause: Delivery | null;
  /** The delivery that caused the step in which this message was sent. It may come from any node. */
  readonly step?: Delivery | undefined;
  readonly isCall: boolean;
}

/** The arrival of one copy of a message. */
export interface Delivery {
  readonly envelope: Envelope;
  /** The position in the log, from 1. */
  readonly line: number;
  readonly isDuplicate: boolean;
  /** The number of messages that the receiver sends back in the same step. */
  replies: number;
  /** The one of them that has the fields of a response. */
  response?: Envelope;
  /** Its line, if the nodes run the reducer. */
  ownLine?: string;
}

interface EnvelopeEvent {
  readonly kind: "send" | "delivery";
  readonly envelope: Envelope;
}

export interface NodeEvent {
  readonly kind: "crash" | "write" | "apply" | "restore" | "compaction";
  readonly node: number;
  /** The index that was applied, restored or compacted, as the node reports it. Otherwise 0. */
  readonly index: number;
}

/** What the driver saw. Unlike the log, the history has times, lost messages and writes to the store. */
export type HistoryEvent = (EnvelopeEvent | NodeEvent) & {
  /** The simulated time in milliseconds. */
  readonly at: number;
  /** The line of the log that shows the event. For a send or a write, which have none, the line before it. */
  readonly line: number;
};

/** `forwarded` is a command on its way to the leader, and `receipt` the answer to one. Neither is a part of Raft. */
type Kind = "request" | "vote" | "otherResponse" | "forwarded" | "receipt" | "unknown";

/** Only the reducer's messages have one of these fields beside a type. The test keeps other messages cheap. */
const OWN_FIELD = /(?:transfer|read)\\*":/;
/** A type or a wrapper that says that a response is for a client. A field of an acknowledgement may have these words too. */
const FOR_CLIENT = /[^"]*(?:forward|client|propos|submit|redirect|command)[^"]*/.source;
const RECEIPT_NAME = new RegExp(
  `(?:type|kind|tag|method|rpc)":"${FOR_CLIENT}"|"${FOR_CLIENT}(?:res(?:p|ponse|ult)?|reply)":\\{`,
  "i",
);
const RAFT_NAME = /append|vote|snapshot|heartbeat|match/i;
const VOTERS_LINE = 1;

export class Transcript {
  readonly reader: MessageReader = new MessageReader();
  readonly lines: string[];
  readonly history: HistoryEvent[] = [];
  /** Whether the nodes are hosts of the reducer. Its messages say what they answer, so nothing is inferred for them. */
  isOwn = false;
  readonly #deliveries: Delivery[] = [];
  /** The kind of each message, by its text without numbers. */
  readonly #kindsByShape = new Map<string, Kind>();
  /** The kinds of response that were seen to leave in a later step than their request. */
  readonly #queuedKinds = new Set<Kind>();
  /** By link, the number of delivered requests that got no response in their step. */
  readonly #unanswered = new Map<string, number>();
  readonly #parts = new Map<Envelope, readonly Part[]>();
  /** The nodes in the reducer's elections, until a membership change. The others may be learners. */
  readonly #electorate = new Set<number>();
  #hasChange = false;
  /** For each of the reducer's messages, the number of crashes of its sender before it was first sent. */
  readonly #firstSends = new Map<string, number>();
  readonly #crashes = new Map<number, number>();

  constructor(readonly clock: Clock, name: string, voters: readonly number[]) {
    this.lines = [`raftfold: test ${name}`, `raftfold: voters ${voters.join(" ")}`];
    this.addFact("start");
  }

  addFact(kind: FactKind, node?: number, index?: number): void {
    if (kind === "crash" && node !== undefined) this.#crashes.set(node, (this.#crashes.get(node) ?? 0) + 1);
    this.lines.push(`# ${this.clock.now()} ms: ${describeFact(kind, node, index)}`);
    if (node !== undefined && (kind === "crash" || kind === "compaction" || kind === "restore")) {
      this.addNodeEvent(kind, node, index);
    }
  }

  /** Call after adding the line that shows the event, if it has one. */
  addNodeEvent(kind: NodeEvent["kind"], node: number, index: number = 0): void {
    this.history.push({ kind, node, index, at: this.clock.now(), line: this.lines.length });
  }

  addSend(envelope: Envelope): void {
    this.history.push({ kind: "send", envelope, at: this.clock.now(), line: this.lines.length });
    if (!this.isOwn && OWN_FIELD.test(envelope.body) && this.partsOf(envelope).some(isDistinctive)) {
      this.isOwn = true;
      for (const delivery of this.#deliveries) this.#write(delivery);
    }
    if (!this.isOwn) return this.#inferRequest(envelope);
    for (const message of this.#messagesOf(envelope)) this.#addOwnSend(message);
  }

  /** A line for a message that has been sent, which the reader can parse before the message arrives. */
  previewOf(envelope: Envelope): string {
    if (this.isOwn) return formatOwnDelivery(envelope.from, envelope.to, this.partsOf(envelope).map(jsonOfPart));
    return lineOf({ envelope, line: 0, isDuplicate: false, replies: 0 });
  }

  addDelivery(envelope: Envelope, isDuplicate: boolean): Delivery {
    const { from, to } = envelope;
    if (this.isOwn && this.#mayPredateCrash(envelope)) this.addFact("sentBeforeCrash", from);
    const delivery = { envelope, isDuplicate, line: this.lines.length + 1, replies: 0 };
    this.#deliveries.push(delivery);
    this.history.push({ kind: "delivery", envelope, at: this.clock.now(), line: delivery.line });
    if (!this.isOwn && !envelope.isCall && this.#mayBeRequest(envelope)) this.#countUnanswered(from, to, 1);
    this.#write(delivery);
    return delivery;
  }

  /**
   * The paper's responses do not name their requests, so the log names the request in whose step a response was sent.
   * A response at another time, while a request has had none, shows that the nodes queue them, and withdraws all such
   * guesses. A late vote withdraws only those for votes, because it may just have waited for its write.
   */
  #inferRequest(envelope: Envelope): void {
    const { cause, from, isCall, to } = envelope;
    if (isCall) return;
    const kind = this.#kindOf(envelope);
    if (cause !== null && kind !== "receipt") cause.replies++;
    if (!isResponse(kind) || this.#queuedKinds.has(kind)) return;
    if (cause !== null && cause.response === undefined && this.#mayBeRequest(cause.envelope)) {
      cause.response = envelope;
      if (!cause.envelope.isCall) this.#countUnanswered(to, from, -1);
      return;
    }
    if (this.#countUnanswered(to, from, 0) === 0) return;
    this.#queuedKinds.add(kind).add("vote");
    for (const delivery of this.#deliveries) this.#write(delivery);
  }

  #countUnanswered(from: number, to: number, change: number): number {
    const count = (this.#unanswered.get(`${from} ${to}`) ?? 0) + change;
    this.#unanswered.set(`${from} ${to}`, count);
    return count;
  }

  #mayBeRequest(envelope: Envelope): boolean {
    const kind = this.#kindOf(envelope);
    return kind === "request" || kind === "unknown";
  }

  #write(delivery: Delivery): void {
    const { envelope, isDuplicate, line } = delivery;
    if (this.isOwn) return this.#writeOwn(delivery);
    const kind = this.#kindOf(envelope);
    const hasIds = envelope.isCall || !this.#queuedKinds.has("otherResponse");
    const request = !envelope.isCall && this.#queuedKinds.has(kind) ? null : requestOf(envelope);
    const answersCommand = request !== null && this.#kindOf(request.envelope) === "forwarded";
    const { from, to } = envelope;
    if (kind === "receipt" || (answersCommand && hasIds && isResponse(kind))) {
      this.lines[line - 1] = `# node ${to} gets an answer to a forwarded command from node ${from}`;
    } else if (isDuplicate && request === null && isResponse(kind)) {
      this.lines[line - 1] = `# node ${to} gets a duplicate of an answer from node ${from}`;
    } else {
      this.lines[line - 1] = hasIds ? lineOf(delivery, request) : format(envelope, "");
    }
  }

  #kindOf(envelope: Envelope): Kind {
    const { body } = envelope;
    return entryOf(this.#kindsByShape, body.replace(/\d+/g, ""), (): Kind => {
      const line = format(envelope, "");
      const response = this.reader.responseIn(line);
      if (response === null) {
        if (this.reader.recognizes(line)) return "request";
        return COMMAND.test(body) && !/entries|prev/i.test(body) ? "forwarded" : "unknown";
      }
      if (RECEIPT_NAME.test(body) && !RAFT_NAME.test(body)) return "receipt";
      return response.answers === "vote" || response.answers === "preVote" ? "vote" : "otherResponse";
    });
  }

  /** The reducer's messages in an envelope, and the values that may hold more. */
  partsOf(envelope: Envelope): readonly Part[] {
    const { body, from, to } = envelope;
    return entryOf(this.#parts, envelope, () => {
      const value = E.toUnion(E.tryCatch((): unknown => parseJson(body), () => body));
      return partsIn(value, { from, to });
    });
  }

  #messagesOf(envelope: Envelope): readonly PeerMessage[] {
    return this.partsOf(envelope).flatMap((part) => "message" in part ? [part.message] : []);
  }

  #addOwnSend(message: PeerMessage): void {
    if (showsStoredTerm(message)) {
      entryOf(this.#firstSends, JSON.stringify(message), () => this.#crashes.get(message.from) ?? 0);
    }
    this.#hasChange ||= message.type === "Append" && message.entries.some(isConfChange);
    const voters = this.#votersShownBy(message);
    if (voters.every((id) => this.#electorate.has(id))) return;
    for (const id of voters) this.#electorate.add(id);
    this.lines[VOTERS_LINE] = `raftfold: voters ${[...this.#electorate].sort().join(" ")}`;
  }

  #votersShownBy(message: PeerMessage): readonly number[] {
    const isVoteRequest = "last" in message;
    if (isVoteRequest && !this.#hasChange) return [message.from, message.to];
    // A sole voter leads without asking anyone.
    return this.#electorate.size === 0 ? [message.from] : [];
  }

  /** A host may relay a peer's message, or send its own again from an outbox that survives a crash. */
  #mayPredateCrash(envelope: Envelope): boolean {
    return this.#messagesOf(envelope).some((message) =>
      showsStoredTerm(message) &&
      (this.#firstSends.get(JSON.stringify(message)) ?? 0) < (this.#crashes.get(message.from) ?? 0)
    );
  }

  #writeOwn(delivery: Delivery): void {
    const { envelope, line } = delivery;
    const { from, to } = envelope;
    // What a node sends to itself, such as `Persisted`, proves nothing.
    const parts = from === to ? [] : this.partsOf(envelope);
    delivery.ownLine = parts.length === 0
      ? `# node ${to} gets a message of the host from node ${from}`
      : formatOwnDelivery(from, to, parts.map(jsonOfPart));
    this.lines[line - 1] = delivery.ownLine;
  }
}

/** Whether the message could show that its sender's term fell in a crash. */
function showsStoredTerm({ type }: PeerMessage): boolean {
  return type === "RequestVote" || type === "RequestVoteResponse" || type === "AppendResponse";
}

function isResponse(kind: Kind): boolean {
  return kind === "vote" || kind === "otherResponse";
}

function requestOf(envelope: Envelope): Delivery | null {
  const { cause, isCall } = envelope;
  return isCall || cause?.replies === 1 || cause?.response === envelope ? cause : null;
}

/** The line of a delivery, with its id and that of its request. */
export function lineOf(
  { envelope, line, ownLine }: Delivery,
  request: Delivery | null = requestOf(envelope),
): string {
  return ownLine ?? format(envelope, `"msgId":"m${line}",${request === null ? "" : `"inReplyTo":"m${request.line}",`}`);
}

function format({ body, from, to }: Envelope, ids: string): string {
  // The response to a snapshot has only a term, which is recognized only beside `inReplyTo`.
  const content = /^\{"term":\d+\}$/i.test(body) ? body.slice(1, -1) : `"body":${body}`;
  return `{"from":${from},"to":${to},${ids}${content}}`;
}
