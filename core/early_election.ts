// Early elections: when waiting for the election timer would serve no purpose, and who goes first.
//
// The timer exists because silence does not prove that a leader is gone. If the host reports its connections, two cases
// need no timer: the leader has closed its connection, or the node has just started and all members are connected. A
// candidate that has the node's vote counts as its leader, because a successor can die before it has announced itself.
//
// An early campaign is an ordinary pre-vote, so a wrong report deposes nobody: a voter that still hears the leader ignores
// the request, and a voter that has made a promise keeps it.
//
// Several nodes usually get the news together, and no random timeout separates them. They all ask at once, and each
// supports only a rival that outranks it. At first a node needs the support of every connected voter, so the best one
// wins alone and the vote does not split. After that, a majority is enough, in case a connected voter is silent.
//
// A node refuses a rival with `VotedForAnother`, unless the rival has a more up-to-date log, then a higher priority,
// then a lower id. It repeats its pre-vote whenever a voter closes its connection, and on every tick for one election
// timeout.
//
// A false report can raise the term without electing anybody. A leader that a response deposes in this way starts a
// pre-vote by the next tick, unless it was transferring leadership. Its followers answer, although they have just heard
// from it.
//
// The reason of the role change is `LeaderForgotten` after a closed connection, and `CampaignRequested` after a start.
import type { Option } from "fp-ts/lib/Option.js";
import { isVoter } from "./configuration.ts";
import { idOrNone, type NodeId, sameId } from "./entry.ts";
import { O } from "./fp_ts.ts";
import { isPromised } from "./lease.ts";
import type { RequestPreVote, RequestVote } from "./message.ts";
import type { ElectionState, Follower, Node, PreCandidate, Votes } from "./node.ts";
import type { Options } from "./options.ts";
import { claimedPriority } from "./priority.ts";

type EarlyElection = NonNullable<ElectionState["early"]>;

/** What the host has reported about its connection to a peer. */
type Connection = "open" | "closed" | "unreported";

/** The first tick may follow the news at once, so the first round ends with the second. */
const FIRST_ROUND_TICKS = 2;

/** Begins or ends an early election according to the host's reports. `before` is the node before the latest report. */
export function reviewEarlyElection(before: Node, node: Node): Node {
  if (!toleratesWrongReports(node.options)) return node;
  if (O.isNone(node.lead)) return withEarly(node, earlyWithoutLeader(before, node));
  return node.role === "follower" && connectionTo(node, node.lead.value) === "closed"
    ? withEarly({ ...node, lead: O.none }, afterLoss(node))
    : withEarly(node, O.none);
}

/** The early election that a node without a leader continues or begins, if any. */
function earlyWithoutLeader(before: Node, node: Node): Option<EarlyElection> {
  const current = currentEarly(node);
  if (O.isSome(current)) return current;
  if (reportsConnections(node) && !reportsConnections(before) && !leavesStartToOthers(node)) {
    return O.some({ term: node.term, ticks: 0, isAtStart: true });
  }
  return O.isSome(node.vote) && hasJustClosed(before, node, node.vote.value) ? afterLoss(node) : O.none;
}

/** A new early election after the loss of a leader or candidate. */
function afterLoss({ term }: Node): Option<EarlyElection> {
  return O.some({ term, ticks: 0, isAtStart: false });
}

/**
 * Lets a leader that a response has deposed campaign early. After a wrong report, a follower may win its pre-vote just
 * before the others hear the leader again. They then ignore its election, so nobody would lead until a timer expires.
 * The campaign begins with the next report, at the latest on the next tick, which gives a real successor time to win.
 */
export function reviewDeposal(before: Node, node: Follower): Follower {
  const isUnplanned = before.role === "leader" && O.isNone(before.own.transfer) && O.isNone(node.lead);
  return isUnplanned && isWatching(node) ? withEarly(node, afterLoss(node)) : node;
}

/** Whether the node's own leader asks for a vote in a later term, which proves that it no longer leads. */
export function isFromDeposedLeader(node: Node, { from, term }: RequestPreVote | RequestVote): boolean {
  return isWatching(node) && term > node.term && sameId(node.lead, idOrNone(from));
}

/** Whether the latest report calls for a new early pre-vote, because the lost voter may have been the best rival. */
export function hasLostVoter(before: Node, node: Node): boolean {
  return node.role === "preCandidate" && isInEarlyElection(node) &&
    node.configuration.members.some((id) => isVoter(node.configuration, id) && hasJustClosed(before, node, id));
}

