// Detects what happened to each node's process in recordings: stalls, a wrong clock, crashes, restarts and lost data.
//
// A detector yields facts: a `Cause`, which `runtime/diagnosis` defines, with the span of time in which it held. A span that
// ends at infinity is still ongoing when the recordings end. An `Uptime` is the span of one run of a node.
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { lastSignOfLife, SHUTDOWN_MS, type Uptime } from "../timeline/index/runs.ts";
import { hasTicks, MIN_UNIX_MS, timeAt } from "../timeline/index/steps.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { dataLossFact } from "./data_loss_facts.ts";
import { stallFacts } from "./stall_facts.ts";

/** Stalls, wrong clocks, and how each run ended. */
export function* processFacts(cluster: RecordedCluster): Iterable<TimedCause> {
  for (const uptimes of cluster.uptimes.values()) {
    for (const [i, uptime] of uptimes.entries()) {
      const next = uptimes.at(i + 1);
      yield* stallFacts(cluster, uptime);
      yield* clockFacts(uptime, next);
      const isEndUnknown = uptime.run.end === "gap" || next?.run.followsMissing;
      if (isEndUnknown) continue;

      const end = endFact(cluster, uptime, next);
      if (end !== null) yield end;
      const loss = next === undefined ? null : dataLossFact(cluster, uptime.run, next);
      if (loss !== null) yield loss;
    }
  }
}

function* clockFacts({ from, run }: Uptime, next: Uptime | undefined): Iterable<TimedCause> {
  const byMs = run.aheadMs ?? 0;
  // The times of a log may count from the start of each process, as those of `performance.now` do.
  const hasWallClock = run.place.unit !== "line" || from >= MIN_UNIX_MS;
  if (hasWallClock && Math.abs(byMs) >= THRESHOLDS.clockOffsetMs) {
    yield fact({ type: "ClockDiffers", node: run.node, byMs }, { from, to: next?.from ?? Infinity });
  }
}

/** How a run ended. Null if it lasted until the cluster was shut down, or if no node missed it. */
function endFact(cluster: RecordedCluster, { run, to }: Uptime, next: Uptime | undefined): TimedCause | null {
  const { leaderAt, span, timeline, timeoutMs } = cluster;
  const { node } = run;
  const downtime = { from: to, to: next?.from ?? Infinity };
  const leader = leaderAt(to) === node;
  if (run.why !== undefined) {
    return fact({ type: "Refused", node, what: run.why.replace(/\.$/, ""), stopped: true }, downtime);
  }
  if (next !== undefined) {
    if (run.end === "closed") return fact({ type: "Restarted", nodes: [node] }, downtime);
    return fact({ type: "Crashed", node, leader, times: 1 }, downtime);
  }

  const endedEarly = to < span.to && hasTicks(timeline);
  if (!endedEarly) return null;
  const heardAt = timeAt(timeline, lastSignOfLife(timeline, run));
  const outlivedRecording = heardAt - to > timeoutMs;
  const ranUntilShutdown = outlivedRecording && span.to - heardAt < SHUTDOWN_MS;
  if (ranUntilShutdown || !isMissed(cluster, node, heardAt)) return null;
  // A recording is "cut" if it lacks its end record, or if the node ran on after it.
  const recordingEnd = run.end === "closed" && !run.isOutlived ? "closed" : "cut";
  return fact({ type: "Down", node, leader, recordingEnd }, { from: outlivedRecording ? heardAt : to, to: Infinity });
}

/** Whether a recorded node has expected to hear from `node` after a time. Followers send nothing to each other. */
function isMissed({ leaderAt, steps, timeline, timeoutMs }: RecordedCluster, node: NodeId, since: number): boolean {
  const { sent, to } = steps.messages;
  return leaderAt(since) === node ||
    sent.some((step, i) => to[i] === node && timeAt(timeline, step) > since + timeoutMs / 2);
}
