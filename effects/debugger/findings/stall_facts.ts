// Detects in recordings that a node's process was paused or short of CPU.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing. `StoodStill` is
// the cause that reports such a stall.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { coveredMs, lengthOf, overlaps, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import type { Uptime } from "../timeline/index/runs.ts";
import { findStep, stepsWhere, termAfter, timeAt } from "../timeline/index/steps.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

/** The times in which a process took no steps, or took its ticks late. */
export function* stallFacts({ leaderAt, span, timeline }: RecordedCluster, uptime: Uptime): Iterable<TimedCause> {
  const { node } = uptime.run;
  for (const stall of [...uptime.stalls, ...lateTicks(timeline, uptime)]) {
    if (overlaps(stall, span) && stall.from >= firstTermAt(timeline, uptime.run)) {
      yield fact({ type: "StoodStill", node, leader: leaderAt(stall.from) === node }, stall);
    }
  }
}

/** When a run first has a term. Until then, a founder that waits for the others gives its reducer no ticks. */
function firstTermAt(timeline: Timeline, run: TimelineRun): number {
  if (run.state.term > 0) return -Infinity;
  const step = findStep(timeline, run, (step) => termAfter(timeline, step) > 0);
  return step === null ? Infinity : timeAt(timeline, step);
}

/**
 * The gaps between ticks that are too long by `byMs`. A process that is short of CPU keeps taking steps, but its timer
 * is late.
 */
export function* lateTicks(
  timeline: Timeline,
  { run, stalls, tickMs }: Uptime,
  byMs: number = THRESHOLDS.lateTickMs,
): Iterable<Span> {
  let previousAt: number | null = null;
  // A node that waits for its own write steps a `Beat` in place of a `Tick`.
  for (const step of stepsWhere(timeline, { ...run, types: ["Tick", "Beat"] })) {
    const at = timeAt(timeline, step);
    const gap = { from: previousAt ?? at, to: at };
    const isLate = previousAt !== null && lengthOf(gap) >= tickMs + byMs;
    if (isLate && coveredMs(gap, stalls) === 0) yield gap;
    previousAt = at;
  }
}
