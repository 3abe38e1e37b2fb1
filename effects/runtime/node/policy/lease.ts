/**
 * The rules for leader leases (thesis §6.4.1), as pure functions.
 *
 * A node that hears from a leader promises not to help elect another for a fixed time. The leader holds a lease while a
 * quorum's promises are running. Each promise has the length that its own node reports, so nodes may use different
 * timeouts.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { quorumMatch } from "../../../../core/quorum.ts";

/** The largest tolerated difference between the rates of two clocks. */
const MAX_DRIFT = 0.1;

/** The share of a lease in which leader work runs. The rest lets aborted work finish, and absorbs late timers. */
export const WORK_SHARE = 0.75;

/** A follower's promise, as its leader sees it. */
export interface Grant {
  /** When the acknowledged heartbeat was sent. The promise cannot have started earlier. */
  readonly sentAt: number;
  readonly promiseMs: number;
}

/** The length of a node's promise: the shortest time in which its election timer can fire, so no election is delayed. */
export function promiseMsOf(
  { electionTick, tickMs }: { readonly electionTick: number; readonly tickMs: number },
): number {
  return (electionTick - 1) * tickMs;
}

/** When the lease ends if only `share` of each promise is used. -Infinity if no quorum has granted one. */
export function leaseExpiry(
  { configuration, id }: Pick<Node, "configuration" | "id">,
  grants: ReadonlyMap<NodeId, Grant>,
  share: number,
): number {
  const expiryOf = (member: NodeId): number => {
    if (member === id) return Infinity; // a leader steps down before it votes
    const grant = grants.get(member);
    return grant === undefined ? -Infinity : grant.sentAt + grant.promiseMs * (1 - MAX_DRIFT) * share;
  };
  return quorumMatch(configuration, configuration.members.map((member) => ({ match: expiryOf(member) })), -Infinity);
}

/** Whether handling `message` could help elect a new leader without the current leader's consent. */
export function breaksPromise(message: PeerMessage): boolean {
  if (message.type === "RequestVote" || message.type === "RequestPreVote") return !message.transfer;
  return message.type === "RequestPreVoteResponse" && message.granted;
}

/** Whether handling `message` could make this node a candidate. */
export function startsCandidacy(message: PeerMessage): boolean {
  return message.type === "TimeoutNow" || (message.type === "RequestPreVoteResponse" && message.granted);
}
