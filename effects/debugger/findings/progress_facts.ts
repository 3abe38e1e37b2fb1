// Extracts facts about the progress of the log from recordings: slow writes, backlogs and lagging members.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { intersect, lengthOf } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import {
  commitAfter,
  nodeAt,
  roleAfter,
  type StepRange,
  stepsDuring,
  stepsWhere,
  termAfter,
  timeAt,
  typeAt,
} from "../timeline/index/steps.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import type { NodeId } from "../../../core/entry.ts";

/** Times without an active leader. Recordings do not show requests that wait for one. */
export function* leaderlessFacts({ span, timeline, timeoutMs }: RecordedCluster): Iterable<TimedCause> {
  let lastLedAt = span.from;
  for (const step of stepsWhere(timeline, { role: "leader", last: stepsDuring(timeline, span).last })) {
    const at = timeAt(timeline, step);
    if (at - lastLedAt >= timeoutMs) yield fact({ type: "NoLeader" }, { from: lastLedAt, to: at });
    lastLedAt = at;
  }
  if (span.to - lastLedAt >= THRESHOLDS.recoveryTimeouts * timeoutMs) {
    yield fact({ type: "NoLeader" }, { from: lastLedAt, to: Infinity });
  }
}

/** The entry whose commit latency is being measured. */
interface Probe {
  /** When clients began to wait. */
  readonly from: number;
  /** The leader at that time. */
  readonly node: NodeId;
  index: number;
}

/** Follows one entry at a time from its append on the leader to its commit, also across a leader change. */
export function* slowWrites({ span, steps, timeline }: RecordedCluster): Iterable<TimedCause> {
  const traffic = new WriteTraffic();
  let probe: Probe | null = null;
  let leaderTerm = 0;
  for (let step = 1; step <= timeline.length && timeAt(timeline, step) <= span.to; step++) {
    const at = timeAt(timeline, step);
    const node = nodeAt(timeline, step);
    const unapplied = steps.unapplied[step - 1];
    const term = termAfter(timeline, step);
    const leads = roleAfter(timeline, step) === "leader" && term >= leaderTerm;

    if (leads && term > leaderTerm) {
      leaderTerm = term;
      // The wait for a new leader ends with its first commit.
      const index = traffic.committed + 1;
      if (probe !== null) probe.index = index;
      else if (traffic.wasInterruptedAt(at)) probe = { from: traffic.committedAt, node, index };
    }
    traffic.observeCommit(commitAfter(timeline, step), at);
    const isIdle = leads && unapplied === 0;
    if (isIdle && typeAt(timeline, step) === "HeartbeatResponse") traffic.idleAt = at;

    if (probe !== null && (traffic.committed >= probe.index || isIdle)) {
      const slowestMs = at - probe.from;
      if (slowestMs >= THRESHOLDS.slowWriteMs) {
        yield fact({ type: "WritesWaited", node: probe.node, slowestMs }, { from: probe.from, to: at });
      }
      probe = null;
    }
    if (leads && unapplied > 0) probe ??= { from: at, node, index: traffic.committed + unapplied };
  }

  if (probe === null) return;
  const slowestMs = span.to - probe.from;
  if (slowestMs >= THRESHOLDS.totalDelayMs) {
    yield fact({ type: "WritesWaited", node: probe.node, slowestMs }, { from: probe.from, to: Infinity });
  }
}

/** The rhythm of the cluster's commits, which shows whether clients are writing. */
class WriteTraffic {
  /** The highest commit index so far, and when it was reached. */
  committed = 0;
  committedAt = -Infinity;
  /** When a leader last heard a follower while it had no write to commit. */
  idleAt = -Infinity;
  #commitGapMs = Infinity;

  observeCommit(index: number, at: number): void {
    if (index <= this.committed) return;
    this.committed = index;
    this.#commitGapMs = at - this.committedAt;
    this.committedAt = at;
  }

