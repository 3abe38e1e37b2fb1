// The result types of a simulation.
import type { Message } from "../../../../core/message.ts";
import type { RoleName } from "../../../../core/outbox.ts";
import type { FaultName } from "../../trials/faults.ts";
import type { Plan } from "../plan/plan.ts";

/** A message type and the role of the node that handled it. */
export type Pair = `${Message["type"]} ${RoleName}`;

/** Counters for one or more runs. */
export interface Tally {
  /** The number of runs. */
  readonly runs: number;
  /** The simulated time in milliseconds. */
  readonly simulatedMs: number;
  /** The number of reducer steps. */
  readonly steps: number;
  /** The number of leaders elected. */
  readonly elections: number;
  /** The number of entries committed. */
  readonly commits: number;
  /** The number of snapshots installed from a leader. */
  readonly snapshotsRestored: number;
  /** Client requests by outcome. */
  readonly requests: { readonly answered: number; readonly rejected: number; readonly unknown: number };
  /** The number of injected faults of each kind. */
  readonly faults: Readonly<Record<FaultName, number>>;
  /** The number of messages handled, by type and role. */
  readonly coverage: Readonly<Partial<Record<Pair, number>>>;
}

/** Why a run has failed. */
export interface Failure {
  /** The name of the check that was violated. */
  readonly check: string;
  /** A description of the violation. */
  readonly sentence: string;
  /** The time of the violation, in simulated milliseconds. */
  readonly at: number;
  /** The last lines of the trace: faults, elections, crashes and client responses. */
  readonly story: readonly string[];
}

/** A finished run. */
export interface RunOutcome {
  /** The plan that was run. */
  readonly plan: Plan;
  /** The first violation, or null if the run passed. */
  readonly failure: Failure | null;
  /**
   * A hash of the run as 16 hexadecimal digits, equal for equal plans on every machine. It covers every trace line and,
   * for each step, the time, node, input message, effect types, and resulting role, term, commit index and last index.
   * With `fullTrace` it also covers the node's whole state.
   */
  readonly hash: string;
  /** The run's counters. */
  readonly tally: Tally;
}

export type FailedOutcome = RunOutcome & { readonly failure: Failure };
