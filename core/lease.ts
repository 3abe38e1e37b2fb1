// Promises and leases (thesis §6.4.1), with the option `promiseMs`.
//
// A node that receives a heartbeat promises not to help elect another leader for a fixed time. The leader holds a lease
// while a quorum's promises are running. Each promise has the length that its own node reports, so nodes may use
// different timeouts.
//
// A promise delays the election of a successor, so a leader whose host uses no lease waives it in its heartbeats.
//
// With `leaseEndsOnDisconnect`, a leader asks for short promises, which also end when the follower sees the leader's
// connection close. The leader may learn of that late or never, so such a lease can overlap with a successor.
//
// `checkQuorum` has a similar rule, which is too weak for a lease: it counts ticks, which arrive in bursts after a
// pause, and it forgets the leader on a restart or in a new term.
//
// The reducer knows the time only as of the last `TimeElapsed`. Both sides therefore round in the safe direction: a
// promise counts from the report after the heartbeat arrived, and a lease from the report before it was sent.
//
// A peer stops counting towards a short lease when the leader gets `promiseMs: 0` or `connected: false` for it. It
// counts again only once it has answered a heartbeat that was sent after the connection reopened. No report shortens a
// full promise, so a false or late one is safe.
import type { Option } from "fp-ts/lib/Option.js";
import { isSingleton, isVoter, positionOf } from "./configuration.ts";
import type { NodeId } from "./entry.ts";
import { O, pipe } from "./fp_ts.ts";
import type { Heartbeat, PeerStatus } from "./message.ts";
import type { ElectionState, Follower, Leader, Lease, Node, Reads } from "./node.ts";
import type { Options } from "./options.ts";
import { quorumMatch } from "./quorum.ts";

type ShortPromise = NonNullable<ElectionState["shortPromise"]>;

/** The largest tolerated difference between the rates of two clocks. */
export const MAX_DRIFT = 0.1;

/** Bounds the state if the host reports time very often. A response to an older round grants nothing. */
const MAX_ROUNDS = 64;

/** Whether promises and leases are on. */
export function makesPromises({ promiseMs = 0 }: Options): boolean {
  return promiseMs > 0;
}

/** Whether the node must neither vote nor campaign, except in a leadership transfer. */
export function isPromised({ election }: Node): boolean {
  return hasFullPromise(election) || election.shortPromise !== undefined;
}

/**
 * Whether the node would still owe a promise after a restart. A restart closes its connections, which ends a short promise.
 * Unless the timeout is long, the node keeps even that one, for a leader that is late to see the close.
 */
export function isPromisedBeyondRestart({ election }: Node): boolean {
  return hasFullPromise(election) || (election.shortPromise !== undefined && election.status.hasLongTimeout !== true);
}

function hasFullPromise({ isPromiseRenewed, promisedMs }: ElectionState): boolean {
  return isPromiseRenewed || promisedMs > 0;
}

/** Whether the node's lease, if it leads, rests on short promises. */
export function asksForShortPromises({ election }: Node): boolean {
  return election.status.leaseEndsOnDisconnect === true;
}

/** Marks a heartbeat if the leader needs less than a full promise. */
export function askForPromise(heartbeat: Heartbeat, { status }: ElectionState): Heartbeat {
  if (status.waivesLease === true) return { ...heartbeat, waivesLease: true };
  return status.leaseEndsOnDisconnect === true ? { ...heartbeat, leaseEndsOnDisconnect: true } : heartbeat;
}

/** Renews the promise that a heartbeat asks for. A promise of the other kind keeps running. */
export function renewPromise(follower: Follower, { from, leaseEndsOnDisconnect, waivesLease }: Heartbeat): Follower {
  if (waivesLease === true || !makesPromises(follower.options)) return follower;
  if (leaseEndsOnDisconnect === true) return renewShortPromise(follower, from);
  if (follower.election.isPromiseRenewed) return follower;
  return { ...follower, election: { ...follower.election, isPromiseRenewed: true } };
}

