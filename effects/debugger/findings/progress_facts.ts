// Detects in recordings that the log made no progress: the cluster had no leader, or a member lagged behind.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { intersect } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { commitAfter, stepsDuring, stepsWhere, timeAt } from "../timeline/index/steps.ts";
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
