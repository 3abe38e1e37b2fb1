// Reads the transcript of a failed run into its history. Unlike the log, the transcript has the lost messages, the
// simulated times and the writes to the store. Its indexes are as the nodes write them, so they may count from 0.
import * as O from "fp-ts/lib/Option.js";
import type { AppendResponse, PeerMessage } from "../../../core/message.ts";
import {
  highest,
  History,
  isCampaign,
  isFromLeader,
  isReplication,
  isResponse,
  type LoggedMessage,
  type NodeEvent,
  summaryOf,
  type Transit,
} from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { COMMAND, majorityOf, type RpcResponse } from "../../logs/mod.ts";
import type { Cluster } from "./cluster.ts";
import { readable } from "./readable.ts";
import type { Envelope } from "./transcript.ts";

type MessageType = PeerMessage["type"];

/** What one envelope holds. */
type Content = { readonly messages: readonly PeerMessage[] } | { readonly response: RpcResponse } | "unknown";

/** The requests that each kind of response may answer. Some formats do not tell votes from pre-votes. */
const ANSWERS: Partial<Record<MessageType | NonNullable<RpcResponse["answers"]>, readonly MessageType[]>> = {
  RequestVoteResponse: ["RequestVote"],
  RequestPreVoteResponse: ["RequestPreVote"],
  AppendResponse: ["Append", "InstallSnapshot"],
  HeartbeatResponse: ["Heartbeat"],
  vote: ["RequestVote", "RequestPreVote"],
  preVote: ["RequestPreVote"],
  append: ["Append", "Heartbeat", "InstallSnapshot"],
};

const REQUEST_TYPES: readonly MessageType[] = Object.values(ANSWERS).flat();

