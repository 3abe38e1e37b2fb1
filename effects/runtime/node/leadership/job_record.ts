// Records this process's *runs* of the leader job, and reports them to its peers. A *setback* is a run that has failed or was
// aborted. `cluster_job.ts` combines the reports into the job's status. Neither influences where the job runs.
import * as O from "fp-ts/lib/Option.js";
import { isFit } from "../../../../core/campaign.ts";
import { ABORT_GRACE_MS } from "../../../../core/leadership/claim.ts";
import { isLeaseRevoked } from "../../../../core/lease.ts";
import { type Instant, instantOf } from "../../../base/clock/clock.ts";
import { summarizeError } from "../../../base/logging/error_fields.ts";
import {
  CONNECTIONS_CLOSED,
  type JobReport,
  type JobStatus,
  RECENT_MS,
  RETENTION_MS,
  type Setbacks,
} from "../contract/job_status.ts";
import type { EarlierRuns } from "./earlier_runs.ts";
import type { LeaderWork } from "./leader_work.ts";
import { LostRuns, type LostRunsParts } from "./lost_runs.ts";
import { ClusterJob, type SetbackKind } from "./cluster_job.ts";

interface JobRecordParts extends LostRunsParts {
  readonly earlierRuns: Pick<EarlierRuns, "isWaiting">;
  readonly leaderWork: Pick<LeaderWork, "lapses" | "measure">;
}

/** How long a leader may take to start a run before the job counts as absent. */
const START_GRACE_MS = 3_000;

const OVERRUN = "The leader job outlasted its lease, because the event loop was blocked or the process was paused. " +
  "Another process may have run the job meanwhile. Move blocking work to a worker, or increase electionMs.";

const BLOCKED = "the event loop was blocked, or the process paused, beyond the lease";

const VANISHED = "No member has the job any more. Unless you removed it on purpose, start a process that has it.";

/** Times are monotonic. */
interface Run {
  readonly term: number;
  readonly startedAt: number;
  /** How long it may take to return after its abort. */
  readonly graceMs: number;
  endedAt?: number;
  hasReturned?: boolean;
  hasOverrun?: boolean;
}

/** A run that has failed or was aborted. */
type Setback = Omit<Setbacks, "ageMs" | "count">;

export class JobRecord {
  /** Undefined unless this process has a job. */
  counters: { jobRuns: number; jobFailures: number; jobAborts: number } | undefined;
  local: JobStatus["local"];
  readonly #parts: JobRecordParts;
  readonly #lost: LostRuns;
  readonly #cluster: ClusterJob;
  #run: Run | undefined;
  #isClosing = false;
  /** Oldest first, with monotonic times. */
  readonly #failures: Setback[] = [];
  readonly #aborts: Setback[] = [];
  /** The last tick at which this node did not lead. */
  #followedAt: number;
  /** The last tick at which this node followed a leader that had a job. */
  #sawJobAt = -Infinity;

