/**
 * Describes how a node's run ended.
 *
 * @module
 */
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import { many } from "../timeline/describe.ts";

/** The node's next run, if any. It proves that the given run ended. */
export function laterRun(
  { runs }: Pick<Timeline, "runs">,
  { last, node }: Pick<TimelineRun, "last" | "node">,
): TimelineRun | undefined {
  return runs.find((other) => other.node === node && other.first > last);
}

/**
 * Describes how a run ended: `crashed after step 54; it restarted in step 90`. Without a later run, a crash cannot be
 * distinguished from the end of the recording.
 */
export function describeRunEnd(
  { runs }: Pick<Timeline, "runs">,
  { end, last, leftOut, node, why }: TimelineRun,
  at = "",
): string {
  if (end === "gap") return `has a recording gap${at}, where its recorder left out ${many(leftOut, "step")}`;
  const next = laterRun({ runs }, { last, node });
  const again = next === undefined ? "" : `; it restarted in step ${next.first}`;
  if (why !== undefined) return `stopped with an error${at} (${why.replace(/\.$/, "")})${again}`;
  if (end === "closed") return `shut down gracefully${at}${again}`;
  return next === undefined ? `stopped abruptly${at}: it crashed, or its recording ends` : `crashed${at}${again}`;
}
