// Detects what happened to each node's process in recordings: stalls, a wrong clock, crashes, restarts and lost data.
//
// A detector yields facts: a `Cause`, which `runtime/diagnosis` defines, with the span of time in which it held. A span that
// ends at infinity is still ongoing when the recordings end. An `Uptime` is the span of one run of a node.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { coveredMs, lengthOf, overlaps, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { lastSignOfLife, SHUTDOWN_MS, type Uptime } from "../timeline/index/runs.ts";
import {
  commitAfter,
  findStep,
  hasTicks,
  MIN_UNIX_MS,
  nodeAt,
  stepsWhere,
  termAfter,
  timeAt,
} from "../timeline/index/steps.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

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

/** The times in which a process took no steps, or took its ticks late. */
function* stallFacts({ leaderAt, span, timeline }: RecordedCluster, uptime: Uptime): Iterable<TimedCause> {
  const { node } = uptime.run;
  for (const stall of [...uptime.stalls, ...lateTicks(timeline, uptime)]) {
    if (overlaps(stall, span) && stall.from >= firstTermAt(timeline, uptime.run)) {
      yield fact({ type: "StoodStill", node, leader: leaderAt(stall.from) === node }, stall);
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
  const recordingEnd = run.end === "closed" && !run.isOutlived ? "closed" : "cut";
  return fact({ type: "Down", node, leader, recordingEnd }, { from: outlivedRecording ? heardAt : to, to: Infinity });
}

/** The entries or the term that were durable in `run`, and are missing when the `next` run starts. */
function dataLossFact(cluster: RecordedCluster, run: TimelineRun, next: Uptime): TimedCause | null {
  const { timeline } = cluster;
  const before = timeline.after(run.last);
  const after = next.run.state;
  // An empty directory is reported with the membership.
  if (after.term === 0) return null;

  // A crash may legitimately lose the write of a received snapshot, or of a new term.
  const durableIndex = O.isSome(before.pendingSnapshot) ? before.applied : before.stable;
  const entries = Math.max(0, durableIndex - after.log.last.index);
  const hasKeptTerm = after.term >= before.term || after.term >= durableTerm(cluster, run);
  // A repair remembers what it has removed, so the node is safe to keep. A repair never lowers the term.
  if (hasKeptTerm && (entries === 0 || repairStart(timeline, next.run) !== null)) return null;

  const hasCaughtUp = commitAfter(timeline, next.run.last) >= before.commit;
  return fact({ type: "LostData", node: run.node, entries }, {
    from: next.from,
    to: hasCaughtUp ? next.from : Infinity,
  });
}

/** When a run first has a term. Until then, a founder that waits for the others gives its reducer no ticks. */
function firstTermAt(timeline: Timeline, run: TimelineRun): number {
  if (run.state.term > 0) return -Infinity;
  const step = findStep(timeline, run, (step) => termAfter(timeline, step) > 0);
  return step === null ? Infinity : timeAt(timeline, step);
}

/** Whether a recorded node has expected to hear from `node` after a time. Followers send nothing to each other. */
function isMissed({ leaderAt, steps, timeline, timeoutMs }: RecordedCluster, node: NodeId, since: number): boolean {
  const { sent, to } = steps.messages;
  return leaderAt(since) === node ||
    sent.some((step, i) => to[i] === node && timeAt(timeline, step) > since + timeoutMs / 2);
}

/** The term of the last write in a run that was certainly durable, because a message that waited for it has arrived. */
function durableTerm({ steps, timeline }: RecordedCluster, { first, last, node, state }: TimelineRun): number {
  const { received, sent, waits } = steps.messages;
  const write = sent.findLast((step, i) => {
    const isOfRun = step >= first && step <= last && nodeAt(timeline, step) === node;
    const hasWaitedForWrite = waits[i] === 1;
    const hasArrived = received[i] > 0;
    return isOfRun && hasWaitedForWrite && hasArrived;
  });
  return write === undefined ? state.term : termAfter(timeline, write);
}

/** The gaps between ticks that are too long by `byMs`. A process that is short of CPU keeps taking steps, but its timer is late. */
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

const REPAIRED = "it lost log entries to corruption, and repaired its log from a peer";
const AWAITING_REPAIR =
  "it lost log entries to corruption and waits for a member that has them. Start every member. If none has them, " +
  "restore a backup";
/** Runs that began without log entries because of corruption, until the node had them again. */
export function* logRepairs({ timeline, uptimes }: RecordedCluster): Iterable<TimedCause> {
  for (const [node, runs] of uptimes) {
    for (const [i, { from, run }] of runs.entries()) {
      const start = repairStart(timeline, run);
      if (start === null) continue;
      const steps = [...stepsWhere(timeline, { ...run, first: start })];
      const repaired = firstStepFrom(steps, (step) => O.isNone(timeline.after(step).election.lost));
      if (repaired !== undefined) {
        yield fact({ type: "Alert", node, what: REPAIRED }, { from, to: timeAt(timeline, repaired) });
      } else {
        yield fact({ type: "Alert", node, what: AWAITING_REPAIR }, { from, to: runs.at(i + 1)?.from ?? Infinity });
      }
    }
  }
}

/** The first of `steps` for which `holds` is true, given that it then stays true. Bisects, because each test replays. */
export function firstStepFrom(steps: readonly number[], holds: (step: number) => boolean): number | undefined {
  const countBefore = countUpTo(steps.length, (i) => holds(steps[i]) ? 1 : 0, 0);
  return steps.at(countBefore);
}

/** The first step of a run at which the node knew of entries that it had lost, or null. */
function repairStart(timeline: Timeline, run: TimelineRun): number | null {
  return O.isSome(run.state.election.lost) ? run.first : findStep(timeline, { ...run, types: ["EntriesLost"] });
}
