// Records this process's runs of the job, and combines them with the peers' reports into the job's status. It only
// observes: nothing here influences where the job runs.
import * as O from "fp-ts/lib/Option.js";
import { isFit } from "../../../../core/campaign.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { ABORT_GRACE_MS } from "../../../../core/leadership/standing.ts";
import { isLeaseRevoked } from "../../../../core/lease.ts";
import { instantOf } from "../../clock/clock.ts";
import { summarizeError } from "../../logging/error_fields.ts";
import { type JobReport, type JobStatus, RECENT_MINUTES, type Setbacks } from "../contract/job_status.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import { leaderOf, type NodeContext } from "../state/engine.ts";
import type { LeaderWork } from "./leader_work.ts";

interface JobRecordParts extends NodeContext {
  readonly leaderWork: Pick<LeaderWork, "leaseEndsAt">;
  readonly probes: Pick<PeerProbes, "aheadOf" | "reportOf">;
}

/** How long a leader may take to start a run before the job counts as absent. */
const START_GRACE_MS = 3_000;

const RECENT_MS = RECENT_MINUTES * 60_000;
const RETENTION_MS = 3_600_000;

/** Fewer setbacks are normal: a job that fails in one process moves to the next. */
const MIN_REPEATS = 3;

/** A job has recovered when it has had no setback for this long, and for twice as long as the last interrupted run. */
const MIN_RECOVERY_MS = 10_000;

const OVERRUN = "The leader job outlasted its lease, because the event loop was blocked or the process was paused. " +
  "Another process may have run the job meanwhile. Move blocking work to a worker, or increase electionMs.";

const AWAITS_TAKEOVER = "no process that has one has taken over. After a stall, a full disk or repeated aborts, " +
  "such a process waits a minute";

/** Times are monotonic. */
interface Run {
  readonly term: number;
  readonly startedAt: number;
  endedAt?: number;
  hasReturned?: boolean;
  hasOverrun?: boolean;
}

type Setback = Omit<Setbacks, "count">;
type SetbackKind = "failures" | "aborts";

export class JobRecord {
  /** Undefined unless this process has a job. */
  counters: { jobRuns: number; jobFailures: number; jobAborts: number } | undefined;
  readonly #parts: JobRecordParts;
  #run: Run | undefined;
  /** Oldest first, with monotonic times. */
  readonly #failures: Setback[] = [];
  readonly #aborts: Setback[] = [];
  /** The last tick at which this node did not lead. */
  #followedAt: number;

  constructor(parts: JobRecordParts) {
    this.#parts = parts;
    this.#followedAt = parts.clock.now();
  }

  // ---- This process's runs ----

  /** Declares that this process has a job. */
  enable(): void {
    this.counters ??= { jobRuns: 0, jobFailures: 0, jobAborts: 0 };
  }

