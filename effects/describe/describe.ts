// Short descriptions of messages, effects and reasons, shared by all replay output.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { ConfChange } from "../../core/conf_change.ts";
import type { ConfigurationIds } from "../../core/configuration.ts";
import type { EntryId, NodeId } from "../../core/entry.ts";
import type { IgnoreReason, Message, MessageIgnored, OwnStatus } from "../../core/message.ts";
import type { Effect, Persist, RejectReason, RoleChanged, RoleChangeReason, RoleName } from "../../core/outbox.ts";
import { listInWords } from "../base/words.ts";
import { quoteReason } from "../runtime/findings/move_reasons.ts";
import type { Node } from "../../core/node.ts";

/** A position as index and term: `5/2`. */
export function position({ index, term }: EntryId): string {
  return `${index}/${term}`;
}

/** Formats consecutive log positions, abbreviating more than three to the first and last. */
export function positions(entries: readonly EntryId[]): string {
  if (entries.length <= 3) return entries.map(position).join(" ");
  return `${position(entries[0])} … ${position(entries[entries.length - 1])}`;
}

/** The display name of a role: `pre-candidate`. */
export function roleInWords(role: RoleName): string {
  return role === "preCandidate" ? "pre-candidate" : role;
}

/** Formats a count with its noun: `1 step`, `1,000 steps`. */
export function many(count: number, one: string, more: string = `${one}s`): string {
  return `${count.toLocaleString("en")} ${count === 1 ? one : more}`;
}

/** Each reason for ignoring a message, as a clause that follows "because". */
const WHY_IGNORED: Readonly<Record<IgnoreReason, string>> = {
  PeerRefused: "the sender was refused as a member of this cluster",
  PeerUnconfirmed: "the sender's identity was not yet stored durably",
  Backlog: "too many committed entries were waiting to be applied",
  DiskFull: "the disk was almost full",
  Unexpected: "a running node does not use this kind of message",
};

/** Describes a message in one line. */
export function describeMessage(message: Message): string {
  const what = "from" in message ? `${message.type} from ${message.from}, term ${message.term}` : message.type;
  const details = detailsOf(message);
  if (details === "") return what;
  return "from" in message ? `${what}, ${details}` : `${what} ${details}`;
}

/** Describes a message's fields other than type, sender and term. Empty if it has none. */
export function detailsOf(message: Message): string {
  switch (message.type) {
    case "Append": {
      const entries = message.entries.length === 0 ? "no entries" : `[${positions(message.entries)}]`;
      return `${entries} after ${position(message.prev)}, commit ${message.commit}`;
    }
    case "AppendResponse":
      return O.isSome(message.hint)
        ? `no match at ${message.index}, hint ${position(message.hint.value)}`
        : `up to ${message.index}`;
    case "RequestVote":
    case "RequestPreVote":
      return `log to ${position(message.last)}${message.transfer ? ", for a transfer" : ""}`;
    case "RequestVoteResponse":
    case "RequestPreVoteResponse":
      return message.granted ? "granted" : "refused";
    case "Heartbeat":
      return `commit ${message.commit}${O.isSome(message.read) ? `, read ${message.read.value}` : ""}`;
    case "HeartbeatResponse":
      return O.isSome(message.read) ? `read ${message.read.value}` : "";
    case "InstallSnapshot":
      return `at ${position(message.snapshot)}`;
    case "Persisted": {
      const snapshot = O.isSome(message.snapshot) ? `, snapshot at ${message.snapshot.value}` : "";
      return `to ${position(message.last)} in term ${message.term}${snapshot}`;
    }
    case "Applied":
    case "Compact":
      return `to ${message.index}`;
    case "SnapshotAvailable":
      return `at ${position(message)}`;
    case "ReadIndexResponse":
      return `index ${message.index}`;
    case "Propose":
    case "ForwardedPropose": {
      const types = message.entries.every(({ type }) => type === "normal")
        ? many(message.entries.length, "command")
        : message.entries.map(({ type }) => type).join(" ");
      return message.type === "Propose" ? `${types} with ticket ${message.ticket}` : types;
    }
    case "ReadIndex":
      return `with ticket ${message.ticket}`;
    case "CommitNotice":
      return `committed up to ${message.committed.index}`;
    case "TransferLeader":
    case "ForwardedTransferLeader":
      return `to ${message.transferee}`;
    case "Unreachable":
      return `of ${message.peer}`;
    case "SnapshotStatus":
      return `of ${message.peer}: ${message.arrived ? "arrived" : "failed"}`;
    case "ApplyConfChange":
      return describeChange(message.change);
    case "LeaseRead":
      return `with ticket ${message.ticket}`;
    case "WitnessedRead":
      return `with ticket ${message.ticket} for ${message.witness} in term ${message.term}`;
    case "TimeElapsed":
      return milliseconds(message.ms) +
        (message.suspendedMs > 0 ? `, and up to ${milliseconds(message.suspendedMs)} suspended` : "");
    case "PromiseInherited":
      return `for ${message.exact ? "exactly " : ""}${milliseconds(message.ms)}`;
    case "OwnStatus":
      return describeOwnStatus(message) +
        (message.moveReason ? `; the previous leader was replaced: ${quoteReason(message.moveReason)}` : "");
    case "PeerStatus":
      return `of ${message.peer}: ${describeConnection(message)}${message.healthy ? "healthy" : "not healthy"}, ` +
        `priority ${message.priority}, promises ${milliseconds(message.promiseMs)}`;
    case "EntriesLost":
      return `up to ${position(message.last)}`;
    case "EntriesRecovered":
      return `[${positions(message.entries)}] after ${position(message.previous)}`;
    case "MessageIgnored":
      return `(${describeMessage(message.message)}), because ${whyIgnored(message)}`;
    case "TermAnnounced":
      return `${message.term}, for ${milliseconds(message.ms)}`;
    case "Resign":
      return message.among === undefined ? "" : `to one of the nodes ${message.among.join(", ")}`;
    case "TimeoutNow":
    case "ClusterFound":
    case "ForwardedReadIndex":
    case "Tick":
    case "Campaign":
    case "Beat":
    case "CheckQuorum":
    case "ForgetLeader":
    case "SnapshotUnavailable":
      return "";
  }
}

