// Extracts leaders, campaigns and votes from a log's events, for the finders of hints. A log may show each of them in
// several ways: as a message that is sent or delivered, as a node's report of its role, or as a remark in a library's
// default logging. These functions reduce all of those to one form, and return null for any other event.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import { type LogEvent, messageOf, type NodeStatus, type RefusalReason } from "../../events/log_event.ts";
import { isFromLeader } from "../../../../core/message_origin.ts";
import type { Message } from "../../../../core/message.ts";

/** A leader's term, with the first event that shows it. */
export interface Reign extends Pick<LogEvent, "at" | "line"> {
  readonly leader: NodeId;
  /** 0 if the line does not give it. */
  readonly term: number;
}

export function leaderOf(event: LogEvent): Reign | null {
  const { at, happened, line, node } = event;
  const message = messageOf(event);
  if (message !== null) return isFromLeader(message) ? { leader: message.from, term: message.term, line, at } : null;
  if (happened.kind !== "status") return null;
  const { leader, role, term = 0 } = happened.status;
  if (leader) return { leader, term, line, at };
  return role === "leader" ? { leader: node, term, line, at } : null;
}

/** Extends a list of the leaders in the order of their terms. A late message of an earlier leader begins no reign. */
export function addReign(reigns: Reign[], event: LogEvent): void {
  const reign = leaderOf(event);
  if (reign !== null && reign.term > (reigns.at(-1)?.term ?? 0)) reigns.push(reign);
}

export interface Campaign {
  readonly candidate: NodeId;
  /** 0 unless the event shows a campaign for real votes. */
  readonly term: number;
  /**
   * Identifies the kind of event that shows the campaign. Each occurs at most once per campaign, so a repeat begins a
   * new one.
   */
  readonly sign: string;
  readonly request?: { readonly to: NodeId; readonly last: EntryId; readonly isDelivered: boolean };
}

export function campaignOf(event: LogEvent): Campaign | null {
  const { happened, node } = event;
  const message = messageOf(event);
  const isDelivered = happened.kind === "message";
  if (message?.type === "RequestVote" || message?.type === "RequestPreVote") {
    const { from: candidate, last, to, type } = message;
    const term = type === "RequestVote" ? message.term : 0;
    return { candidate, term, sign: `${type} ${to} ${isDelivered}`, request: { to, last, isDelivered } };
  }
  if (happened.kind === "message") return campaignInOwnInput(node, happened.message);
  if (happened.kind === "status") return campaignInStatus(node, happened.status);
  if (happened.kind !== "remark" || happened.remark.type !== "refusedVote") return null;
  return { candidate: happened.remark.peer, term: 0, sign: `refused by ${node}` };
}

function campaignInOwnInput(candidate: NodeId, input: Message): Campaign | null {
  if (input.type === "Campaign") return { candidate, term: 0, sign: "timeout" };
  // In a recorded log, a node's vote for itself shows a campaign even if no request arrives anywhere.
  return "granted" in input && input.from === candidate ? { candidate, term: 0, sign: `own ${input.type}` } : null;
}

function campaignInStatus(candidate: NodeId, { role, term = 0 }: NodeStatus): Campaign | null {
  if (role === "candidate") return { candidate, term, sign: role };
  return role === "preCandidate" ? { candidate, term: 0, sign: role } : null;
}

export interface Vote {
  readonly voter: NodeId;
  readonly candidate: NodeId;
  /** 0 for a pre-vote, and if the line does not give it. */
  readonly term: number;
  readonly verdict: "granted" | "refused" | RefusalReason;
  readonly isDelivered: boolean;
}

export function voteOf(event: LogEvent): Vote | null {
  const { happened, node } = event;
  if (happened.kind === "remark" && happened.remark.type === "refusedVote") {
    return { voter: node, candidate: happened.remark.peer, term: 0, verdict: happened.remark.why, isDelivered: false };
  }
  const message = messageOf(event);
  if (message?.type !== "RequestVoteResponse" && message?.type !== "RequestPreVoteResponse") return null;
  const { from: voter, granted, to: candidate, type } = message;
  const term = type === "RequestVoteResponse" ? message.term : 0;
  return { voter, candidate, term, verdict: granted ? "granted" : "refused", isDelivered: happened.kind === "message" };
}
