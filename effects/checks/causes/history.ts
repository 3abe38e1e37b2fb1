// The record of a run, from which the causes of its failures are judged: what was sent, received and answered, and what
// else happened to the nodes. A log has the order of arrival, but a bug shows in the order of sending. `fuzz` also knows
// the lost messages and the simulated times, so those facts are optional.
//
// A time is a position in the log. A message that is sent at time N is sent after event N, and before event N + 1.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Append, InstallSnapshot, PeerMessage } from "../../../core/message.ts";
import { groupBy } from "../../base/group_by.ts";
import { isNewer } from "../safety/leader_logs.ts";

/** A message as its log gives it, once for each copy that arrives. */
export interface LoggedMessage<Message = PeerMessage> {
  readonly message: Message;
  /** 0 if the message was lost, and has no line. */
  readonly line: number;
  /** The time of its arrival, or Infinity if this record does not show one. */
  readonly at: number;
  /** The time of its sending, if that is known. */
  readonly sentAt?: number | undefined;
  /** The time of the delivery in whose step it was sent, if that is known. */
  readonly triggerAt?: number | undefined;
  /** For a request, the handler's answer as it is written. `match` is its match index, in the log's own numbering. */
  readonly reply?: { readonly term: number; readonly isPositive: boolean; readonly match?: number | null } | undefined;
  /** Whether its sender has crashed since sending it. */
  readonly isFromEarlierLife?: boolean | undefined;
  /** For a response, the request that it is known to answer, or null if it answers none. */
  readonly request?: LoggedMessage | null;
  /** The simulated times of its sending and its arrival. */
  readonly sentMs?: number;
  readonly arrivedMs?: number;
  /** Whether the network has delivered it before, and whether its sender has sent an equal message before. */
  readonly isDuplicate?: boolean;
  readonly isRepeat?: boolean;
  /** Whether it has a field for the commit index. */
  readonly showsCommit?: boolean;
  /** Whether it is a rejection that says where the leader should retry. */
  readonly hasHint?: boolean;
  /** The highest number of a command of `fuzz` in it. */
  readonly command?: number;
}

/** A message, with the earliest and the latest time at which it can have been sent. */
export interface Transit<Message = PeerMessage> extends LoggedMessage<Message>, Summary {
  readonly sentAfter: number;
  readonly sentBy: number;
  /** The delivery in whose step it was sent. For a response, this may be inferred from its fields. */
  readonly trigger: Transit | undefined;
  readonly request: Transit | null;
  /** For a request, its first response, even if that is lost. */
  response: Transit | null;
  /** NaN if the time is unknown, so that no comparison holds. */
  readonly sentMs: number;
  readonly arrivedMs: number;
}

/** The fields that messages of several types have in common. */
interface Summary extends Pick<PeerMessage, "from" | "term" | "to" | "type"> {
  /** The candidate's last entry, the entry before an append, or the last entry of a snapshot. */
  readonly position: EntryId;
  readonly entries: readonly EntryId[];
  /** The last entry that an append or a snapshot covers. The entries' own indexes may be wrong, so they are counted. */
  readonly end: EntryId;
  /** False for a refusal or a rejection. */
  readonly isPositive: boolean;
}

export interface NodeEvent {
  readonly kind: "crash" | "compaction" | "restore" | "apply" | "write";
  readonly node: NodeId;
  readonly line: number;
  readonly at: number;
  readonly index: number;
  /** Whether the line of a crash is that of the start after it. */
  readonly isRestart?: boolean;
  /** The simulated time. */
  readonly ms?: number;
}

/** The times later than `after`, up to `by`. */
export interface Span {
  readonly after: number;
  readonly by: number;
}

/** What a history is known to have, so that a condition may argue from an absence. */
export interface Knowledge {
  /** Every delivery since the nodes were empty. */
  readonly hasAllDeliveries: boolean;
  /** Also the messages that were lost. */
  readonly hasAllSends: boolean;
  readonly hasAllCrashes: boolean;
  /** False if a handler logs each response, which may reach its caller much later. */
  readonly hasExactArrivals: boolean;
  /** Whether the log has further responses with a match index, which were taken for debug output. */
  readonly hasSkippedMatches?: boolean;
}

export type MessageOf<Type extends PeerMessage["type"]> = Extract<PeerMessage, { readonly type: Type }>;

export class History {
  readonly all: readonly Transit[];
  /** The time of the last delivery. */
  readonly end: number;
  readonly #sent: ReadonlyMap<NodeId, readonly Transit[]>;
  readonly #received: ReadonlyMap<NodeId, readonly Transit[]>;
  readonly #events: ReadonlyMap<NodeId, readonly NodeEvent[]>;

