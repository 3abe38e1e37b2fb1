// The priority that a node reports to the reducer, which moves leadership to the healthy voter with the highest one.
//
// The program configures a priority. A node adds a bonus to it while it can run the job, and suspends it after a run of the job
// has failed or is stuck, so that leadership, and with it the job, moves to another process and stays there.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";
import { MEMORY_MS } from "./memory.ts";
import type { LeadershipEvent } from "./view.ts";

/**
 * A failed job suspends the configured priority for `MEMORY_MS`, or leadership would come straight back. Each further
 * failure doubles the time up to this limit, so that a process where the job never works seldom interrupts it.
 */
const MAX_SUSPENSION_MS = 16 * MEMORY_MS;

/**
 * How long an aborted run may take to return, before it counts as stuck and `close` continues without it. That is
 * enough to finish a request and save a checkpoint, and leaves most of the usual 30 seconds of grace for leaving the
 * cluster.
 */
export const ABORT_GRACE_MS = 5_000;

export interface PriorityClaim {
  readonly configuredPriority: number;
  /** Added to the priority while this process can run the job, so that it outranks processes without the job. */
  readonly jobBonus: number;
  /** When the suspension after a failed run ends. None if there is no such suspension. */
  readonly suspensionEndsAt: Option<number>;
  /** How long the next failure suspends the priority. */
  readonly nextSuspensionMs: number;
  /** Whether an aborted run has not returned in time. No second run starts beside it. */
  readonly isJobStuck: boolean;
  /** A stuck run suspends the configured priority until the run returns or the priority is set again. */
  readonly isSuspendedByRun: boolean;
  /** While `close` waits for a run, no process with a higher priority may take the job from it. */
  readonly isRunFinishing: boolean;
}

export function initialClaim(configuredPriority: number): PriorityClaim {
  return {
    configuredPriority,
    jobBonus: 0,
    suspensionEndsAt: O.none,
    nextSuspensionMs: MEMORY_MS,
    isJobStuck: false,
    isSuspendedByRun: false,
    isRunFinishing: false,
  };
}

/** The priority that the node claims, unless it has recently stalled. */
export function priorityOf(claim: PriorityClaim): number {
  const { configuredPriority, isJobStuck, isSuspendedByRun, jobBonus, suspensionEndsAt } = claim;
  if (claim.isRunFinishing && !isJobStuck) return Number.MAX_SAFE_INTEGER;
  const isSuspended = isSuspendedByRun || O.isSome(suspensionEndsAt);
  const bonus = isJobStuck ? 0 : jobBonus;
  const configured = isSuspended ? 0 : configuredPriority;
  return Math.min(bonus + configured, Number.MAX_SAFE_INTEGER);
}

/** Updates the claim for an event. Any event that does not concern it only lets a suspension expire. */
export function reviewClaim(claim: PriorityClaim, event: LeadershipEvent, now: number): PriorityClaim {
  switch (event.type) {
    case "PrioritySet":
      return { ...claim, configuredPriority: event.priority, isSuspendedByRun: false, suspensionEndsAt: O.none };
    case "JobAdded":
      return { ...claim, jobBonus: event.bonus };
    case "RunFinishing":
      return { ...claim, isRunFinishing: event.isFinishing };
    case "RunStuck":
      return { ...claim, isJobStuck: event.isStuck, isSuspendedByRun: event.isStuck };
    case "RunEnded": {
      // A run that has lasted long shows that the job can work here, so the doubling starts again.
      const ms = event.ms >= MEMORY_MS ? MEMORY_MS : claim.nextSuspensionMs;
      if (!event.hasFailed) return { ...claim, nextSuspensionMs: ms };
      return { ...claim, suspensionEndsAt: O.some(now + ms), nextSuspensionMs: Math.min(2 * ms, MAX_SUSPENSION_MS) };
    }
    default:
      return { ...claim, suspensionEndsAt: O.filter((at: number) => now < at)(claim.suspensionEndsAt) };
  }
}
