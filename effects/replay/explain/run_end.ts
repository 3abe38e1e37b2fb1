// Describes how a node's run ended.
import type { NodeId } from "../../../core/entry.ts";
import { ROLE_NAMES } from "../../runtime/wire/names.ts";
import { hasTicks, lastSignOfLife, LEADER, SHUTDOWN_MS } from "../findings/recorded_cluster.ts";
import { beginsEmpty } from "../timeline/clusters.ts";
import { MARKS, type Timeline, type TimelineRun } from "../timeline/timeline.ts";
import { many } from "../common/describe.ts";

/** The node's next run, if any. It proves that the given run ended. */
export function laterRun(
  { runs }: Pick<Timeline, "runs">,
  { last, node }: Pick<TimelineRun, "last" | "node">,
): TimelineRun | undefined {
  return runs.find((other) => other.node === node && other.first > last);
}

/**
 * Whether a run is known to be over when the recordings end. A node may outlive its recording, and nodes that are shut
 * down together do not stop at the same instant.
 */
export function hasStopped(timeline: Timeline, run: TimelineRun): boolean {
  if (laterRun(timeline, run) !== undefined || run.why !== undefined) return true;
  if (!hasTicks(timeline)) return false;
  if (run.end === "closed" && timeline.runs.some(({ end, last }) => end !== "closed" && last > run.last)) return true;
  const { columns: { at, marks, role }, length } = timeline;
  const alive = lastSignOfLife(timeline, run);
  if (at[length - 1] - at[alive - 1] >= SHUTDOWN_MS) return true;
  if (role[run.last - 1] !== LEADER) return false;
  // A follower that campaigns has missed its leader for a whole timeout.
  for (let i = alive; i < length; i++) {
    if ((marks[i] & MARKS.role) !== 0 && role[i] !== FOLLOWER && at[i] > at[alive - 1]) return true;
  }
  return false;
}

const FOLLOWER = ROLE_NAMES.code("follower");

/**
 * Why `node` took no message that was sent in `step`, as a predicate. A node without data records nothing while it waits
 * in discovery, so only a node that comes back with its data is known to have been down.
 */
export function describeAbsence({ runs }: Pick<Timeline, "runs">, node: NodeId, step: number): string {
  const next = laterRun({ runs }, { node, last: step });
  if (next !== undefined && !beginsEmpty(next)) return "was down";
  return runs.some((run) => run.node === node && run.first > 0 && run.first <= step)
    ? "had stopped"
    : "had not joined yet";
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