/** Replaces a short promise to an earlier leader, which protects nothing once a successor has been elected. */
function renewShortPromise(follower: Follower, to: NodeId): Follower {
  const { election } = follower;
  if (election.shortPromise?.to === to && election.shortPromise.isRenewed) return follower;
  return { ...follower, election: withShortPromise(election, O.some({ to, remainingMs: 0, isRenewed: true })) };
}

/** Ends a short promise if the leader that asked for it has closed its connection. */
export function endShortPromise(node: Node, { connected, peer }: PeerStatus): Node {
  const hasEnded = connected === false && node.election.shortPromise?.to === peer;
  return hasEnded ? { ...node, election: withShortPromise(node.election, O.none) } : node;
}

/** Subtracts `ms` from the promises. If a promise was renewed during that time, its whole length starts now. */
export function agePromise(election: ElectionState, { promiseMs = 0 }: Options, ms: number): ElectionState {
  const promisedMs = Math.max(election.promisedMs - ms, election.isPromiseRenewed ? promiseMs : 0);
  const aged = { ...election, promisedMs, isPromiseRenewed: false };
  const short = election.shortPromise;
  if (short === undefined) return aged;
  const remainingMs = short.isRenewed ? promiseMs : short.remainingMs - ms;
  return withShortPromise(aged, remainingMs > 0 ? O.some({ ...short, remainingMs, isRenewed: false }) : O.none);
}

/** `shortPromise` is an optional field, because `ElectionState` was released without it. */
function withShortPromise({ shortPromise: _, ...others }: ElectionState, next: Option<ShortPromise>): ElectionState {
  return O.isSome(next) ? { ...others, shortPromise: next.value } : others;
}

/**
 * For how many milliseconds after the last `TimeElapsed` no other node can be elected, or 0 if the node holds no lease.
 * With `leaseEndsOnDisconnect`, this holds only as long as no connection closes.
 *
 * @category Reducer
 */
export function leaseMs(node: Node): number {
  return partialLeaseMs(node, 1);
}

/** What remains of the lease if only `share` of each promise counts. `share` is at most 1. */
export function partialLeaseMs(node: Node, share: number): number {
  if (node.role !== "leader" || !makesPromises(node.options)) return 0;
  if (O.isSome(node.own.transfer) || isLeaseRevoked(node)) return 0;
  const remainingMs = (member: NodeId): number => {
    if (member === node.id) return Infinity; // a leader steps down before it votes
    const grant = node.own.lease.grants.find(({ from }) => from === member);
    return grant === undefined ? 0 : grant.promiseMs * (1 - MAX_DRIFT) * share - grant.ageMs;
  };
  return quorumMatch(node.configuration, node.configuration.members.map((id) => ({ match: remainingMs(id) })));
}

/** Whether the leader can hold no more leases in this term. A sole voter needs nobody's promise. */
export function isLeaseRevoked({ configuration, id, own }: Leader): boolean {
  return own.lease.isRevoked && !(isSingleton(configuration) && isVoter(configuration, id));
}

/**
 * Ends leases for the rest of the term. Promises do not hold against the receiver of a `TimeoutNow`, and it can be
 * elected even after the transfer has timed out, because the message may only be delayed.
 */
export function revokeLease({ options, own: { lease } }: Leader): Lease {
  return makesPromises(options) ? { ...lease, isRevoked: true } : lease;
}

/** Ages the rounds and grants by `ms`. Records the next read position with age 0, since its round is not sent yet. */
export function ageLease({ options: { promiseMs = 0 }, own: { lease, reads } }: Leader, ms: number): Lease {
  if (promiseMs === 0) return lease;
  const aged = <A extends { readonly ageMs: number }>(items: readonly A[]): readonly A[] =>
    items.map((item) => ({ ...item, ageMs: item.ageMs + ms })).filter(({ ageMs }) => ageMs < promiseMs);
  const position = nextPosition(reads);
  const sent = aged(lease.rounds).filter((round) => round.position < position);
  return { ...lease, rounds: [...sent, { position, ageMs: 0 }].slice(-MAX_ROUNDS), grants: aged(lease.grants) };
}

