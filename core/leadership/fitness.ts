// Whether a node's disk, state machine and connection let it lead. The reducer moves leadership away from a stalled
// node, and only to an eligible one (`../succession.ts`).
import type { Timing } from "./links.ts";
import type { LeadershipView } from "./view.ts";

/** A node is stalled after this many election timeouts. A shorter hang costs less than a transfer that fails. */
const STALL_TIMEOUTS = 3;

/** A healthy disk can take seconds for one fsync, however short the election timeout is. */
const MIN_STALL_MS = 3_000;

/** A successor must be this many times further from a stall, so that leadership stays put when all nodes are slow. */
const ELIGIBLE_MARGIN = 4;

/**
 * A transfer fails after one election timeout, and its target may have been heard just after it began. With this share of the
 * timeout as the limit, that target counts as silent by then, and the next transfer goes to another voter.
 */
const TRANSFER_SILENCE_SHARE = 0.75;

export interface Fitness {
  /** The component that has kept the node waiting for too long, or null. */
  readonly stalled: "disk" | "stateMachine" | null;
  /** Whether this node is able to take over. */
  readonly isFit: boolean;
}

/** How long an fsync or an apply may be pending before the node counts as stalled. */
export function stallLimitMs({ electionMs }: Timing): number {
  return Math.max(STALL_TIMEOUTS * electionMs, MIN_STALL_MS);
}

/** The silence after which a leader considers a member unhealthy. */
export function silenceLimitMs({ electionMs }: Timing, needsSuccessor: boolean): number {
  return needsSuccessor ? TRANSFER_SILENCE_SHARE * electionMs : electionMs;
}

export function fitnessOf({ condition, isTieBreaker, timing }: LeadershipView): Fitness {
  const { hasAppliedDurable, isImpaired, syncingMs, unappliedMs } = condition;
  const pendingMs = Math.max(syncingMs, unappliedMs);
  const limitMs = stallLimitMs(timing);
  // The state machine gets only durable entries, so it may be waiting for the disk.
  const culprit = syncingMs > limitMs || hasAppliedDurable ? "disk" : "stateMachine";
  return {
    stalled: pendingMs > limitMs ? culprit : null,
    isFit: !isTieBreaker && !isImpaired && pendingMs < limitMs / ELIGIBLE_MARGIN,
  };
}