  /** Both lists are in the order of their times, and lost messages come last. */
  constructor(messages: readonly LoggedMessage[], events: readonly NodeEvent[], readonly knows: Knowledge) {
    this.#events = groupBy(events, ({ node }) => node);
    const deliveries = new Map<number, Transit>();
    const transits = new Map<LoggedMessage["request"], Transit>();
    const requests = new Map<string, { readonly first: Transit; readonly last: Transit }>();
    this.all = messages.map((logged) => {
      const { arrivedMs = NaN, message, request: stated, sentMs = NaN } = logged;
      const key = exchangeOf(message);
      const known = key === null ? undefined : requests.get(key);
      const delivery = deliveries.get(logged.triggerAt ?? NaN);
      const named = delivery?.to === message.from ? delivery : undefined;
      const place = this.#place(logged, named, isResponse(message) ? known : undefined);
      const request = (stated === undefined && isResponse(message) ? place.trigger : transits.get(stated)) ?? null;
      const transit: Transit = {
        ...logged,
        ...summaryOf(message),
        ...place,
        sentMs,
        arrivedMs,
        request,
        response: null,
      };
      transits.set(logged, transit);
      if (request !== null) request.response ??= transit;
      if (!isResponse(message) && key !== null && logged.at < Infinity) {
        requests.set(key, { first: known?.first ?? transit, last: transit });
      }
      deliveries.set(logged.at, transit);
      return transit;
    });
    this.end = this.all.findLast(({ at }) => at < Infinity)?.at ?? -Infinity;
    this.#sent = groupBy(this.all.toSorted((a, b) => a.sentBy - b.sentBy), ({ message }) => message.from);
    this.#received = groupBy(this.all.filter(({ at }) => at < Infinity), ({ message }) => message.to);
  }

