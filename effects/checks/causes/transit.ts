// The messages and node events of a `History`, and small predicates on them.
//
// A time is a position in the log. A message that is sent at time N is sent after event N, and before event N + 1.
// `fuzz` also knows the lost messages and the simulated times, so those facts are optional.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Append, InstallSnapshot, PeerMessage } from "../../../core/message.ts";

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

export type MessageOf<Type extends PeerMessage["type"]> = Extract<PeerMessage, { readonly type: Type }>;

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
