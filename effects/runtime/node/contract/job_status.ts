// The job of `runOnLeader` or `replicate`, as `status()` and the monitoring routes show it.
import * as t from "io-ts";
import type { NodeId } from "../../../../core/entry.ts";

/**
 * The job of `runOnLeader` or `replicate` in the whole cluster, as one node knows it. Members report once a second.
 * Times are Unix milliseconds on the reporting node's clock.
 *
 * @category Running a node
 */
export interface JobStatus {
  /**
   * `running`, `starting`, `failing` (it throws or ends its process repeatedly), `restarting` (it is aborted
   * repeatedly), `absent` (it runs on no node that this one can reach) or `unknown`. Later releases may add states.
   */
  readonly state: string;
  /** The current run. A job that has returned without an error counts as running until its signal aborts. */
  readonly run?: { readonly node: NodeId; readonly since: number };
  /** Why no run is known. */
  readonly reason?: string;
  /** The number of runs that threw in the last ten minutes. */
  readonly failures: number;
  /**
   * The number of runs that were aborted or lost their process in the last ten minutes, except by a graceful shutdown
   * or a leadership transfer.
   */
  readonly aborts: number;
  /** The latest failure of the last hour. `reason` is the beginning of the error's message and causes. */
  readonly lastFailure?: { readonly node: NodeId; readonly at: number; readonly reason: string };
  /** The latest unplanned abort of the last hour. */
  readonly lastAbort?: { readonly node: NodeId; readonly at: number; readonly reason: string };
  /** The nodes where an aborted run has not returned for five seconds. They cannot run the job until it does. */
  readonly stuck?: readonly NodeId[];
  /** For a local job of `startJob`: its name, and the id of the process that holds it. */
  readonly local?: { readonly name: string; readonly pid: number };
}

export const JOB_STATES = ["running", "starting", "failing", "restarting", "absent", "unknown"] as const;

/** The period in which failures and aborts are counted. */
export const RECENT_MINUTES = 10;
export const RECENT_MS = RECENT_MINUTES * 60_000;

/** How long the latest setback is shown. */
export const RETENTION_MS = 3_600_000;

/** Fewer setbacks are normal: a job that fails in one process moves to the next. */
export const MIN_REPEATS = 3;

const MIN_RECOVERY_MS = 10_000;

/** How long a job must go without a setback to have recovered, if its last interrupted run took `ranMs`. */
export function recoveryMsAfter(ranMs: number): number {
  return Math.max(MIN_RECOVERY_MS, 2 * ranMs);
}

/** The reason of an abort that the process could not report. */
export const PROCESS_LOST = "its process died or became unreachable";

/** The reason of an abort that only `leaseEndsOnDisconnect` causes. */
export const CONNECTIONS_CLOSED = "the connections with a majority of the voters closed";

const Ending = t.type({ node: t.number, at: t.number, reason: t.string });

export const JobStatusCodec: t.Type<JobStatus> = t.intersection([
  t.type({ state: t.string, failures: t.number, aborts: t.number }),
  t.partial({
    run: t.type({ node: t.number, since: t.number }),
    reason: t.string,
    lastFailure: Ending,
    lastAbort: Ending,
    stuck: t.readonlyArray(t.number),
    local: t.type({ name: t.string, pid: t.number }),
  }),
]);

/** One process's recent failures or aborts: their count, and the time, reason and run length of the latest. */
export interface Setbacks {
  readonly count: number;
  readonly at: number;
  readonly reason: string;
  readonly ranMs: number;
  /** The time since the latest, on a monotonic clock. */
  readonly ageMs: number;
  /** Whether the job had recovered from all earlier setbacks during that run. */
  readonly hadRecovered?: boolean;
}

/** The runs of any member that ended with their process. Those before `sinceTerm` raise no alarm. */
export interface LostRunsReport {
  readonly runs: readonly { readonly term: number; readonly node: NodeId; readonly ageMs: number }[];
  readonly sinceTerm: number;
}

/** What a process reports to its peers about its own runs. Times are Unix milliseconds on its clock. */
export interface JobReport {
  readonly run?: { readonly term: number; readonly since: number };
  /** Why the process has led for some time without starting a run. */
  readonly obstacle?: string;
  /** For how many more milliseconds an aborted run may take to return. Absent once it has returned. */
  readonly graceMs?: number;
  readonly isStuck?: boolean;
  readonly failures?: Setbacks;
  readonly aborts?: Setbacks;
  readonly lost?: LostRunsReport;
}

const Setbacks: t.Type<Setbacks> = t.intersection([
  t.type({ count: t.number, at: t.number, reason: t.string, ranMs: t.number, ageMs: t.number }),
  t.partial({ hadRecovered: t.boolean }),
]);

export const JobReport: t.Type<JobReport> = t.partial({
  run: t.type({ term: t.number, since: t.number }),
  obstacle: t.string,
  graceMs: t.number,
  isStuck: t.boolean,
  failures: Setbacks,
  aborts: Setbacks,
  lost: t.type({
    runs: t.readonlyArray(t.type({ term: t.number, node: t.number, ageMs: t.number })),
    sinceTerm: t.number,
  }),
});
