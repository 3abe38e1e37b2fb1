// Detects a slow state machine in recordings, from the time that the host takes to report `Applied` to the reducer.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing. A stall is a
// time in which the whole process was paused.
import * as O from "fp-ts/lib/Option.js";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { coveredMs, lengthOf, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { firstStepFrom, stepsWhere, timeAt, typeAt } from "../timeline/index/steps.ts";
import type { TimelineRun } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

/** The times when a state machine did not apply entries that were committed and durable. */
export function* slowApplies(cluster: RecordedCluster): Iterable<TimedCause> {
  for (const [node, runs] of cluster.uptimes) {
    for (const { run, stalls } of runs) {
      for (const { isApplied, ...wait } of applyWaits(cluster, run)) {
        if (lengthOf(wait) - coveredMs(wait, stalls) < THRESHOLDS.totalDelayMs) continue;
        const isOngoing = !isApplied && wait.to >= cluster.span.to;
        yield fact({ type: "SlowApply", node }, isOngoing ? { ...wait, to: Infinity } : wait);
      }
    }
  }
}

/** The long waits of a run for its state machine. Each ends with an `Applied`, or else with the run. */
function* applyWaits(
  { steps, timeline }: RecordedCluster,
  run: TimelineRun,
): Iterable<Span & { readonly isApplied: boolean }> {
  const isWaiting = (step: number): boolean => {
    const { applied, commit, pendingSnapshot, stable } = timeline.after(step);
    return O.isNone(pendingSnapshot) && applied < Math.min(commit, stable);
  };
  // The steps since the last `Applied` after which the log had unapplied entries.
  let withBacklog: number[] = [];
  for (const step of stepsWhere(timeline, run)) {
    const isApplied = typeAt(timeline, step) === "Applied";
    if (isApplied || step === run.last) {
      const to = timeAt(timeline, step);
      // Only long waits are replayed to find their start, which keeps this cheap.
      const longAgo = withBacklog.filter((earlier) => to - timeAt(timeline, earlier) >= THRESHOLDS.totalDelayMs);
      const first = firstStepFrom(longAgo, isWaiting);
      if (first !== undefined) yield { from: timeAt(timeline, first), to, isApplied };
      withBacklog = [];
    }
    if (steps.unapplied[step - 1] > 0) withBacklog.push(step);
  }
}