/** Completes "The node ignored the message, because …". */
export function whyIgnored({ moveReason, reason }: Pick<MessageIgnored, "moveReason" | "reason">): string {
  return moveReason === undefined ? WHY_IGNORED[reason] : `it wanted that leader replaced: ${quoteReason(moveReason)}`;
}

/** Describes a host's condition: `stalled, priority 2`. */
export function describeOwnStatus(status: Omit<OwnStatus, "type">): string {
  const condition = describeConnection(status) + describeHealth(status);
  return `${condition}, priority ${status.priority}${describeLeaseUse(status)}`;
}

function describeHealth({ corrupt, stalled }: Pick<OwnStatus, "corrupt" | "stalled">): string {
  if (corrupt) return stalled ? "corrupt and stalled" : "corrupt";
  return stalled ? "stalled" : "healthy";
}

function describeLeaseUse({ leaseEndsOnDisconnect, needsLease, waivesLease }: Omit<OwnStatus, "type">): string {
  if (needsLease) return leaseEndsOnDisconnect ? ", needs a lease that ends on disconnect" : ", needs a lease";
  return waivesLease ? ", uses no lease" : "";
}

function describeConnection({ connected }: { readonly connected?: boolean }): string {
  if (connected === undefined) return "";
  return connected ? "connected, " : "has closed its connection, ";
}

/** Formats a duration: `1,200 ms`. */
export function milliseconds(ms: number): string {
  return `${Math.round(ms).toLocaleString("en")} ms`;
}

/** Describes a configuration change: `auto [addNode 4]`. */
export function describeChange({ transition, changes }: ConfChange): string {
  return `${transition} [${changes.map(({ type, id }) => `${type} ${id}`).join(", ")}]`;
}

/** Lists the voters and learners of a configuration. */
export function describeConfiguration(
  { voters, votersOutgoing, learners, learnersNext }: ConfigurationIds,
): string {
  const words = [`voters ${listInWords(voters)}`];
  if (votersOutgoing.length > 0) words.push(`jointly with ${listInWords(votersOutgoing)}`);
  if (learners.length > 0) words.push(`learners ${listInWords(learners)}`);
  if (learnersNext.length > 0) words.push(`${listInWords(learnersNext)} to become learners`);
  return words.join(", ");
}

/** Describes a node's role, term, vote, log and configuration in one line. */
export function describeNode({ role, term, lead, vote, log, commit, applied, stable, configuration }: Node): string {
  const voted = O.isSome(vote) ? `voted for ${vote.value}` : "no vote";
  const writing = stable < log.last.index ? `, durable to ${stable}` : "";
  return `${roleInWords(role)} in term ${term}, ${leaderInWords(lead)}, ${voted}, ` +
    `last entry ${position(log.last)}${writing}, commit ${commit}, applied ${applied}; ` +
    describeConfiguration(configuration);
}

/** Describes an effect in one line. */
export function describeEffect(effect: Effect): string {
  switch (effect.type) {
    case "Send":
      return `send ${addressed(effect.message)}`;
    case "Persist":
      return describePersist(effect);
    case "Apply":
      return `apply ${positions(effect.entries)}`;
    case "RestoreSnapshot":
      return `restore the snapshot at ${position(effect.snapshot)}`;
    case "SnapshotWanted":
      return `make a snapshot for ${effect.to}`;
    case "ReadReady":
      return `the read with ticket ${effect.ticket} may be served at ${effect.index}`;
    case "ForwardedReadReady":
      return `a forwarded read may be served at ${effect.index}`;
    case "Appended": {
      const last = effect.first + effect.count - 1;
      const where = effect.count === 1 ? `${effect.first}` : `${effect.first} to ${last}`;
      return `the proposal with ticket ${effect.ticket} is at ${where}`;
    }
    case "Rejected": {
      const whose = O.isSome(effect.ticket) ? `the request with ticket ${effect.ticket.value}` : "a peer's request";
      return `${whose} is rejected: ${describeRejection(effect.reason)}`;
    }
    case "RoleChanged":
      return describeRoleChange(effect);
    case "Refused":
      return `the input is refused: ${describeObjection(effect.reason)}`;
    case "Fault":
      return `a fault: ${describeObjection(effect.reason)}`;
  }
}