  /** `requests` are the first and the last request that a response could answer, judging by its fields. */
  #place(
    logged: LoggedMessage,
    named: Transit | undefined,
    requests: { readonly first: Transit; readonly last: Transit } | undefined,
  ): Pick<Transit, "sentAfter" | "sentBy" | "trigger"> {
    const { at, isFromEarlierLife, message, sentAt = named?.at } = logged;
    const trigger = named ?? (at < Infinity ? requests?.last : undefined);
    if (sentAt !== undefined) return { trigger, sentAfter: sentAt, sentBy: sentAt };
    // A response is decided when its request is handled, even if it leaves later.
    const sentAfter = requests?.first.at ?? -Infinity;
    const sentBy = requests?.last.at ?? at - 1;
    const crash = this.knows.hasAllCrashes ? this.latest("crash", message.from, until(at)) : undefined;
    if (crash === undefined) return { trigger, sentAfter, sentBy };
    return isFromEarlierLife
      ? { trigger, sentAfter, sentBy: Math.min(sentBy, crash.at - 1) }
      : { trigger, sentAfter: Math.min(sentBy, Math.max(sentAfter, crash.at)), sentBy };
  }

  /** What the node has sent, in the order of sending as far as that is known. */
  sentBy(node: NodeId): readonly Transit[] {
    return this.#sent.get(node) ?? [];
  }

  receivedBy(node: NodeId, span: Span = until(Infinity)): readonly Transit[] {
    return (this.#received.get(node) ?? []).filter(({ at }) => isWithin(span, at));
  }

  /** The message on a line. If the line has a request and its response, `from` chooses. */
  messageAt(line: number | undefined, from?: NodeId): Transit | undefined {
    return (from === undefined ? this.all : this.sentBy(from)).find((one) => one.line === line);
  }

  eventsOf(
    kind: NodeEvent["kind"] | readonly NodeEvent["kind"][],
    node: NodeId,
    span: Span = until(Infinity),
  ): readonly NodeEvent[] {
    const kinds = [kind].flat();
    return (this.#events.get(node) ?? []).filter((one) => kinds.includes(one.kind) && isWithin(span, one.at));
  }

  latest(kind: NodeEvent["kind"], node: NodeId, span: Span): NodeEvent | undefined {
    return this.#events.get(node)?.findLast((one) => one.kind === kind && isWithin(span, one.at));
  }

  /** The time of the node's own event on a line. */
  timeOf(node: NodeId, line: number | undefined): number | undefined {
    return this.#events.get(node)?.find((one) => one.line === line)?.at;
  }

  /** The times from the node's latest start up to `by`. It has lost whatever it kept in memory before. */
  lifeUntil(node: NodeId, by: number): Span {
    return { after: this.latest("crash", node, until(by))?.at ?? -Infinity, by };
  }

  /** The handler's answer to a request, if the history has it. */
  replyTo(request: Transit | undefined): LoggedMessage["reply"] {
    return request?.reply ?? request?.response ?? undefined;
  }

  /** The first message that the node sent as the leader of `term`. */
  firstAsLeader(node: NodeId, term: number): Transit | undefined {
    return this.sentBy(node).find(({ message }) => message.term === term && isFromLeader(message));
  }

  /** The times of sending within which the node began to campaign in `term`. `request` is the first that shows it. */
  campaignOf(node: NodeId, term: number): Span & { readonly request: Transit | undefined } {
    const sent = this.sentBy(node);
    const requests = ofType(sent, "RequestVote").filter(({ message }) => message.term === term);
    const by = Math.min(requests.at(0)?.sentBy ?? Infinity, this.firstAsLeader(node, term)?.sentBy ?? Infinity);
    // It had not begun while the node still sent messages of an earlier term.
    const earlier = sent.filter(({ message, sentAfter }) => message.term > 0 && message.term < term && sentAfter <= by);
    const after = Math.max(requests.at(0)?.sentAfter ?? -Infinity, highest(earlier.map((one) => one.sentAfter)));
    return { after, by, request: requests.at(0) };
  }

  /** A position that the node's log cannot exceed at time `by`. */
  newestPossibleEntry(node: NodeId, by: number): EntryId {
    const led = this.sentBy(node).filter(({ message, sentAfter }) => sentAfter <= by && isFromLeader(message));
    const ends = [
      ...ofType(this.receivedBy(node, until(by)), "Append", "InstallSnapshot").map(({ message }) => endOf(message)),
      ...led.map(({ message }) => ({ index: Infinity, term: message.term })),
    ];
    return ends.reduce((a, b) => isNewer(b, a) ? b : a, { index: 0, term: 0 });
  }
}

export function until(by: number): Span {
  return { after: -Infinity, by };
}

export function isWithin({ after, by }: Span, time: number): boolean {
  return time > after && time <= by;
}

export function highest(values: readonly number[]): number {
  return values.reduce((a, b) => Math.max(a, b), -Infinity);
}

export function ofType<Type extends PeerMessage["type"]>(
  transits: readonly Transit[],
  ...types: readonly Type[]
): readonly Transit<MessageOf<Type>>[] {
  return transits.filter((one): one is Transit<MessageOf<Type>> => types.some((type) => type === one.message.type));
}

export function sendersOf(transits: readonly Transit[]): ReadonlySet<NodeId> {
  return new Set(transits.map(({ message }) => message.from));
}

/** The last entry that a request covers. */
export function endOf(request: Append | InstallSnapshot): EntryId {
  return request.type === "Append" ? request.entries.at(-1) ?? request.prev : request.snapshot;
}

export function isFromLeader({ type }: Pick<PeerMessage, "type">): boolean {
  return type === "Append" || type === "Heartbeat" || type === "InstallSnapshot";
}

export function isCampaign({ type }: Pick<PeerMessage, "type">): boolean {
  return type === "RequestVote" || type === "RequestPreVote";
}

/** Whether the message can change a follower's log. */
export function isReplication({ type }: Pick<PeerMessage, "type">): boolean {
  return type === "Append" || type === "InstallSnapshot";
}

export function hasArrived(transit: LoggedMessage | null | undefined): boolean {
  return (transit?.at ?? Infinity) < Infinity;
}

/** The index up to which a response confirms the leader's log, or 0. */
export function acknowledgedBy(response: Transit | null): number {
  return response?.message.type === "AppendResponse" && response.isPositive ? response.message.index : 0;
}

export function isResponse({ type }: Pick<PeerMessage, "type">): boolean {
  return type.endsWith("Response");
}

export function isRefusal(message: PeerMessage): boolean {
  return message.type === "AppendResponse" ? O.isSome(message.hint) : "granted" in message && !message.granted;
}

/** Whether the message's term is one that its sender has reached. A pre-vote only asks about a term. */
export function hasRealTerm({ type }: PeerMessage): boolean {
  return type !== "RequestPreVote" && type !== "RequestPreVoteResponse";
}

const NO_ENTRY: EntryId = { index: 0, term: 0 };

/** The log position that a request names. */
function positionIn(message: PeerMessage): EntryId {
  switch (message.type) {
    case "Append":
      return message.prev;
    case "InstallSnapshot":
      return message.snapshot;
    case "RequestVote":
    case "RequestPreVote":
      return message.last;
    default:
      return NO_ENTRY;
  }
}

export function summaryOf(message: PeerMessage): Summary {
  const { from, term, to, type } = message;
  const entries = type === "Append" ? message.entries : [];
  const position = positionIn(message);
  const end = { index: position.index + entries.length, term: entries.at(-1)?.term ?? position.term };
  return { from, to, term, type, position, entries, end, isPositive: !isRefusal(message) };
}

/** What a request shares with its response. Null if the fields of a response do not identify a request. */
function exchangeOf(message: PeerMessage): string | null {
  const { from, term, to } = message;
  const link = isResponse(message) ? `${to} ${from} ${term}` : `${from} ${to} ${term}`;
  switch (message.type) {
    case "RequestVote":
    case "RequestVoteResponse":
      return `${link} vote`;
    case "Heartbeat":
    case "HeartbeatResponse":
      return `${link} heartbeat`;
    case "Append":
    case "InstallSnapshot":
      return `${link} ${endOf(message).index}`;
    case "AppendResponse":
      return O.isNone(message.hint) ? `${link} ${message.index}` : null;
    default:
      return null;
  }
}
