// Combines the members' reports on the leader job (`job_record.ts`) into its status. A *setback* is a run that has failed or was
// aborted.
//
// `failing` and `restarting` end after ten seconds without another failure or abort, or after twice the duration of the
// last interrupted run if that had lasted more than five seconds. A single further failure does not bring them back. A
// run whose `dispatch` times out during a rollout of `appVersion` has not failed.
//
// A deploy that kills processes must not look like a job that crashes them. A deploy can explain dead leaders if a
// follower has restarted too, if there is only one server, or if the servers died in turn and each at most twice.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { type Instant, instantOf } from "../../../base/clock/clock.ts";
import {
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
import type { LostRuns, LostRunsParts } from "./lost_runs.ts";

const AWAITS_TAKEOVER = "no process that has one has taken over. After a stall, a full disk or repeated aborts, " +
  "such a process waits a minute";

export type SetbackKind = "failures" | "aborts";

/** The failures or the aborts of all members. */
interface CombinedSetbacks {
  /** How many are recent. */
  readonly count: number;
  readonly isRepeating: boolean;
  /** How long the job must run after the last one to count as recovered. */
  readonly recoveryMs: number;
  readonly last?: JobStatus["lastFailure"];
}

export class ClusterJob {
  readonly #parts: LostRunsParts;
  readonly #lost: LostRuns;
  readonly #ownReport: () => JobReport | undefined;

  constructor(parts: LostRunsParts, lost: LostRuns, ownReport: () => JobReport | undefined) {
    this.#parts = parts;
    this.#lost = lost;
    this.#ownReport = ownReport;
  }

  /** Whether any member is known to have a job. */
  get hasJob(): boolean {
    return this.#reports().size > 0;
  }

  combine(kind: SetbackKind): CombinedSetbacks {
    return this.#combine(this.#reports(), kind);
  }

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
    };
  }

  #reports(): ReadonlyMap<NodeId, JobReport> {
    const { engine: { node }, probes } = this.#parts;
    const reports = new Map<NodeId, JobReport>();
    for (const id of [node.id, ...node.configuration.members.filter((id) => id !== node.id)]) {
      const report = id === node.id ? this.#ownReport() : probes.reportOf(id)?.job;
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
