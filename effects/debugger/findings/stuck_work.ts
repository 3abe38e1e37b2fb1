// Finds the work that the storage or the state machine of `startHost` never finished, or that blocked its process, for
// `deployment_findings.ts`. The work is a write or an apply that the reducer has requested.
import { blockingApply, MIN_BLOCKING_MS, type ProcessEnd, unfinishedWork, type Work } from "../../checks/mod.ts";
import { findStep, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

/** A write or an apply that a process never finished. A write that is cut off by the final shutdown is no incident. */
export function workThatStops(cluster: RecordedCluster): Work | null {
  const ends = endsOf(cluster);
  const work = unfinishedWork(ends);
  const isAtEnd = ends.every(({ at, sequel }) => sequel === "none" || !work?.steps.includes(at));
  return work?.type === "UnfinishedWrite" && isAtEnd ? null : work;
}

/** The last state of each process, and what happened after it. */
function endsOf({ timeline, timeoutMs, uptimes }: RecordedCluster): readonly ProcessEnd[] {
  const end = timeAt(timeline, timeline.length);
  return [...uptimes.values()].flatMap((runs) =>
    runs.flatMap(({ run, to }, i): readonly ProcessEnd[] => {
      if (run.end === "gap") return [];
      const ifFinal = end - to >= timeoutMs ? "othersContinue" : "none";
      const sequel = i < runs.length - 1 ? "restart" : ifFinal;
      return [{ state: timeline.after(run.last), at: run.last, sequel }];
    })
  );
}

/** The longest time for which a state machine has blocked its process, which shows as a gap before its `Applied`. */
export function longestApply(timeline: Timeline): Work | null {
  let longest: Work | null = null;
  for (const run of timeline.runs) {
    for (const step of stepsWhere(timeline, { ...run, types: ["Applied"] })) {
      const previous = findStep(timeline, { node: run.node, first: run.first, last: step - 1, backwards: true });
      const ms = timeAt(timeline, step) - timeAt(timeline, previous ?? step);
      if (ms >= (longest?.ms ?? MIN_BLOCKING_MS)) {
        longest = blockingApply(timeline.before(step), timeline.after(step), step, ms);
      }
    }
  }
  return longest;
}