/** Whether the node may campaign now, although its election timer has not expired. */
export function isInEarlyElection(node: Node): boolean {
  const { configuration: { members }, election: { status }, id, lead } = node;
  const early = currentEarly(node);
  if (O.isNone(early) || O.isSome(lead) || status.stalled || isPromised(node)) return false;
  // A missing member may hold the data of an existing cluster, so it gets as much time to appear as ever.
  return !early.value.isAtStart || members.every((member) => member === id || connectionTo(node, member) === "open");
}

/** Counts a tick of an early election. After one election timeout, the election timer alone remains. */
export function tickEarlyElection<N extends Node>(node: N): N {
  const early = O.fromNullable(node.election.early);
  if (O.isNone(early)) return node;
  const ticks = early.value.ticks + 1;
  return withEarly(node, ticks < node.options.electionTick ? O.some({ ...early.value, ticks }) : O.none);
}

/** Whether the node is in the first round of an early election. Requests are repeated on every tick after it. */
export function isFirstRound(node: Node): boolean {
  const early = currentEarly(node);
  return O.isSome(early) && early.value.ticks < FIRST_ROUND_TICKS && isInEarlyElection(node);
}

/** Whether the node and the sender of `request` compete in an early election. */
export function isRival(node: Node, request: RequestPreVote): node is PreCandidate {
  return node.role === "preCandidate" && request.term === node.term + 1 && isInEarlyElection(node);
}

/**
 * Whether the node goes before a rival with an equal log: by priority, and then by the lower ID. Two nodes may briefly
 * disagree about their priorities, so those count only in the first round.
 */
export function outranks(node: Node, { from, last }: RequestPreVote): boolean {
  if (last.index !== node.log.last.index || last.term !== node.log.last.term) return false;
  const theirs = node.election.peers.find(({ peer }) => peer === from)?.priority ?? 0;
  const advantage = isFirstRound(node) ? claimedPriority(node) - theirs : 0;
  return advantage === 0 ? node.id < from : advantage > 0;
}

/** Whether a pre-candidate that has a majority still waits for the support of a connected voter. */
export function awaitsSupport(node: Node, votes: Votes): boolean {
  const isAwaited = (id: NodeId): boolean =>
    isVoter(node.configuration, id) && connectionTo(node, id) === "open" &&
    !votes.some(({ from, granted }) => from === id && granted);
  return node.role === "preCandidate" && isFirstRound(node) && node.configuration.members.some(isAwaited);
}

function toleratesWrongReports({ checkQuorum, preVote, readOnlyOption }: Options): boolean {
  return checkQuorum && preVote && readOnlyOption !== "leaseBased";
}

/** Whether the host reports its connections. With any other host, elections follow the timer alone. */
export function isWatching(node: Node): boolean {
  return reportsConnections(node) && toleratesWrongReports(node.options);
}

/**
 * Whether a node that has just started may have been the last leader, and the other voters are a majority without it. It
 * owes no promise, so in a crash loop it would win every election before a healthy voter could.
 */
function leavesStartToOthers({ configuration, id, vote }: Node): boolean {
  return O.isSome(vote) && vote.value === id && configuration.voters.length > 2;
}

function reportsConnections({ election }: Node): boolean {
  return election.status.connected === true;
}

/** Whether the latest report says that `id` has closed its connection. */
export function hasJustClosed(before: Node, node: Node, id: NodeId): boolean {
  return connectionTo(node, id) === "closed" && connectionTo(before, id) !== "closed";
}

// `connected` and `early` are optional fields of released types. The functions below convert them.

export function connectionTo({ election }: Node, id: NodeId): Connection {
  const connected = election.peers.find(({ peer }) => peer === id)?.connected;
  if (connected === undefined) return "unreported";
  return connected ? "open" : "closed";
}

/** The early election of the node's term, if any. */
function currentEarly({ election: { early }, term }: Node): Option<EarlyElection> {
  return early?.term === term ? O.some(early) : O.none;
}

function withEarly<N extends Node>(node: N, next: Option<EarlyElection>): N {
  if (O.toUndefined(next) === node.election.early) return node;
  const { early: _, ...others } = node.election;
  return { ...node, election: O.isSome(next) ? { ...others, early: next.value } : others };
}