  /** Whether clients were writing steadily until shortly before `at`. They have then been waiting since the last commit. */
  wasInterruptedAt(at: number): boolean {
    const wereWriting = Math.max(this.#commitGapMs, this.idleAt - this.committedAt) < THRESHOLDS.longDelayMs;
    return wereWriting && at - this.committedAt < THRESHOLDS.lagMs;
  }
}

/** A leader is overloaded if it keeps a backlog although it commits quickly. A blocked leader has a backlog too. */
export function* backlogs(cluster: RecordedCluster): Iterable<TimedCause> {
  const { timeline, timeoutMs } = cluster;
  for (const period of backlogPeriods(cluster)) {
    const { first, last } = period;
    const span = { from: timeAt(timeline, first), to: timeAt(timeline, last) };
    const commitsPerMs = (commitAfter(timeline, last) - commitAfter(timeline, first)) / lengthOf(span);
    const commitsQuickly = commitsPerMs >= backlogThreshold(cluster, first) / THRESHOLDS.longDelayMs;
    // Bursts that are each done at once leave the leader idle in between.
    const isMostlyBusy = 2 * busyMsDuring(cluster, period) >= lengthOf(span);
    if (commitsQuickly && isMostlyBusy && lengthOf(span) >= timeoutMs) {
      yield fact({ type: "Overload", node: nodeAt(timeline, first), refused: 0, slowestMs: null }, span);
    }
  }
}

/** The number of unapplied entries that counts as a backlog after `step`. Fewer suffice if they are large. */
function backlogThreshold({ steps }: RecordedCluster, step: number): number {
  const { backlogEntries, largeBacklog } = THRESHOLDS;
  return steps.unappliedKib[step - 1] >= largeBacklog.kib ? largeBacklog.entries : backlogEntries;
}

/** The ranges of steps in which one leader had a backlog at least once in every election timeout. */
function backlogPeriods(cluster: RecordedCluster): readonly StepRange[] {
  const { steps, timeline, timeoutMs } = cluster;
  const periods: { readonly first: number; last: number }[] = [];
  for (const step of stepsWhere(timeline, { role: "leader" })) {
    if (steps.unapplied[step - 1] < backlogThreshold(cluster, step)) continue;
    const latest = periods.at(-1);
    const continuesLatest = latest !== undefined && nodeAt(timeline, latest.last) === nodeAt(timeline, step) &&
      timeAt(timeline, step) - timeAt(timeline, latest.last) < timeoutMs;
    if (continuesLatest) latest.last = step;
    else periods.push({ first: step, last: step });
  }
  return periods;
}

/** For how long the node of the first step had unapplied entries. */
function busyMsDuring({ steps, timeline }: RecordedCluster, { first, last }: StepRange): number {
  let busyMs = 0;
  let previous = first;
  for (const step of stepsWhere(timeline, { node: nodeAt(timeline, first), first, last })) {
    if (steps.unapplied[previous - 1] > 0) busyMs += timeAt(timeline, step) - timeAt(timeline, previous);
    previous = step;
  }
  return busyMs;
}

/** Members that ran but stayed behind the cluster's commit index for a long time. */
export function* lags(cluster: RecordedCluster): Iterable<TimedCause> {
  const { span, timeline, timeoutMs, uptimes } = cluster;
  for (const node of timeline.nodes) {
    for (const period of lagPeriodsOf(cluster, node)) {
      for (const { from, to } of intersect([period], uptimes.get(node) ?? [])) {
        if (to - from < THRESHOLDS.lagMs) continue;
        const isOngoing = to > span.to - timeoutMs;
        yield fact({ type: "Behind", node, entries: period.entries }, { from, to: isOngoing ? Infinity : to });
      }
    }
  }
}

interface LagPeriod {
  readonly from: number;
  to: number;
  /** How far the node was behind at the end of the period. */
  entries: number;
}

/** The periods in which `node` lacked a commit index that another node had reached one election timeout earlier. */
function lagPeriodsOf({ span, timeline, timeoutMs }: RecordedCluster, node: NodeId): readonly LagPeriod[] {
  const periods: LagPeriod[] = [];
  let current: LagPeriod | null = null;
  let expected = 0;
  // This cursor trails the node's steps by one election timeout.
  let earlierStep = 1;
  for (const step of stepsWhere(timeline, { node, last: stepsDuring(timeline, span).last })) {
    const at = timeAt(timeline, step);
    for (; timeAt(timeline, earlierStep) < at - timeoutMs; earlierStep++) {
      expected = Math.max(expected, commitAfter(timeline, earlierStep));
    }
    const entries = expected - commitAfter(timeline, step);
    if (entries <= 0) current = null;
    else if (current === null) {
      current = { from: at, to: at, entries };
      periods.push(current);
    } else {
      current.to = at;
      current.entries = entries;
    }
  }
  return periods;
}