/** A response that leaves in a later step answers one of the latest requests on its link. */
const MAX_OPEN_REQUESTS = 16;
const CONFLICT_FIELD = /conflict|hint|xlen|xindex|xterm|next|first|last/i;
/** The formats of etcd and TinyKV omit a commit index of 0. */
const SHOWS_COMMIT = /commit|msg_?type|"type":(?:\d|"Msg)/i;

export class ObservedRun extends History {
  /** In the order of sending, and without the network's duplicates. */
  readonly requests: readonly Transit[];
  readonly responses: readonly Transit[];
  /** The simulated times of the messages that may belong to Raft, but were not understood. */
  readonly unknown: readonly number[];
  /** The reducer's messages that were sent to another node than their receiver, and the responses to them. */
  readonly strays: readonly { readonly message: PeerMessage; readonly sentTo: number }[];
  readonly strayAnswers: readonly LoggedMessage[];
  readonly ids: readonly number[];
  readonly majority: number;

  constructor(readonly cluster: Cluster) {
    const { events, messages, strayAnswers, strays, unknown } = new TranscriptReader(cluster);
    const isComplete = unknown.length === 0;
    super(messages, events, {
      hasAllDeliveries: isComplete,
      hasAllSends: isComplete,
      hasAllCrashes: true,
      hasExactArrivals: true,
    });
    const sent = this.all.filter(({ isDuplicate }) => !isDuplicate).sort((a, b) => a.sentBy - b.sentBy);
    this.requests = sent.filter((message) => isCampaign(message) || isFromLeader(message));
    this.responses = sent.filter(({ type }) => type in ANSWERS);
    this.unknown = unknown;
    this.strays = strays;
    this.strayAnswers = strayAnswers;
    this.ids = cluster.ids;
    this.majority = majorityOf(cluster.ids.length);
  }

  /** The time of the node's last crash, or minus infinity. */
  lastCrashOf(node: number): number {
    return this.lifeUntil(node, Infinity).after;
  }

  /** The highest index that the node's state machine has reached since its last start, or 0. */
  reachedBy(node: number): number {
    return this.cluster.machines.indexesOf(node).applied;
  }

  /** The index of the node's latest snapshot, or 0. */
  snapshotOf(node: number): number {
    return this.cluster.machines.indexesOf(node).snapshot;
  }
}

/** A message that has been sent, before any copy of it has arrived. */
type Sending = Omit<LoggedMessage, "at" | "line">;

class TranscriptReader {
  /** In the order of arrival, and the lost ones last. */
  readonly messages: LoggedMessage[] = [];
  readonly events: NodeEvent[] = [];
  readonly unknown: number[] = [];
  readonly strays: { readonly message: PeerMessage; readonly sentTo: number }[] = [];
  readonly strayAnswers: LoggedMessage[] = [];
  readonly #sendings = new Map<Envelope, readonly Sending[]>();
  readonly #arrived = new Set<Envelope>();
  readonly #byLine = new Map<number | undefined, readonly LoggedMessage[]>();
  /** By link, the latest requests that have arrived. */
  readonly #latest = new Map<string, LoggedMessage[]>();
  readonly #answered = new Set<LoggedMessage | null>();
  /** Most messages repeat an earlier one. */
  readonly #contents = new Map<string, Content>();
  readonly #strayEnvelopes = new Set<Envelope>();
  readonly #bodies = new Set<string>();

  constructor(readonly cluster: Cluster) {
    const { history } = cluster.machines.transcript;
    history.forEach((event, order) => {
      const { at: ms, kind, line } = event;
      // A send or a write has no line, so it gets a time between those of two lines.
      const at = kind === "send" || kind === "write" ? line + (order + 1) / (history.length + 1) : line;
      if (!("envelope" in event)) this.events.push({ ...event, at, ms });
      else if (kind === "send") this.#send(event.envelope, at, ms);
      else this.#byLine.set(line, this.#add(event.envelope, { line, at, arrivedMs: ms }));
    });
    for (const envelope of this.#sendings.keys()) {
      if (!this.#arrived.has(envelope)) this.#add(envelope, { line: 0, at: Infinity });
    }
  }

  #add(envelope: Envelope, arrival: Pick<LoggedMessage, "arrivedMs" | "at" | "line">): readonly LoggedMessage[] {
    const { cause, from, to } = envelope;
    const isDuplicate = this.#arrived.has(envelope);
    this.#arrived.add(envelope);
    const copies = (this.#sendings.get(envelope) ?? []).map((sending) => ({ ...sending, ...arrival, isDuplicate }));
    this.messages.push(...copies);
    const latest = entryOf(this.#latest, `${from} ${to}`, () => []);
    if (!isDuplicate) latest.push(...copies.filter(({ message }) => REQUEST_TYPES.includes(message.type)));
    latest.splice(0, latest.length - MAX_OPEN_REQUESTS);
    // A batch may also have a request for this node, which a duplicate makes it answer twice.
    if (cause !== null && this.#strayEnvelopes.has(cause.envelope) && this.#byLine.get(cause.line)?.length === 0) {
      this.strayAnswers.push(...copies.filter(({ message, request }) => isResponse(message) && request === null));
    }
    return copies;
  }

  #send(envelope: Envelope, sentAt: number, sentMs: number): void {
    const { body, cause, from, step, to } = envelope;
    if (from === to) return;
    const content = entryOf(this.#contents, `${from} ${to} ${cause === null} ${body}`, () => this.#parse(envelope));
    const isRepeat = this.#bodies.has(`${from} ${to} ${body}`);
    this.#bodies.add(`${from} ${to} ${body}`);
    if (content === "unknown") {
      this.unknown.push(sentMs);
      return;
    }
    const sendings = "messages" in content
      ? content.messages.flatMap((message) => this.#readMessage(message, envelope) ?? [])
      : [this.#readResponse(content.response, envelope)];
    this.#sendings.set(
      envelope,
      sendings.map((sending) => ({ ...sending, sentAt, sentMs, triggerAt: (cause ?? step)?.line, isRepeat })),
    );
  }

  #parse(envelope: Envelope): Content {
    const { machines: { transcript }, reader } = this.cluster;
    if (transcript.isOwn) {
      const parts = transcript.partsOf(envelope);
      const messages = parts.flatMap((part) => "message" in part ? [part.message] : []);
      return messages.length < parts.length ? "unknown" : { messages };
    }
    const line = transcript.previewOf(envelope);
    if (!reader.recognizes(line)) {
      const isForwarded = COMMAND.test(envelope.body) && !/term/i.test(envelope.body);
      return isForwarded ? { messages: [] } : "unknown";
    }
    const response = reader.responseIn(line);
    if (response === null) return { messages: reader.messagesIn(line) };
    return reader.hidesVerdict(line) ? "unknown" : { response };
  }

  #readMessage(message: PeerMessage, envelope: Envelope): Sending | null {
    const { body, to } = envelope;
    if (this.cluster.machines.transcript.isOwn && message.to !== to) {
      this.strays.push({ message, sentTo: to });
      this.#strayEnvelopes.add(envelope);
      return null;
    }
    const types = ANSWERS[message.type];
    if (types === undefined) {
      const command = highest([...readable(body).matchAll(/cmd(\d+)/g)].map(([, number]) => Number(number)));
      return { message, command, showsCommit: "commit" in message && (message.commit > 0 || SHOWS_COMMIT.test(body)) };
    }
    const isAck = message.type === "AppendResponse";
    const request = this.#takeRequest(envelope, types, isAck && O.isNone(message.hint) ? message.index : null);
    return { message, request, hasHint: isAck && hasHint(message, request) };
  }

  /** A response with the paper's fields takes its type and its index from its request. */
  #readResponse({ answers, index, term, verdict }: RpcResponse, envelope: Envelope): Sending {
    const { body, from, to } = envelope;
    // A field such as `success` may also hold a vote.
    const request = this.#takeRequest(envelope, (answers && ANSWERS[answers]) ?? [], null) ??
      this.#takeRequest(envelope, REQUEST_TYPES, null);
    const summary = request && summaryOf(request.message);
    const granted = verdict ?? term <= (summary?.term ?? 0);
    const type = summary?.type ?? (answers && ANSWERS[answers]?.[0]);
    const header = { from, to, term };
    const message: PeerMessage = type === "RequestVote" || type === "RequestPreVote"
      ? { ...header, type: `${type}Response`, granted }
      : {
        ...header,
        type: "AppendResponse",
        index: summary?.end.index ?? 0,
        hint: granted ? O.none : O.some({ index: 0, term: 0 }),
      };
    return { message, request, hasHint: !granted && (index !== null || CONFLICT_FIELD.test(body)) };
  }

  /** The request in whose step the response was sent, or else the oldest unanswered one of the latest term. */
  #takeRequest(
    { cause, from, to }: Envelope,
    types: readonly MessageType[],
    index: number | null,
  ): LoggedMessage | null {
    const fits = ({ message }: LoggedMessage): boolean => types.includes(message.type);
    const isOpen = (request: LoggedMessage): boolean => !this.#answered.has(request);
    const causes = (this.#byLine.get(cause?.line) ?? []).filter(fits);
    const open = (this.#latest.get(`${to} ${from}`) ?? []).filter(fits).filter(isOpen);
    const latestTerm = open.at(-1)?.message.term;
    // The reducer's acknowledgements wait for a write, so they leave in any step, but name their index.
    const named = [...causes, ...open].find(({ message }) =>
      isReplication(message) && summaryOf(message).end.index === index
    );
    const request = named ?? causes.find(isOpen) ?? causes.at(0) ??
      open.find(({ message }) => message.term === latestTerm) ?? null;
    this.#answered.add(request);
    return request;
  }
}

/** Some implementations put their hint in the index of a rejection, and others only repeat that of the append. */
function hasHint({ hint, index }: AppendResponse, request: LoggedMessage | null): boolean {
  if (O.isNone(hint)) return false;
  const summary = request && summaryOf(request.message);
  return hint.value.index > 0 || hint.value.term > 0 ||
    ![0, summary?.position.index, summary?.end.index].includes(index);
}

/** The line that delivers the message, or 0. */
export function lineOf(message: LoggedMessage | null | undefined): number {
  return message?.line ?? 0;
}