  started(): void {
    const { clock, engine } = this.#parts;
    this.#run = { term: engine.node.term, startedAt: clock.now() };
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

  tick(now: number): void {
    if (this.#parts.engine.node.role !== "leader") this.#followedAt = now;
  }

  get #activeRun(): Run | undefined {
    return this.#run?.endedAt === undefined ? this.#run : undefined;
  }

  #addSetback(kind: SetbackKind, reason: string): boolean {
    const [run, at] = [this.#activeRun, this.#parts.clock.now()];
    if (run === undefined) return false;
    run.endedAt = at;
    const { recoveryMs } = this.#combine(this.#reports(), kind, instantOf(this.#parts.clock).date);
    const setbacks = kind === "failures" ? this.#failures : this.#aborts;
    const ranMs = Math.round(at - run.startedAt);
    setbacks.push({ at, reason, ranMs, hadRecovered: ranMs >= recoveryMs });
    while (at - setbacks[0].at > RECENT_MS) setbacks.shift();
    return true;
  }

  #checkOverrun(): void {
    const { clock, identity: { id }, leaderWork, logger } = this.#parts;
    const [run, overdueMs] = [this.#activeRun, Math.round(clock.now() - leaderWork.leaseEndsAt)];
    if (run === undefined || run.hasOverrun || overdueMs <= 0) return;
    run.hasOverrun = true;
    logger.log("error", OVERRUN, { id, overdueMs });
  }

  /** Null if the abort was planned. */
  #whyAborted(): string | null {
    const { engine: { node }, signal } = this.#parts;
    if (this.#run?.hasOverrun) return "the event loop was blocked, or the process paused, beyond the lease";
    if (signal.aborted) return null;
    if (!isFit(node)) return "the node's disk or state machine was not working";
    if (node.role !== "leader") return "the node lost the leadership";
    return O.isSome(node.own.transfer) || isLeaseRevoked(node)
      ? null
      : "no majority of the voters confirmed the lease in time";
  }

  /** The report for the peers, if this process has a job. */
  report(): JobReport | undefined {
    if (this.counters === undefined) return undefined;
    const { clock, engine: { node } } = this.#parts;
    const { date, now } = instantOf(clock);
    const toDate = (at: number): number => Math.round(date - (now - at));
    const summarize = (setbacks: readonly Setback[]): Setbacks | undefined => {
      const last = setbacks.at(-1);
      if (last === undefined || now - last.at > RETENTION_MS) return undefined;
      return { ...last, at: toDate(last.at), count: setbacks.filter(({ at }) => now - at <= RECENT_MS).length };
    };
    const run = this.#activeRun;
    const { endedAt = -Infinity, hasReturned = this.#run === undefined } = this.#run ?? {};
    const isLate = !run && node.role === "leader" && now - Math.max(endedAt, this.#followedAt) > START_GRACE_MS;
    return {
      run: run && { term: run.term, since: toDate(run.startedAt) },
      obstacle: isLate ? this.#obstacle(hasReturned) : undefined,
      ...!run && !hasReturned && now - endedAt >= ABORT_GRACE_MS && { isStuck: true },
      failures: summarize(this.#failures),
      aborts: summarize(this.#aborts),
    };
  }

  /** Completes the sentence "Leader 1 …". */
  #obstacle(hasReturned: boolean): string {
    const { clock, engine: { node }, leaderWork } = this.#parts;
    if (!hasReturned) return "waits for its aborted run to return";
    if (!isFit(node)) return "has a disk or state machine that is not working";
    const hasLease = leaderWork.leaseEndsAt > clock.now();
    return hasLease || node.applied < node.log.lastIndex
      ? "waits for a write to be committed and applied"
      : "holds no lease from a quorum";
  }

  // ---- The whole cluster ----

  /** Undefined unless some member is known to have a job. */
  status(): JobStatus | undefined {
    const reports = this.#reports();
    if (reports.size === 0) return undefined;
    const { date } = instantOf(this.#parts.clock);
    const [failures, aborts] = [this.#combine(reports, "failures", date), this.#combine(reports, "aborts", date)];
    const current = this.#currentRun(reports);
    const trouble = failures.isRepeating ? "failing" : aborts.isRepeating ? "restarting" : undefined;
    const stuck = [...reports].filter(([, { isStuck }]) => isStuck).map(([id]) => id).sort((a, b) => a - b);
    return {
      ...current,
      state: trouble ?? current.state,
      failures: failures.count,
      aborts: aborts.count,
      ...failures.last && { lastFailure: failures.last },
      ...aborts.last && { lastAbort: aborts.last },
      ...stuck.length > 0 && { stuck },
    };
  }

  #reports(): ReadonlyMap<NodeId, JobReport> {
    const { engine: { node }, probes } = this.#parts;
    const reports = new Map<NodeId, JobReport>();
    for (const id of [node.id, ...node.configuration.members.filter((id) => id !== node.id)]) {
      const report = id === node.id ? this.report() : probes.reportOf(id)?.job;
      if (report !== undefined) reports.set(id, report);
    }
    return reports;
  }

  #currentRun(reports: ReadonlyMap<NodeId, JobReport>): Pick<JobStatus, "reason" | "run" | "state"> {
    const { engine: { node }, probes } = this.#parts;
    const leader = O.toNullable(leaderOf(node));
    if (leader === null) return { state: "absent", reason: `node ${node.id} is not in contact with a leader` };
    const report = reports.get(leader);
    if (report === undefined) {
      return leader === node.id || probes.reportOf(leader)?.hasLeaderWork === false
        ? { state: "absent", reason: `leader ${leader} has no job, and ${AWAITS_TAKEOVER}` }
        : { state: "unknown", reason: `leader ${leader} has not reported on it, which releases before 0.6.0 never do` };
    }
    if (report.run?.term === node.term) {
      return { state: "running", run: { node: leader, since: this.#onOwnClock(leader, report.run.since) } };
    }
    return report.obstacle === undefined
      ? { state: "starting", reason: `leader ${leader} has not reported a new run yet` }
      : { state: "absent", reason: `leader ${leader} ${report.obstacle}` };
  }

  #combine(
    reports: ReadonlyMap<NodeId, JobReport>,
    kind: SetbackKind,
    date: number,
  ): {
    readonly count: number;
    readonly isRepeating: boolean;
    readonly recoveryMs: number;
    readonly last?: JobStatus["lastFailure"];
  } {
    // The last report of a member that is down stays, so it has to expire here.
    const all = [...reports]
      .flatMap(([node, { [kind]: own }]) => own ? [{ ...own, node, at: this.#onOwnClock(node, own.at) }] : [])
      .filter(({ at }) => date - at <= RETENTION_MS)
      .sort((a, b) => b.at - a.at);
    if (all.length === 0) return { count: 0, isRepeating: false, recoveryMs: 0 };
    const count = all.reduce((sum, { at, count }) => date - at <= RECENT_MS ? sum + count : sum, 0);
    const [{ at, hadRecovered, node, ranMs, reason }] = all;
    const recoveryMs = Math.max(MIN_RECOVERY_MS, 2 * ranMs);
    const isRepeating = count >= MIN_REPEATS && !hadRecovered && date - at < recoveryMs;
    return { count, isRepeating, recoveryMs, last: { node, at, reason } };
  }

  #onOwnClock(id: NodeId, date: number): number {
    return date - (this.#parts.probes.aheadOf(id) ?? 0);
  }
}
