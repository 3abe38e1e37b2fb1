// Detects an overloaded leader in recordings. Its backlog is the entries that it has appended but not yet applied.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { lengthOf } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { commitAfter, nodeAt, type StepRange, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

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
