// Tracks the messages of a directed run, and infers from them each node's term and role, which the director cannot read.
//
// This state changes while the run is in progress, and decides the events of released schedules. A failure is explained
// from the run's `History` instead, which `observed_run.ts` reads once the run has ended.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { MessageReader } from "../messages.ts";
import type { Transcript } from "../transcript.ts";
import type { Envelope } from "../envelope.ts";
import type { MessageKind } from "./moves.ts";

/** A message, as far as a move depends on it. */
export interface Sent {
  readonly from: number;
  readonly to: number;
  readonly kind: MessageKind | "pre-vote" | "other";
  /** 0 if it is unknown. */
  readonly term: number;
  readonly isAnswer: boolean;
  readonly entries: readonly EntryId[];
  /** The index after which an append starts, or 0. */
  readonly prevIndex: number;
  /** The last entry that a vote request states. */
  readonly last: EntryId | null;
  /** Whether a vote is granted. Null for other messages, and if the verdict is unknown. */
  readonly isGranted: boolean | null;
  /** The message as JSON. */
  readonly body: string;
  /** The simulated time in milliseconds. */
  readonly sentAt: number;
  /** The position among all messages. */
  readonly order: number;
  /** Delivers a copy. */
  readonly deliver: () => void;
  deliveries: number;
}

interface NodeView {
  term: number;
  /** A node that has lost an election or its leadership shows that only with its next message. */
  role: "follower" | "candidate" | "leader";
  /** The number of terms in which it has asked for votes. */
  campaigns: number;
  /** The last entry that it has created and sent as a leader. */
  written: EntryId | null;
  /** Whether a later leader has sent it a replacement for that entry. */
  isOverwritten: boolean;
}

type Content = Pick<Sent, "entries" | "isAnswer" | "isGranted" | "kind" | "last" | "prevIndex" | "term">;

export class Traffic {
  readonly sent: Sent[] = [];
  /** The leader of the highest term that has had one. */
  leader: { readonly node: number; readonly term: number } | null = null;
  usesPreVote = false;
  /** Whether a node has led again after its entries were overwritten. */
  hasReturningLeader = false;
  readonly #nodes = new Map<number, NodeView>();
  readonly #byEnvelope = new Map<Envelope, Sent>();
  /** Most messages repeat an earlier one, and parsing is a large part of a run's cost. */
  readonly #contents = new Map<string, ReturnType<MessageReader["contentOf"]>>();
  /** By link, the order of the newest message that has arrived. */
  readonly #newest = new Map<string, number>();

  constructor(readonly transcript: Transcript) {}

  node(id: number): NodeView {
    return entryOf(
      this.#nodes,
      id,
      (): NodeView => ({ term: 0, role: "follower", campaigns: 0, written: null, isOverwritten: false }),
    );
  }

  addSend(envelope: Envelope, deliver: () => void): Sent {
    const { body, from, to } = envelope;
    const sentAt = this.transcript.clock.now();
    const sent = { ...this.#read(envelope), from, to, body, sentAt, order: this.sent.length, deliver, deliveries: 0 };
    this.sent.push(sent);
    this.#byEnvelope.set(envelope, sent);
    this.usesPreVote ||= sent.kind === "pre-vote";
    if (sent.kind !== "pre-vote") this.#updateSender(sent);
    return sent;
  }

  addDelivery({ entries, from, order, to }: Sent): void {
    this.#newest.set(`${from}>${to}`, Math.max(order, this.#newest.get(`${from}>${to}`) ?? 0));
    const receiver = this.node(to);
    const { index, term } = receiver.written ?? { index: 0, term: 0 };
    receiver.isOverwritten ||= entries.some((entry) => entry.index <= index && entry.term > term);
  }

  /** Whether the receiver is in a later term, or has received this message or a later one from its sender. */
  isOutdated({ from, kind, order, term, to }: Sent): boolean {
    const receiver = this.node(to);
    // Within a term, a voter may have given its vote away, and a leader may have sent more since the request.
    const canBeSuperseded = kind === "vote request" || kind === "acknowledgement";
    return (term > 0 && term < receiver.term) || (canBeSuperseded && term === receiver.term) ||
      order <= (this.#newest.get(`${from}>${to}`) ?? -1);
  }

  #updateSender({ entries, from, kind, term }: Sent): void {
    const node = this.node(from);
    if (term > node.term) Object.assign(node, { term, role: "follower" });
    if (term < node.term) return;
    if (kind === "vote request" && node.role === "follower") {
      node.role = "candidate";
      node.campaigns++;
    }
    if (kind !== "append" && kind !== "snapshot") return;
    node.role = "leader";
    this.hasReturningLeader ||= node.isOverwritten;
    node.written = entries.findLast((entry) => entry.term === term) ?? node.written;
    if (term > (this.leader?.term ?? -1)) this.leader = { node: from, term };
  }

  #read(envelope: Envelope): Content {
    const { body, cause } = envelope;
    const { message, response } = entryOf(
      this.#contents,
      `${cause === null} ${body}`,
      () => this.transcript.reader.contentOf(this.transcript.previewOf(envelope)),
    );
    if (response === null) return contentOf(message);
    const { answers, term, verdict } = response;
    const requestKind = cause === null ? undefined : this.#byEnvelope.get(cause.envelope)?.kind;
    const isPreVote = answers === "preVote" || requestKind === "pre-vote";
    const isVote = answers === "vote" || (answers === null && requestKind === "vote request");
    const appendResult = verdict === false ? "rejection" : "acknowledgement";
    const kind = isPreVote ? "pre-vote" : isVote ? "vote" : appendResult;
    return {
      kind,
      term,
      isAnswer: true,
      entries: [],
      prevIndex: 0,
      last: null,
      isGranted: kind === "vote" ? verdict : null,
    };
  }
}

function contentOf(message: Message | null): Content {
  return {
    kind: message === null ? "other" : kindOf(message),
    term: message !== null && "term" in message ? message.term : 0,
    isAnswer: message?.type.endsWith("Response") ?? false,
    entries: message?.type === "Append" ? message.entries : [],
    prevIndex: message?.type === "Append" ? message.prev.index : 0,
    last: message?.type === "RequestVote" ? message.last : null,
    isGranted: message?.type === "RequestVoteResponse" ? message.granted : null,
  };
}

function kindOf(message: Message): Sent["kind"] {
  switch (message.type) {
    case "RequestPreVote":
    case "RequestPreVoteResponse":
      return "pre-vote";
    case "RequestVote":
      return "vote request";
    case "RequestVoteResponse":
      return "vote";
    case "Append":
    case "Heartbeat":
      return "append";
    case "AppendResponse":
      return O.isNone(message.hint) ? "acknowledgement" : "rejection";
    case "InstallSnapshot":
      return "snapshot";
    default:
      return "other";
  }
}
