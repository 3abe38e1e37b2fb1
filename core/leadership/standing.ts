// The priority that a node claims, and when it resigns because it cannot do what is asked of its leader: run the
// application, run the job, or make a snapshot in time.
import * as O from "fp-ts/lib/Option.js";
import type { MoveReason } from "./reasons.ts";
import type { Decided, LeadershipEvent, Office, View } from "./view.ts";

/**
 * How long the configured priority is suspended after the job has failed, or leadership would come straight back. Each
 * further failure doubles the time, so that a process where the job never works seldom interrupts it. A run that lasts
 * for the minimum resets it.
 */
const [MIN_SUSPENSION_MS, MAX_SUSPENSION_MS] = [60_000, 16 * 60_000];

/**
 * A store's processes may or may not have the job, during a rollout or for good. Priorities make leadership follow the
 * job, even if the leader runs a release of raftfold that knows nothing of it.
 */
export const JOB_PRIORITY_BONUS = 1_000_000_000;

/**
 * How long an aborted run may take to return, before it counts as stuck and `close` continues without it. That is
 * enough to finish a request and save a checkpoint, and leaves most of the usual 30 seconds of grace for leaving the
 * cluster.
 */
export const ABORT_GRACE_MS = 5_000;

/** A transfer blocks writes, so a leader that serves an application pauses this long between attempts. */
const RESIGN_PAUSE_MS = 1_000;

export interface Standing {
  readonly configuredPriority: number;
  /** Added to the priority while this process can run the job, so that it outranks processes without the job. */
  readonly jobBonus: number;
  /** Infinite unless the priority is suspended. */
  readonly suspensionEndsAt: number;
  readonly nextSuspensionMs: number;
  /** No second run starts beside a stuck one. */
  readonly isJobStuck: boolean;
  /** A stuck run suspends the configured priority until the run returns or the priority is set again. */
  readonly isSuspendedByRun: boolean;
  readonly wasOutrun: boolean;
  /** When this leader was last seen in a transfer. */
  readonly transferringAt: number;
}

export function initialStanding(configuredPriority: number): Standing {
  return {
    configuredPriority,
    jobBonus: 0,
    suspensionEndsAt: Infinity,
    nextSuspensionMs: MIN_SUSPENSION_MS,
    isJobStuck: false,
    isSuspendedByRun: false,
    wasOutrun: false,
    transferringAt: -Infinity,
  };
}

/** The priority that the node claims, unless it has recently stalled. */
export function priorityOf(standing: Standing): number {
  const { configuredPriority, isJobStuck, isSuspendedByRun, jobBonus, suspensionEndsAt } = standing;
  const isSuspended = isSuspendedByRun || suspensionEndsAt < Infinity;
  return Math.min((isJobStuck ? 0 : jobBonus) + (isSuspended ? 0 : configuredPriority), Number.MAX_SAFE_INTEGER);
}

/** Whether this node must pass leadership on whenever it has it. */
export function mustNotLead({ isJobStuck }: Standing, { isTieBreaker }: View): boolean {
  return isTieBreaker || isJobStuck;
}

export function reviewStanding(before: Standing, event: LeadershipEvent, view: View): Decided<Standing> {
  const standing = learn(before, event, view.now);
  return O.isNone(view.office) ? [standing, []] : reviewOffice(standing, event, view, view.office.value);
}

function learn(standing: Standing, event: LeadershipEvent, now: number): Standing {
  switch (event.type) {
    case "PrioritySet":
      return { ...standing, configuredPriority: event.priority, isSuspendedByRun: false, suspensionEndsAt: Infinity };
    case "JobAdded":
      return { ...standing, jobBonus: event.bonus };
    case "RunStuck":
      return { ...standing, isJobStuck: event.isStuck, isSuspendedByRun: event.isStuck };
    case "RunEnded": {
      const ms = event.ms >= MIN_SUSPENSION_MS ? MIN_SUSPENSION_MS : standing.nextSuspensionMs;
      if (!event.hasFailed) return { ...standing, nextSuspensionMs: ms };
      return { ...standing, suspensionEndsAt: now + ms, nextSuspensionMs: Math.min(2 * ms, MAX_SUSPENSION_MS) };
    }
    default:
      return now < standing.suspensionEndsAt ? standing : { ...standing, suspensionEndsAt: Infinity };
  }
}

function reviewOffice(standing: Standing, event: LeadershipEvent, view: View, office: Office): Decided<Standing> {
  const resign = (reason: MoveReason, after: Standing = standing): Decided<Standing> => [after, [{
    type: "Resign",
    reason,
  }]];
  // The next snapshot would be as useless, and another voter may be quicker. Each node tries that only once, because all
  // of them may be equally slow.
  if (event.type === "SnapshotOutrun" && !standing.wasOutrun) {
    return resign("SnapshotOutrun", { ...standing, wasOutrun: true });
  }
  if (office.isTransferring) return [{ ...standing, transferringAt: view.now }, []];
  // Once this term has committed an entry, the reducer knows which voters are alive and have the whole log.
  if (!office.hasAppliedOwnTerm || !hasSuccessor(standing, view, office)) return [standing, []];
  if (view.isTieBreaker) return resign("TieBreaker");
  if (event.type === "RestartDue") return resign("JobFailed"); // the cause may be local to this process
  const hasPaused = view.now - standing.transferringAt >= RESIGN_PAUSE_MS;
  return standing.isJobStuck && hasPaused ? resign("JobStuck") : [standing, []];
}

/** Whether another voter could run the application and its job. */
function hasSuccessor({ jobBonus }: Standing, { configuration, peers }: View, { available }: Office): boolean {
  return available.some((id) =>
    configuration.voters.includes(id) && (peers.get(id)?.report?.priority ?? 0) >= jobBonus
  );
}