/** Describes an outgoing message: `Heartbeat to 2, term 3, commit 5`. */
export function addressed(message: Extract<Message, { readonly to: NodeId }>): string {
  const details = detailsOf(message);
  return `${message.type} to ${message.to}, term ${message.term}${details === "" ? "" : `, ${details}`}`;
}

/** A change of role, term or leader, with its reason. */
export function describeRoleChange({ from, to, term, lead, reason }: RoleChanged): string {
  const role = from === to ? `stays ${roleInWords(to)}` : `becomes ${roleInWords(to)}`;
  return `${role} in term ${term}, ${leaderInWords(lead)}: ${describeReason(reason)}`;
}

/** Why a node's role, term or leader changed, as a clause. */
export function describeReason(reason: RoleChangeReason): string {
  switch (reason.type) {
    case "ElectionTimeout":
      return "its election timer expired";
    case "CampaignRequested":
      return "its host asked it to campaign";
    case "TransferRequested":
      return `leader ${reason.by} asked it to take over`;
    case "PreVoteWon":
      return "a majority would vote for it";
    case "ElectionWon":
      return "a majority has voted for it";
    case "ElectionLost":
      return "a majority has refused it";
    case "HigherTerm":
      return `${article(reason.message)} ${reason.message} from ${reason.from} has a higher term`;
    case "LeaderFound":
      return `it has heard from leader ${reason.leader}`;
    case "LeaderForgotten":
      return "its host reported that the leader has gone or is too slow";
    case "Barred":
      return "it must not campaign: its state is corrupt, its log is incomplete, or it is waiting for a restored node";
    case "QuorumInactive":
      return "no majority has answered it for an election timeout";
    case "RemovedFromConfiguration":
      return "it is no longer a voter";
  }
}

/** Why a request was rejected. */
export function describeRejection(reason: RejectReason): string {
  return REJECTIONS[reason];
}

/** Describes the reason of a `Refused` or `Fault` effect: its type in words, followed by its fields. */
export function describeObjection(reason: { readonly type: string }): string {
  const fields = Object.entries(reason)
    .filter(([name]) => name !== "type")
    .map(([name, value]) => `${name} ${typeof value === "object" ? JSON.stringify(value) : value}`);
  return fields.length === 0 ? inWords(reason.type) : `${inWords(reason.type)} (${fields.join(", ")})`;
}

/** Converts a type name to words: "ElectionTimeout" becomes "election timeout". */
export function inWords(name: string): string {
  return name.replace(/(?!^)([A-Z])/g, " $1").toLowerCase();
}

/** Returns `leader 2` or `no leader known`. */
export function leaderInWords(lead: Option<NodeId>): string {
  return O.isSome(lead) ? `leader ${lead.value}` : "no leader known";
}

const REJECTIONS: Readonly<Record<RejectReason, string>> = {
  NoLeader: "no leader is known",
  ForwardingDisabled: "this node is not the leader and forwarding is disabled",
  NotAMember: "this node is not a member",
  TransferInProgress: "a leadership transfer is in progress",
  UncommittedSizeExceeded: "the limit on uncommitted entries is reached",
  ConfChangePending: "another configuration change may be pending",
  ConfChangeWhileJoint: "the configuration is joint",
  ConfChangeNotJoint: "the configuration is not joint",
  SteppedDown: "the leader has stepped down",
  AlreadyLeader: "it is already the leader",
  AlreadyTransferring: "a leadership transfer to that node is already in progress",
  TransfereeIsLearner: "a learner cannot lead",
  TransfereeUnknown: "the node is not known",
  TransferReplaced: "another leadership transfer replaced it",
  TransferTimedOut: "the leadership transfer timed out",
};

function describePersist({ hardState, entries, snapshot, sync, then }: Persist): string {
  const parts: string[] = [];
  if (O.isSome(snapshot)) parts.push(`the snapshot at ${position(snapshot.value)}`);
  if (O.isSome(hardState)) {
    const { term, vote, commit } = hardState.value;
    parts.push(
      sync ? `term ${term}, vote ${O.isSome(vote) ? vote.value : "none"}, commit ${commit}` : `commit ${commit}`,
    );
  }
  if (entries.length > 0) parts.push(`[${positions(entries)}]`);
  const write = parts.length === 0 ? "wait for the disk" : `write ${parts.join(", ")}`;
  const responses = then.map((message) => message.type === "Persisted" ? "send Persisted" : addressed(message));
  return responses.length === 0 ? write : `${write}; when that is durable: ${responses.join("; ")}`;
}

function article(word: string): string {
  return /^[AEIOU]/.test(word) ? "an" : "a";
}
