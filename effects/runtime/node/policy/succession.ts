/**
 * The rules for when a leader transfers leadership on its own, and to whom, as pure functions.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";

/** Another voter, as the leader sees it. */
export interface Successor {
  readonly id: NodeId;
  readonly priority: number;
  readonly match: number;
  /** How long it has been reachable, caught up and free of stalls, or null if it is not now. */
  readonly healthyMs: number | null;
  /** How many automatic transfers to it were started in this term. All of them failed, or the term would be over. */
  readonly attempts: number;
}

/** What a leader knows when it decides whether to keep leading. */
export interface LeaderCondition {
  readonly electionMs: number;
  readonly priority: number;
  /** Whether its disk or state machine is stalled or corrupt. */
  readonly isImpaired: boolean;
  /** Whether leader work waits for a lease that a failed transfer has revoked for the rest of the term. */
  readonly needsNewTerm: boolean;
  /** The time since it last started an automatic transfer. */
  readonly sinceAttemptMs: number;
}

/** A decision to transfer leadership. */
export interface PlannedTransfer {
  readonly to: NodeId;
  readonly reason: "LeaderImpaired" | "LeaseRevoked" | "HigherPriority";
}

/** How many election timeouts a preferred voter must stay healthy, so that an unstable one does not cause churn. */
const STABLE_TIMEOUTS = 5;

/** How long an fsync or an apply may be pending before the node counts as stalled. */
export function stallLimitMs(electionMs: number): number {
  return Math.max(3 * electionMs, 3_000);
}

/** The best target for a transfer: healthy first, then least tried, highest priority and longest log. */
export function bestSuccessor(voters: readonly Successor[]): Successor | undefined {
  return voters.toSorted((a, b) =>
    Number(a.healthyMs === null) - Number(b.healthyMs === null) || a.attempts - b.attempts ||
    (a.healthyMs === null ? 0 : b.priority - a.priority) || b.match - a.match
  )[0];
}

/** The transfer to start now, if any. Without a healthy successor, even an impaired leader is better than none. */
export function planTransfer(leader: LeaderCondition, voters: readonly Successor[]): PlannedTransfer | null {
  const { electionMs, isImpaired, needsNewTerm, priority, sinceAttemptMs } = leader;
  const isUrgent = isImpaired || needsNewTerm;
  const target = bestSuccessor(
    voters.filter((voter) =>
      voter.healthyMs !== null &&
      (isUrgent || (voter.priority > priority && voter.healthyMs >= STABLE_TIMEOUTS * electionMs))
    ),
  );
  if (target === undefined) return null;
  // A failing transfer blocks writes for an election timeout, so attempts back off.
  if (sinceAttemptMs < electionMs * Math.min(2 * 4 ** target.attempts, isUrgent ? 4 : 256)) return null;
  return { to: target.id, reason: isImpaired ? "LeaderImpaired" : needsNewTerm ? "LeaseRevoked" : "HigherPriority" };
}