  constructor(parts: JobRecordParts) {
    this.#parts = parts;
    this.#lost = new LostRuns(parts);
    this.#cluster = new ClusterJob(parts, this.#lost, () => this.report());
    this.#followedAt = parts.clock.now();
    parts.journal.pollNotes(() => this.#hasVanished() ? [VANISHED] : []);
  }

  /** Declares that this process has a job. */
  enable(): void {
    if (this.counters === undefined) this.#lost.recall();
    this.counters ??= { jobRuns: 0, jobFailures: 0, jobAborts: 0 };
  }

  started(graceMs: number): void {
    const { clock, engine } = this.#parts;
    this.#run = { term: engine.node.term, startedAt: clock.now(), graceMs };
    if (this.counters) this.counters.jobRuns++;
  }

  /** Call when the job's function has settled. The program may exit before the lease is next checked. */
  returned(): void {
    this.#checkOverrun();
    if (this.#run) this.#run.hasReturned = true;
  }

  /** Ends the run with an error, unless it has ended already. */
  failed(error: unknown): void {
    if (this.#addSetback("failures", summarizeError(error)) && this.counters) this.counters.jobFailures++;
  }

  /** Call in the turn in which the lease aborts the run, because the node's state then shows the reason. */
  leaseEnded(): void {
    this.#checkOverrun();
    const reason = this.#whyAborted();
    if (reason === null) this.ended();
    else if (this.#addSetback("aborts", reason) && this.counters) this.counters.jobAborts++;
  }

  /** Ends the run as planned, unless it has ended already. */
  ended(): void {
    this.#checkOverrun();
    if (this.#run) this.#run.endedAt ??= this.#parts.clock.now();
  }

  /** While `close` waits for the run, that run is still at work, and is not stuck. */
  setClosing(isClosing: boolean): void {
    this.#isClosing = isClosing;
  }

  tick(now: number): void {
    const { engine: { node: { lead, role } }, probes } = this.#parts;
    if (role !== "leader") this.#followedAt = now;
    if (O.isSome(lead) && probes.reportOf(lead.value)?.job !== undefined) this.#sawJobAt = now;
    this.#lost.tick(now);
  }

  get #activeRun(): Run | undefined {
    return this.#run?.endedAt === undefined ? this.#run : undefined;
  }

  /** Ends the active run with a setback. Returns false if there is no such run. */
  #addSetback(kind: SetbackKind, reason: string): boolean {
    const run = this.#activeRun;
    const at = this.#parts.clock.now();
    if (run === undefined) return false;
    run.endedAt = at;
    const { recoveryMs } = this.#cluster.combine(kind);
    const setbacks = kind === "failures" ? this.#failures : this.#aborts;
    const ranMs = Math.round(at - run.startedAt);
    setbacks.push({ at, reason, ranMs, hadRecovered: ranMs >= recoveryMs });
    while (at - setbacks[0].at > RECENT_MS) setbacks.shift();
    return true;
  }

  /** Logs once per run if it is still active after its lease has ended. */
  #checkOverrun(): void {
    const { clock, identity: { id }, leaderWork, logger } = this.#parts;
    const run = this.#activeRun;
    const overdueMs = Math.round(clock.now() - leaderWork.lapses.leaseEndsAt);
    if (run === undefined || run.hasOverrun || overdueMs <= 0) return;
    run.hasOverrun = true;
    logger.log("error", OVERRUN, { id, overdueMs });
  }

  /** Null if the abort was planned. */
  #whyAborted(): string | null {
    const { clock, engine: { node }, leaderWork, settings: { tickMs }, signal } = this.#parts;
    if (this.#run?.hasOverrun) return BLOCKED;
    if (signal.aborted) return null;
    if (!isFit(node)) return "the node's disk or state machine was not working";
    if (node.role !== "leader") return "the node lost the leadership";
    if (O.isSome(node.own.transfer) || isLeaseRevoked(node)) return null;
    if (leaderWork.lapses.wasDisconnected) return CONNECTIONS_CLOSED;
    if (leaderWork.lapses.wasBlocked) return BLOCKED;
    const now = clock.now();
    return now - leaderWork.measure(now).clockSteppedAt <= 2 * tickMs
      ? "the wall clock jumped, which ends the lease because the machine may have been suspended"
      : "no majority of the voters confirmed the lease in time";
  }

  /** The report for the peers, if this process has a job. */
  report(): JobReport | undefined {
    if (this.counters === undefined) return undefined;
    const { clock, engine: { node } } = this.#parts;
    const instant = instantOf(clock);
    const { now } = instant;
    const { endedAt = -Infinity, graceMs = 0 } = this.#run ?? {};
    const isUnfinished = this.#run !== undefined && this.#run.hasReturned !== true;
    const run = this.#isClosing && isUnfinished ? this.#run : this.#activeRun;
    const isLate = !run && node.role === "leader" && now - Math.max(endedAt, this.#followedAt) > START_GRACE_MS;
    const remainingGraceMs = isUnfinished ? endedAt + graceMs - now : 0;
    const isStuck = !run && isUnfinished && now - endedAt >= ABORT_GRACE_MS;
    return {
      run: run && { term: run.term, since: dateAt(run.startedAt, instant) },
      obstacle: isLate ? this.#obstacle(isUnfinished) : undefined,
      ...remainingGraceMs > 0 && { graceMs: Math.ceil(remainingGraceMs) },
      ...isStuck && { isStuck },
      failures: summarize(this.#failures, instant),
      aborts: summarize(this.#aborts, instant),
      lost: this.#lost.report(now),
    };
  }

  /** Completes the sentence "Leader 1 …". */
  #obstacle(hasUnfinishedRun: boolean): string {
    const { clock, engine: { node }, leaderWork } = this.#parts;
    if (hasUnfinishedRun) return "waits for its aborted run to return";
    if (this.#parts.earlierRuns.isWaiting) return "waits for its predecessor's run to return";
    if (!isFit(node)) return "has a disk or state machine that is not working";
    const hasLease = leaderWork.lapses.leaseEndsAt > clock.now();
    return hasLease || node.applied < node.log.lastIndex
      ? "waits for a write to be committed and applied"
      : "holds no lease from a quorum";
  }

  /** The job has no status once the last member that has it is gone, so the screens would not mention it at all. */
  #hasVanished(): boolean {
    const { clock, engine: { node }, probes } = this.#parts;
    const isKnown = node.configuration.voters.every((id) => id === node.id || probes.reportOf(id) !== undefined);
    return isKnown && clock.now() - this.#sawJobAt <= RETENTION_MS && !this.#cluster.hasJob;
  }

  /** Undefined unless some member is known to have a job. */
  status(): JobStatus | undefined {
    const status = this.#cluster.status();
    return status && this.local ? { ...status, local: this.local } : status;
  }
}

/** Converts a monotonic time to a date. */
function dateAt(at: number, { date, now }: Instant): number {
  return Math.round(date - (now - at));
}

function summarize(setbacks: readonly Setback[], instant: Instant): Setbacks | undefined {
  const { now } = instant;
  const last = setbacks.at(-1);
  if (last === undefined || now - last.at > RETENTION_MS) return undefined;
  const count = setbacks.filter(({ at }) => now - at <= RECENT_MS).length;
  return { ...last, at: dateAt(last.at, instant), ageMs: Math.round(now - last.at), count };
}
