// Finds the periods in which a node may have been running without a recording, for example because old segments were
// deleted. An explanation must not claim that the node was down or idle in such a period.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { THRESHOLDS } from "../../../runtime/findings/thresholds.ts";
import type { Timeline, TimelineRun } from "../timeline.ts";
import { lastSignOfLife, runsOfNode } from "./runs.ts";
import { oncePerTimeline, timeAt } from "./steps.ts";
import type { Span } from "../../../runtime/diagnosis/span.ts";

export interface UnrecordedPeriod extends Span {
  readonly node: NodeId;
  /** The node's last step before the period, or 0. */
  readonly after: number;
  /** Its first step after the period, or Infinity. */
  readonly before: number;
  /** False if the node's states on both sides show that it did not lead in between. */
  readonly mayHaveLed: boolean;
}

/** The periods before, between and after the recorded runs of each node. */
export const unrecordedPeriodsOf: (timeline: Timeline) => readonly UnrecordedPeriod[] = oncePerTimeline((timeline) => {
  const proven = timeline.nodes.flatMap((node) => provenPeriods(timeline, node));
  return [...proven, ...timeline.nodes.flatMap((node) => unobservedPeriods(timeline, node, proven))];
});

/** The periods for which the recordings themselves show that steps are missing. */
function provenPeriods(timeline: Timeline, node: NodeId): readonly UnrecordedPeriod[] {
  const runs = runsOfNode(timeline, node);
  const periods = runs.flatMap((run, i) =>
    run.followsMissing || run.before > 0 ? periodBefore(timeline, runs[i - 1], run) : []
  );
  const last = runs.at(-1);
  if (last === undefined || !outlivesRecording(timeline, last)) return periods;
  const from = timeAt(timeline, last.last);
  return [...periods, { node, after: last.last, before: Infinity, from, to: Infinity, mayHaveLed: true }];
}

/**
 * The periods after a node's last recorded step in which it may have followed an unrecorded leader. Only the leader hears
 * from a follower, so no recording would show that the node was still running.
 */
function unobservedPeriods(
  timeline: Timeline,
  node: NodeId,
  proven: readonly UnrecordedPeriod[],
): readonly UnrecordedPeriod[] {
  const last = runsOfNode(timeline, node).at(-1);
  if (last === undefined || outlivesRecording(timeline, last)) return [];
  const end = timeAt(timeline, last.last);
  return proven.filter(({ before, mayHaveLed }) => mayHaveLed && before > last.last).map((period) => (
    { ...period, node, after: Math.max(period.after, last.last), from: Math.max(period.from, end), mayHaveLed: false }
  ));
}

/** The period between the `previous` run, if any, and the next recorded one. */
function periodBefore(
  timeline: Timeline,
  previous: TimelineRun | undefined,
  { first, node, state }: TimelineRun,
): UnrecordedPeriod {
  const earlier = previous && timeline.after(previous.last);
  const firstTerm = earlier?.term ?? timeline.runs.reduce((min, run) => Math.min(min, run.state.term), Infinity);
  const hasFollowed = state.role !== "leader" && (earlier ?? state).role === "follower" &&
    O.isSome((earlier ?? state).lead);
  return {
    node,
    after: previous?.last ?? 0,
    before: first,
    from: previous === undefined ? -Infinity : timeAt(timeline, previous.last),
    to: timeAt(timeline, first),
    mayHaveLed: !(hasFollowed && state.term === firstTerm),
  };
}

/** Whether the peers heard the node for longer than a message can take after its last recorded step. */
export function outlivesRecording(timeline: Timeline, run: TimelineRun): boolean {
  return timeAt(timeline, lastSignOfLife(timeline, run)) - timeAt(timeline, run.last) > THRESHOLDS.totalDelayMs;
}

/** The unrecorded periods that overlap the steps from `first` to `last`. */
export function unrecordedDuring(timeline: Timeline, first: number, last: number): readonly UnrecordedPeriod[] {
  return unrecordedPeriodsOf(timeline).filter(({ after, before }) => after < last && first < before);
}
