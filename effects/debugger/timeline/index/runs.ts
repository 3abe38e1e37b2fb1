// Looks up the runs of each node: when they began, how they ended, and when they stalled. A run is the life of one process,
// or a part of it if the recording has gaps (see `TimelineRun`).
import type { NodeId } from "../../../../core/entry.ts";
import { lengthOf, type Span } from "../../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../../runtime/findings/thresholds.ts";
import { groupBy } from "../../../base/group_by.ts";
import { STEP_FLAGS, type Timeline, type TimelineRun } from "../timeline.ts";
import {
  findStep,
  hasTicks,
  nodeAt,
  oncePerTimeline,
  roleAfter,
  type StepRange,
  stepsWhere,
  timeAt,
  type TimelineOutline,
} from "./steps.ts";

/** Nodes whose recordings end within this time of each other were shut down together. */
export const SHUTDOWN_MS = 3_000;
/** Ticks that are closer together than this are a burst that catches up on missed ticks. */
const MIN_TICK_MS = 5;

/** The runs of a node that have steps, in order. */
export function runsOfNode({ runs }: Pick<Timeline, "runs">, node: NodeId): readonly TimelineRun[] {
  return runs.filter((run) => run.node === node && run.first > 0);
}

/** The last run of a node that began at or before `step`. It may have ended since. */
export function latestRun(timeline: Pick<Timeline, "runs">, node: NodeId, step: number): TimelineRun | undefined {
  return runsOfNode(timeline, node).findLast(({ first }) => first <= step);
}

export function runAt(timeline: TimelineOutline, step: number): TimelineRun {
  const run = runsOfNode(timeline, nodeAt(timeline, step)).findLast(({ first, last }) => first <= step && step <= last);
  if (run === undefined) throw new RangeError(`Step ${step} belongs to no run.`);
  return run;
}

/** The node's next run, if any. It proves that the given run ended. */
export function laterRun(
  { runs }: Pick<Timeline, "runs">,
  { last, node }: Pick<TimelineRun, "last" | "node">,
): TimelineRun | undefined {
  return runs.find((other) => other.node === node && other.first > last);
}

/** The first step of the same process, from `first` on, that `isWanted` accepts. A gap does not end the search. */
export function findLaterStep(timeline: Timeline, first: number, isWanted: (step: number) => boolean): number | null {
  return findStep(
    timeline,
    { node: nodeAt(timeline, first), first, last: lastRunPart(timeline, first).last },
    isWanted,
  );
}

/** The last recorded part of the run that a step belongs to. Gaps split a run into several. */
export function lastRunPart(timeline: TimelineOutline, step: number): TimelineRun {
  const current = runAt(timeline, step);
  return runsOfNode(timeline, current.node).findLast(({ run }) => run === current.run) ?? current;
}

/** The timeline number of a node's own step, in its latest run that has such a step. */
export function findNodeStep(timeline: Timeline, node: NodeId, step: number): number | null {
  return runsOfNode(timeline, node).map(({ run }) => timeline.find(node, run, step)).findLast((number) =>
    number !== null
  ) ?? null;
}

/** The last step that shows the node of its last recorded `run` alive. Its peers may hear it after its recording ends. */
export function lastSignOfLife({ evidence }: TimelineOutline, { end, isOutlived, last, node }: TimelineRun): number {
  return end === "closed" && !isOutlived ? last : Math.max(last, (evidence?.from.lastIndexOf(node) ?? -1) + 1);
}

/**
 * Whether a run is known to be over when the recordings end. A node may outlive its recording, and nodes that are shut
 * down together do not stop at the same instant.
 */
export function hasStopped(timeline: TimelineOutline, run: TimelineRun): boolean {
  if (laterRun(timeline, run) !== undefined || run.why !== undefined) return true;
  if (timeline.disruptions !== undefined) return isStopLogged(timeline, run);
  if (!hasTicks(timeline)) return false;
  if (run.end === "closed" && timeline.runs.some(({ end, last }) => end !== "closed" && last > run.last)) return true;
  const alive = lastSignOfLife(timeline, run);
  if (timeAt(timeline, timeline.length) - timeAt(timeline, alive) >= SHUTDOWN_MS) return true;
  // A follower that campaigns has missed its leader for a whole timeout.
  const isCampaign = (step: number): boolean =>
    roleAfter(timeline, step) !== "follower" && timeAt(timeline, step) > timeAt(timeline, alive);
  return roleAfter(timeline, run.last) === "leader" &&
    findStep(timeline, { first: alive + 1, flags: STEP_FLAGS.role }, isCampaign) !== null;
}

/** Whether the log states that the node stopped after the last step of `run`. */
export function isStopLogged(
  { disruptions = [] }: Pick<Timeline, "disruptions">,
  { last, node }: Pick<TimelineRun, "last" | "node">,
): boolean {
  return disruptions.some((disruption) =>
    disruption.type === "stop" && disruption.node === node && disruption.after >= last
  );
}

/** Whether the node is known to be absent after the last step of `run`, even if the whole cluster shuts down then. */
export function isOver(timeline: TimelineOutline, run: TimelineRun): boolean {
  return run.end === "closed" || hasStopped(timeline, run);
}

/** One run of a node's process. */
export interface Uptime extends Span {
  readonly run: TimelineRun;
  readonly tickMs: number;
  /** The times when the process took no step although a tick was due, and its steps before and after each. */
  readonly stalls: readonly (Span & StepRange)[];
}

/** The uptimes of each node that took a step, in order. */
export const uptimesOf: (timeline: TimelineOutline) => ReadonlyMap<NodeId, readonly Uptime[]> = oncePerTimeline(
  (timeline) => {
    const uptimes = timeline.runs.filter(({ first }) => first > 0).map((run) => uptimeOf(timeline, run));
    return groupBy(uptimes, ({ run }) => run.node);
  },
);

/** Measures each run against its own tick interval, because nodes may have different settings. */
function uptimeOf(timeline: TimelineOutline, run: TimelineRun): Uptime {
  const span = { from: timeAt(timeline, run.first), to: timeAt(timeline, run.last) };
  const gaps: (Span & StepRange)[] = [];
  let first = run.first;
  for (const last of stepsWhere(timeline, run)) {
    const from = timeAt(timeline, first);
    const to = timeAt(timeline, last);
    if (to - from >= THRESHOLDS.lateTickMs) gaps.push({ from, to, first, last });
    first = last;
  }
  const ticks = Array.from(stepsWhere(timeline, { ...run, types: ["Tick"] }), (step) => timeAt(timeline, step));
  const intervals = ticks.map((time, i) => time - ticks[i - 1]).filter((ms) => ms >= MIN_TICK_MS).sort((a, b) => a - b);
  // Long pauses inflate the mean, and constant short ones the median. NaN without ticks.
  const tickMs = Math.min(intervals[intervals.length >> 1], lengthOf(span) / (ticks.length - 1));
  return { ...span, run, tickMs, stalls: gaps.filter((gap) => lengthOf(gap) >= tickMs + THRESHOLDS.lateTickMs) };
}

/**
 * The members of any initial or final configuration that have no recording, in ascending order. A view must not claim
 * that such a node did nothing.
 */
export function unrecordedMembers(timeline: Timeline): readonly NodeId[] {
  const states = [...timeline.runs.map(({ state }) => state), ...timeline.state(timeline.length).values()];
  const members = new Set(states.flatMap(({ configuration }) => configuration.members));
  return [...members].filter((id) => !timeline.nodes.includes(id)).sort((a, b) => a - b);
}
