// Infers the state of a node of another Raft implementation from the messages that it sends and the status that it logs.
// For example, a node that sends an `Append` in term 5 is the leader of term 5.
import * as O from "fp-ts/lib/Option.js";
import { type EntryId, type NodeId, ORIGIN } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Message, MessageType, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { RoleName } from "../../../core/outbox.ts";
import { becomeCandidate, becomeLeader } from "../../../core/roles.ts";
import { follower, type NodeStatus } from "../../logs/mod.ts";
import { isNewer } from "../../checks/mod.ts";
import { position, roleInWords } from "../../describe/describe.ts";

/** The part of a node's state that its messages and status lines reveal. A `vote` or `lead` of 0 means none. */
export interface KnownState {
  readonly role: RoleName;
  readonly term: number;
  readonly vote: NodeId;
  readonly lead: NodeId;
  readonly commit: number;
  readonly last: EntryId;
}

export const UNKNOWN_STATE: KnownState = { role: "follower", term: 0, vote: 0, lead: 0, commit: 0, last: ORIGIN };

/** The inputs that a message answers. */
export const TRIGGERS: Readonly<Partial<Record<MessageType, readonly MessageType[]>>> = {
  RequestPreVote: ["Campaign"],
  RequestVote: ["Campaign", "TimeoutNow", "RequestPreVoteResponse"],
  Heartbeat: ["Beat"],
  RequestPreVoteResponse: ["RequestPreVote"],
  RequestVoteResponse: ["RequestVote"],
  AppendResponse: ["Append", "InstallSnapshot"],
  HeartbeatResponse: ["Heartbeat"],
};

function inTerm(known: KnownState, term: number): KnownState {
  return term > known.term ? { ...known, term, role: "follower", vote: 0, lead: 0 } : known;
}

/** The sender's state, given that it sent `message` after receiving `input`. */
export function stateOfSender(message: PeerMessage, before: KnownState, input: Message): KnownState {
  // A pre-vote carries a term that has not begun.
  if (message.type === "RequestPreVoteResponse") return before;
  if (message.type === "RequestPreVote") {
    return message.term > before.term ? { ...before, role: "preCandidate", lead: 0, last: message.last } : before;
  }
  const term = termOfSender(message, input);
  return term < before.term ? before : stateInTerm(message, inTerm(before, term), input);
}

/** Some implementations accept a request, and respond with the term that they had before it. */
function termOfSender(message: PeerMessage, input: Message): number {
  const accepts = (message.type === "RequestVoteResponse" && message.granted) ||
    (message.type === "AppendResponse" && O.isNone(message.hint));
  const answersInput = TRIGGERS[message.type]?.includes(input.type);
  return accepts && answersInput && "term" in input ? Math.max(message.term, input.term) : message.term;
}

/** What `message` reveals about its sender, whose term is already up to date in `known`. */
function stateInTerm(message: PeerMessage, known: KnownState, input: Message): KnownState {
  const { from, to } = message;
  switch (message.type) {
    case "RequestVote":
      // The request may be delivered after the election is decided.
      return known.lead !== 0 ? known : { ...known, role: "candidate", vote: from, last: message.last };
    case "RequestVoteResponse":
      return message.granted ? { ...known, vote: to } : known;
    case "Append":
    case "Heartbeat": {
      const last = lastIncluding(known, message.type === "Append" ? message.entries.at(-1) : undefined);
      return { ...known, role: "leader", lead: from, commit: Math.max(known.commit, message.commit), last };
    }
    case "InstallSnapshot":
      return { ...known, role: "leader", lead: from };
    case "AppendResponse":
    case "HeartbeatResponse": {
      const answersCurrentTerm = "term" in input && input.term === known.term;
      if (!answersCurrentTerm || known.role === "leader") return known;
      return { ...known, role: "follower", lead: to, last: lastIncluding(known, acknowledgedEntry(message, input)) };
    }
    default:
      return known;
  }
}

/** The end of the node's log, given that the log also holds `entry`. */
function lastIncluding({ last }: KnownState, entry: EntryId | undefined): EntryId {
  return entry !== undefined && isNewer(entry, last) ? { index: entry.index, term: entry.term } : last;
}

function acknowledgedEntry(response: PeerMessage, request: Message): EntryId | undefined {
  if (response.type !== "AppendResponse" || O.isSome(response.hint) || request.type !== "Append") return undefined;
  return [request.prev, ...request.entries].find(({ index }) => index === response.index);
}

/** The state of `node` after it has logged `status`. Fields that the line omits are implied by the role, or unchanged. */
export function reportedBy(status: NodeStatus, before: KnownState, node: NodeId): KnownState {
  const known = inTerm(before, status.role === "preCandidate" ? 0 : status.term ?? 0);
  const role = status.role ?? known.role;
  const { commit = known.commit, last = known.last, vote = role === "candidate" ? node : known.vote } = status;
  const impliedLead = role === "leader" ? node : role === known.role ? known.lead : 0;
  const lead = status.leader ?? impliedLead;
  return { role, term: known.term, vote, lead, commit, last };
}

export function describeStatus({ commit, isStart, last, reason, role, term, vote }: NodeStatus): string {
  const unknownRole = term === undefined ? "it is running" : "it is";
  const opening = isStart ? "it starts" : role === undefined ? unknownRole : `it is ${roleInWords(role)}`;
  const parts = [
    opening,
    term === undefined ? "" : ` in term ${term}`,
    vote ? `, and has voted for node ${vote}` : "",
    last === undefined ? "" : `, with last entry ${position(last)}`,
    commit === undefined ? "" : `, commit index ${commit}`,
    reason === undefined ? "" : `, because ${reason}`,
  ];
  return parts.join("");
}

/** A reducer state with the shown fields. The others are empty. */
export function nodeOf(id: NodeId, { commit, last, lead, role, term, vote }: KnownState): Node {
  const blank = follower(id, [id], 0, Log.after());
  const known = {
    ...blank,
    term,
    commit,
    log: Log.after(last),
    stable: last.index,
    configuration: { ...blank.configuration, voters: [] },
    vote: vote === 0 ? O.none : O.some(vote),
    lead: lead === 0 ? O.none : O.some(lead),
  };
  if (role === "leader") {
    return { ...known, role, own: { ...becomeLeader(becomeCandidate(blank)).own, progress: [] } };
  }
  return role === "follower" ? { ...known, role, own: null } : { ...known, role, own: [] };
}
