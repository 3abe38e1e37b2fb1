// Reads the history of a failed run as Raft messages, each response with its request, for the search for its cause.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../core/entry.ts";
import type { AppendResponse, PeerMessage } from "../../../core/message.ts";
import { entryOf } from "../../replay/common/entry_of.ts";
import { COMMAND } from "../../replay/message_log/driven/driven_run.ts";
import { majorityOf } from "../../replay/message_log/hints/hint.ts";
import type { RpcResponse } from "../../replay/message_log/logged_rpc.ts";
import type { Cluster } from "./cluster.ts";
import { readable } from "./readable.ts";
import type { Envelope, NodeEvent } from "./transcript.ts";

export interface Moment {
  /** The position among all events of the run. */
  readonly order: number;
  readonly at: number;
  readonly line: number;
}

type RequestKind = "vote" | "preVote" | "append" | "heartbeat" | "snapshot";

interface Transmission {
  readonly from: number;
  readonly to: number;
  /** 0 if it has none. */
  readonly term: number;
  readonly sent: Moment;
  /** Its first delivery, or null if it was lost. */
  arrived: Moment | null;
  /** The delivery of its last copy. */
  lastArrived?: Moment;
  /** Whether an equal message was sent before. */
  readonly isRepeat: boolean;
}

/** Its indexes are as the nodes write them, so they may count from 0. */
export interface Request extends Transmission {
  readonly kind: RequestKind;
  /** The candidate's last entry, the entry before an append, or the last entry of a snapshot. */
  readonly position: EntryId;
  readonly entries: readonly EntryId[];
  /** Null if it has no field for the commit index. */
  readonly commit: number | null;
  /** The highest number of a command in it, or 0. */
  readonly command: number;
  response: Response | null;
}

export interface Response extends Transmission {
  readonly request: Request | null;
  readonly isPositive: boolean;
  /** The index that it acknowledges, in a format whose leaders rely on that. */
  readonly index: number | null;
  /** Whether it says where the leader should retry, and that index if the format defines it. */
  readonly hasHint: boolean;
  readonly hint: number | null;
  /** Whether it answers one of the reducer's requests that was addressed to another node. */
  readonly answersStray: boolean;
}

export type MachineEvent = NodeEvent & Moment;

/** What one envelope holds. */
type Content = { readonly messages: readonly PeerMessage[] } | { readonly response: RpcResponse } | "unknown";

const KINDS: Partial<Record<PeerMessage["type"], RequestKind>> = {
  RequestVote: "vote",
  RequestPreVote: "preVote",
  Append: "append",
  Heartbeat: "heartbeat",
  InstallSnapshot: "snapshot",
};

/** The requests that each kind of response may answer. Some formats do not tell votes from pre-votes. */
const ANSWERS: Partial<Record<PeerMessage["type"] | NonNullable<RpcResponse["answers"]>, readonly RequestKind[]>> = {
  RequestVoteResponse: ["vote"],
  RequestPreVoteResponse: ["preVote"],
  AppendResponse: ["append", "snapshot"],
  HeartbeatResponse: ["heartbeat"],
  vote: ["vote", "preVote"],
  preVote: ["preVote"],
  append: ["append", "heartbeat", "snapshot"],
};

