// Records this process's runs of the job, and combines them with the peers' reports into the job's status. It only
// observes: nothing here influences where the job runs.
//
// `failing` and `restarting` end after ten seconds without another failure or abort, or after twice the duration of the
// last interrupted run if that had lasted more than five seconds. A single further failure does not bring them back. A
// run whose `dispatch` times out during a rollout of `appVersion` has not failed.
//
// A deploy that kills processes must not look like a job that crashes them. A deploy can explain dead leaders if a
// follower has restarted too, if there is only one server, or if the servers died in turn and each at most twice.
import * as O from "fp-ts/lib/Option.js";
import { isFit } from "../../../../core/campaign.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { ABORT_GRACE_MS } from "../../../../core/leadership/claim.ts";
import { isLeaseRevoked } from "../../../../core/lease.ts";
import { type Instant, instantOf } from "../../../base/clock/clock.ts";
import { summarizeError } from "../../../base/logging/error_fields.ts";
import {
  CONNECTIONS_CLOSED,
  type JobReport,
  type JobStatus,
  MIN_REPEATS,
  PROCESS_LOST,
  RECENT_MS,
  recoveryMsAfter,
  RETENTION_MS,
  type Setbacks,
} from "../contract/job_status.ts";
import { leaderOf } from "../state/engine.ts";
import type { EarlierRuns } from "./earlier_runs.ts";
import type { LeaderWork } from "./leader_work.ts";
import { LostRuns, type LostRunsParts } from "./lost_runs.ts";

interface JobRecordParts extends LostRunsParts {
  readonly earlierRuns: Pick<EarlierRuns, "isWaiting">;
  readonly leaderWork: Pick<LeaderWork, "leaseEndsAt" | "measure" | "wasBlocked" | "wasDisconnected">;
}

/** How long a leader may take to start a run before the job counts as absent. */
const START_GRACE_MS = 3_000;

const OVERRUN = "The leader job outlasted its lease, because the event loop was blocked or the process was paused. " +
  "Another process may have run the job meanwhile. Move blocking work to a worker, or increase electionMs.";

const BLOCKED = "the event loop was blocked, or the process paused, beyond the lease";

const AWAITS_TAKEOVER = "no process that has one has taken over. After a stall, a full disk or repeated aborts, " +
  "such a process waits a minute";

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
type SetbackKind = "failures" | "aborts";

/** The failures or the aborts of all members. */
interface CombinedSetbacks {
  /** How many are recent. */
  readonly count: number;
  readonly isRepeating: boolean;
  /** How long the job must run after the last one to count as recovered. */
  readonly recoveryMs: number;
  readonly last?: JobStatus["lastFailure"];
}

export class JobRecord {
  /** Undefined unless this process has a job. */
  counters: { jobRuns: number; jobFailures: number; jobAborts: number } | undefined;
  local: JobStatus["local"];
  readonly #parts: JobRecordParts;
  readonly #lost: LostRuns;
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
    this.#followedAt = parts.clock.now();
    parts.journal.pollNotes(() => this.#hasVanished() ? [VANISHED] : []);
  }