/**
 * Forgets the rounds of a leader that waives its lease, because a response may now come without a promise. When it wants
 * a lease again, its first round has a position that no earlier heartbeat carried.
 */
export function forgetWaivedRounds(node: Node): Node {
  if (node.role !== "leader" || node.election.status.waivesLease !== true) return node;
  return { ...node, own: { ...node.own, lease: { ...node.own.lease, rounds: [] } } };
}

/** Forgets the short promises that may have ended. `before` is the node before the host's latest report. */
export function reviewShortLease(before: Node, node: Node): Node {
  if (node.role !== "leader") return node;
  if (asksForShortPromises(node)) return withLease(node, followConnections(before, node));
  // A lease of full promises starts afresh, because a response does not say which promise it implies.
  const { isRevoked } = node.own.lease;
  return asksForShortPromises(before) ? withLease(node, { isRevoked, rounds: [], grants: [] }) : node;
}

/** Drops the grants of disconnected members, and notes from which round on a reconnected member counts again. */
function followConnections(before: Node, leader: Leader): Lease {
  const { lease, reads } = leader.own;
  const grants = lease.grants.filter(({ from }) => isConnected(leader, from));
  const kept = (lease.reopenings ?? []).filter(({ peer }) => isConnected(leader, peer));
  const added = leader.election.peers
    .filter(({ peer }) => isConnected(leader, peer) && !isConnected(before, peer))
    .map(({ peer }) => ({ peer, position: nextPosition(reads) }));
  return { ...lease, grants, reopenings: [...kept, ...added].sort((a, b) => a.peer - b.peer) };
}

/** Whether both connections with a peer are open. The host reports no promise while its own one is closed. */
function isConnected({ election }: Node, id: NodeId): boolean {
  return election.peers.some(({ connected, peer, promiseMs }) => peer === id && connected !== false && promiseMs > 0);
}

/** Whether both connections with a peer have been open since before the round at `position` was sent. */
function isConnectedSince(leader: Leader, id: NodeId, position: number): boolean {
  const firstPosition = leader.own.lease.reopenings?.find(({ peer }) => peer === id)?.position ?? 0;
  return isConnected(leader, id) && position >= firstPosition;
}

/** The first read position that no heartbeat has carried yet. */
function nextPosition({ confirmed, pending }: Reads): number {
  return confirmed + pending.length + 1;
}

function withLease(leader: Leader, lease: Lease): Leader {
  return { ...leader, own: { ...leader.own, lease } };
}

/**
 * Records the promise that a heartbeat response implies. Only the heartbeats of a read round count: the response echoes
 * the round's position, from which the leader knows the earliest time at which it can have sent the heartbeat.
 */
export function grantLease(leader: Leader, from: NodeId, position: number): Lease {
  const { lease } = leader.own;
  const known = lease.grants.find((grant) => grant.from === from);
  return pipe(
    O.fromNullable(lease.rounds.findLast((round) => round.position <= position)),
    O.filter(() => !asksForShortPromises(leader) || isConnectedSince(leader, from, position)),
    O.filter(({ ageMs }) => known === undefined || ageMs < known.ageMs),
    O.chain(({ ageMs }) => pipe(promiseOf(leader, from), O.map((promiseMs: number) => ({ from, ageMs, promiseMs })))),
    O.match(() => lease, (grant) => ({ ...lease, grants: [...lease.grants.filter((old) => old !== known), grant] })),
  );
}

/** The length of a follower's promise, if the leader can rely on it. */
function promiseOf({ configuration, election, options, own }: Leader, id: NodeId): Option<number> {
  // Before its first acknowledgement, the follower could restart in term 0 and would not renew its promise.
  if (own.progress[positionOf(configuration, id)].match === 0) return O.none;
  const reportedMs = election.peers.find(({ peer }) => peer === id)?.promiseMs ?? 0;
  // The cap makes a lease expire before the quorum check deposes the leader without notice.
  return reportedMs > 0 ? O.some(Math.min(reportedMs, options.promiseMs ?? 0)) : O.none;
}