/** A response that leaves in a later step answers one of the latest requests on its link. */
const MAX_OPEN_REQUESTS = 16;
const CONFLICT_FIELD = /conflict|hint|xlen|xindex|xterm|next|first|last/i;
/** The formats of etcd and TinyKV omit a commit index of 0. */
const SHOWS_COMMIT = /commit|msg_?type|"type":(?:\d|"Msg)/i;
const NO_ENTRY: EntryId = { index: 0, term: 0 };

export class ObservedRun {
  /** In the order of sending. */
  readonly requests: Request[] = [];
  readonly responses: Response[] = [];
  /** The messages that may belong to Raft, but were not understood. */
  readonly unknown: Moment[] = [];
  /** The reducer's messages that were sent to another node than their receiver. */
  readonly strays: { readonly message: PeerMessage; readonly sentTo: number }[] = [];
  readonly ids: readonly number[];
  readonly majority: number;
  readonly #events: MachineEvent[] = [];
  readonly #byEnvelope = new Map<Envelope, readonly (Request | Response)[]>();
  /** By link, the requests that have arrived and have no response yet. */
  readonly #open = new Map<string, Request[]>();
  /** Most messages repeat an earlier one. */
  readonly #contents = new Map<string, Content>();
  readonly #strayEnvelopes = new Set<Envelope>();
  readonly #bodies = new Set<string>();

  constructor(readonly cluster: Cluster) {
    this.ids = cluster.ids;
    this.majority = majorityOf(cluster.ids.length);
    cluster.machines.transcript.history.forEach((event, order) => {
      const moment = { order, at: event.at, line: event.line };
      if (!("envelope" in event)) this.#events.push({ ...event, order });
      else if (event.kind === "delivery") this.#deliver(event.envelope, moment);
      else if (event.envelope.from !== event.envelope.to) {
        this.#byEnvelope.set(event.envelope, this.#read(event.envelope, moment));
      }
    });
  }

  /** The node's events of these kinds, in order. */
  eventsOf(node: number, ...kinds: readonly NodeEvent["kind"][]): readonly MachineEvent[] {
    return this.#events.filter((event) => event.node === node && kinds.includes(event.kind));
  }

  /** The position of the node's last crash, or -1. */
  lastCrashOf(node: number): number {
    return this.eventsOf(node, "crash").at(-1)?.order ?? -1;
  }

  /** The highest index that the node's state machine has reached since its last start, or 0. */
  reachedBy(node: number): number {
    return this.cluster.machines.indexesOf(node).applied;
  }

  /** The index of the node's latest snapshot, or 0. */
  snapshotOf(node: number): number {
    return this.cluster.machines.indexesOf(node).snapshot;
  }

  #deliver(envelope: Envelope, moment: Moment): void {
    for (const message of this.#byEnvelope.get(envelope) ?? []) {
      message.lastArrived = moment;
      if (message.arrived !== null) continue;
      message.arrived = moment;
      if (!("kind" in message)) continue;
      const open = entryOf(this.#open, `${message.from} ${message.to}`, () => []);
      if (open.push(message) > MAX_OPEN_REQUESTS) open.shift();
    }
  }

  #read(envelope: Envelope, sent: Moment): readonly (Request | Response)[] {
    const { body, cause, from, to } = envelope;
    const content = entryOf(this.#contents, `${from} ${to} ${cause === null} ${body}`, () => this.#parse(envelope));
    const header = { from, to, sent, arrived: null, isRepeat: this.#bodies.has(`${from} ${to} ${body}`) };
    this.#bodies.add(`${from} ${to} ${body}`);
    if (content === "unknown") {
      this.unknown.push(sent);
      return [];
    }
    if ("messages" in content) {
      return content.messages.flatMap((one) => this.#addMessage(one, envelope, { ...header, term: one.term }) ?? []);
    }
    const { answers, index, term, verdict } = content.response;
    // A field such as `success` may also hold a vote.
    const request = this.#takeRequest(envelope, (answers && ANSWERS[answers]) ?? [], null) ??
      this.#takeRequest(envelope, Object.values(KINDS), null);
    const isPositive = verdict ?? term <= (request?.term ?? 0);
    const namesConflict = !isPositive && (index !== null || CONFLICT_FIELD.test(body));
    const verdictFields = { isPositive, index: null, hasHint: namesConflict, hint: null, answersStray: false };
    return [this.#addResponse({ ...header, term, request, ...verdictFields })];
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

  #addMessage(message: PeerMessage, envelope: Envelope, header: Transmission): Request | Response | null {
    const { body, cause, to } = envelope;
    if (this.cluster.machines.transcript.isOwn && message.to !== to) {
      this.strays.push({ message, sentTo: to });
      this.#strayEnvelopes.add(envelope);
      return null;
    }
    const kind = KINDS[message.type];
    if (kind !== undefined) {
      const request: Request = {
        ...header,
        kind,
        position: positionOf(message),
        entries: message.type === "Append" ? message.entries : [],
        commit: "commit" in message && (message.commit > 0 || SHOWS_COMMIT.test(body)) ? message.commit : null,
        command: highest([...readable(body).matchAll(/cmd(\d+)/g)].map(([, number]) => Number(number))),
        response: null,
      };
      this.requests.push(request);
      return request;
    }
    const kinds = ANSWERS[message.type];
    if (kinds === undefined) return null;
    const hint = message.type === "AppendResponse" ? O.toNullable(message.hint) : null;
    const index = message.type === "AppendResponse" && hint === null ? message.index : null;
    const request = this.#takeRequest(envelope, kinds, index);
    // A batch may also have a request for this node, which a duplicate makes it answer twice.
    const followsStray = cause !== null && this.#strayEnvelopes.has(cause.envelope) &&
      this.#byEnvelope.get(cause.envelope)?.length === 0;
    return this.#addResponse({
      ...header,
      request,
      answersStray: followsStray && request === null,
      isPositive: "granted" in message ? message.granted : hint === null,
      index,
      hasHint: message.type === "AppendResponse" && hasHint(message, request),
      hint: hint?.index ?? null,
    });
  }

  #addResponse(response: Response): Response {
    if (response.request !== null) response.request.response ??= response;
    this.responses.push(response);
    return response;
  }

  /** The request in whose step the response was sent, or else the oldest unanswered one of the latest term. */
  #takeRequest({ cause, from, to }: Envelope, kinds: readonly RequestKind[], index: number | null): Request | null {
    const fits = (one: Request | Response): one is Request => "kind" in one && kinds.includes(one.kind);
    const causes = cause === null ? [] : (this.#byEnvelope.get(cause.envelope) ?? []).filter(fits);
    const open = (this.#open.get(`${to} ${from}`) ?? []).filter(fits).filter(({ response }) => response === null);
    const latestTerm = open.at(-1)?.term;
    // The reducer's acknowledgements wait for a write, so they leave in any step, but name their index.
    const named = [...causes, ...open].find((one) => isReplication(one) && endOf(one).index === index);
    return named ?? causes.find(({ response }) => response === null) ?? causes.at(0) ??
      open.find(({ term }) => term === latestTerm) ?? null;
  }
}

/** Some implementations put their hint in the index of a rejection, and others only repeat that of the append. */
function hasHint({ hint, index }: AppendResponse, request: Request | null): boolean {
  if (O.isNone(hint)) return false;
  const echoes = request === null ? [0] : [0, request.position.index, endOf(request).index];
  return hint.value.index > 0 || hint.value.term > 0 || !echoes.includes(index);
}

function positionOf(message: PeerMessage): EntryId {
  if (message.type === "RequestVote" || message.type === "RequestPreVote") return message.last;
  if (message.type === "Append") return message.prev;
  return message.type === "InstallSnapshot" ? { index: message.snapshot.index, term: message.snapshot.term } : NO_ENTRY;
}

export function isFromLeader({ kind }: Request): boolean {
  return kind !== "vote" && kind !== "preVote";
}

export function isCampaign(request: Request): boolean {
  return !isFromLeader(request);
}

/** Whether the request can change the follower's log. */
export function isReplication({ kind }: Request): boolean {
  return kind === "append" || kind === "snapshot";
}

/** The last entry that an append or a snapshot covers. */
export function endOf({ entries, position }: Request): EntryId {
  return { index: position.index + entries.length, term: entries.at(-1)?.term ?? position.term };
}

/** The index up to which the response confirms the leader's log, or 0. */
export function acknowledgedBy({ index, isPositive, request }: Response): number {
  if (index !== null) return index;
  return isPositive && request !== null && isReplication(request) ? endOf(request).index : 0;
}

/** The line that delivers the message, or 0. */
export function lineOf(message: Transmission | null | undefined): number {
  return message?.arrived?.line ?? 0;
}

/** The highest number, or 0. Unlike `Math.max`, it takes a list of any length. */
export function highest(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => Math.max(a, b), 0);
}