  // ---- This process's runs ----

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
    const { recoveryMs } = this.#combine(this.#reports(), kind);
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
    const overdueMs = Math.round(clock.now() - leaderWork.leaseEndsAt);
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
    if (leaderWork.wasDisconnected) return CONNECTIONS_CLOSED;
    if (leaderWork.wasBlocked) return BLOCKED;
    const now = clock.now();
    return now - leaderWork.measure(now).clockSteppedAt <= 2 * tickMs
      ? "the wall clock jumped, which ends the lease because the machine may have been suspended"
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
      const count = setbacks.filter(({ at }) => now - at <= RECENT_MS).length;
      return { ...last, at: toDate(last.at), ageMs: Math.round(now - last.at), count };
    };

    const { endedAt = -Infinity, graceMs = 0, hasReturned = this.#run === undefined } = this.#run ?? {};
    const run = this.#isClosing && !hasReturned ? this.#run : this.#activeRun;
    const isLate = !run && node.role === "leader" && now - Math.max(endedAt, this.#followedAt) > START_GRACE_MS;
    return {
      run: run && { term: run.term, since: toDate(run.startedAt) },
      obstacle: isLate ? this.#obstacle(hasReturned) : undefined,
      ...!hasReturned && now < endedAt + graceMs && { graceMs: Math.ceil(endedAt + graceMs - now) },
      ...!run && !hasReturned && now - endedAt >= ABORT_GRACE_MS && { isStuck: true },
      failures: summarize(this.#failures),
      aborts: summarize(this.#aborts),
      lost: this.#lost.report(now),
    };
  }

  /** Completes the sentence "Leader 1 …". */
  #obstacle(hasReturned: boolean): string {
    const { clock, engine: { node }, leaderWork } = this.#parts;
    if (!hasReturned) return "waits for its aborted run to return";
    if (this.#parts.earlierRuns.isWaiting) return "waits for its predecessor's run to return";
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
    const { date, now } = instantOf(this.#parts.clock);
    const failures = this.#combine(reports, "failures");
    const aborts = this.#combine(reports, "aborts");
    const lost = this.#lost.last;
    const lastLoss = lost && { node: lost.node, at: Math.round(date - (now - lost.at)), reason: PROCESS_LOST };
    const lastAbort = lastLoss && lastLoss.at > (aborts.last?.at ?? -Infinity) ? lastLoss : aborts.last;
    const isFailing = failures.isRepeating || this.#lost.isRepeating(now);
    const current = this.#currentRun(reports);
    const stateUnlessFailing = aborts.isRepeating ? "restarting" : current.state;
    const stuck = [...reports].filter(([, { isStuck }]) => isStuck).map(([id]) => id).sort((a, b) => a - b);
    return {
      ...current,
      state: isFailing ? "failing" : stateUnlessFailing,
      failures: failures.count,
      aborts: aborts.count + this.#lost.recent(now).length,
      ...failures.last && { lastFailure: failures.last },
      ...lastAbort && { lastAbort },
      ...stuck.length > 0 && { stuck },
      ...this.local && { local: this.local },
    };
  }

  /** The job has no status once the last member that has it is gone, so the screens would not mention it at all. */
  #hasVanished(): boolean {
    const { clock, engine: { node }, probes } = this.#parts;
    const isKnown = node.configuration.voters.every((id) => id === node.id || probes.reportOf(id) !== undefined);
    return isKnown && clock.now() - this.#sawJobAt <= RETENTION_MS && this.#reports().size === 0;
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
        : { state: "unknown", reason: `leader ${leader} has not reported on it yet` };
    }
    if (report.run?.term === node.term) {
      return { state: "running", run: { node: leader, since: this.#onOwnClock(leader, report.run.since) } };
    }
    return report.obstacle === undefined
      ? { state: "starting", reason: `leader ${leader} has not reported a new run yet` }
      : { state: "absent", reason: `leader ${leader} ${report.obstacle}` };
  }

  #combine(reports: ReadonlyMap<NodeId, JobReport>, kind: SetbackKind): CombinedSetbacks {
    const instant = instantOf(this.#parts.clock);
    // The last report of a member that is down stays, so it has to expire here.
    const all = [...reports]
      .flatMap(([node, report]) => {
        const setbacks = report[kind];
        return setbacks ? [{ ...setbacks, node, ageMs: this.#ageOf(node, setbacks, instant) }] : [];
      })
      .filter(({ ageMs }) => ageMs <= RETENTION_MS)
      .sort((a, b) => a.ageMs - b.ageMs);
    if (all.length === 0) return { count: 0, isRepeating: false, recoveryMs: 0 };

    const count = all.reduce((sum, { ageMs, count }) => ageMs <= RECENT_MS ? sum + count : sum, 0);
    const [{ ageMs, at, hadRecovered, node, ranMs, reason }] = all;
    const recoveryMs = recoveryMsAfter(ranMs);
    const isRepeating = count >= MIN_REPEATS && !hadRecovered && ageMs < recoveryMs;
    return { count, isRepeating, recoveryMs, last: { node, at: this.#onOwnClock(node, at), reason } };
  }

  #ageOf(id: NodeId, { ageMs }: Setbacks, { now }: Instant): number {
    return ageMs + now - (this.#parts.probes.peers.get(id)?.reportedAt ?? now);
  }

  #onOwnClock(id: NodeId, date: number): number {
    return date - (this.#parts.probes.aheadOf(id) ?? 0);
  }
}
