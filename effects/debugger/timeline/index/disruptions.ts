// Looks up a timeline's disruptions: the stops, restarts, partitions and lost messages that a test cluster writes to its log.
// A disruption is not a step. Its field `after` is the number of the step that precedes it.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { TimedDisruption } from "../../../recorder/mod.ts";
import { findStep, type TimelineOutline } from "./steps.ts";

/** The disruptions before `step`. For the last step, which also stands for the end of the run, it returns all of them. */
export function disruptionsUpTo(
  { disruptions = [], length }: TimelineOutline,
  step: number,
): readonly TimedDisruption[] {
  return step === length ? disruptions : disruptions.filter(({ after }) => after < step);
}

/** The states of the nodes that have restarted up to `step`, and have taken no step since. */
export function restartedStates(timeline: TimelineOutline, step: number): ReadonlyMap<NodeId, Node> {
  const restarts = disruptionsUpTo(timeline, step).filter((disruption) => disruption.type === "restart");
  const latest = new Map(restarts.map((disruption) => [disruption.node, disruption]));
  const idle = [...latest.values()].filter(({ after, node }) =>
    findStep(timeline, { node, first: after + 1, last: step }) === null
  );
  return new Map(idle.map(({ node, state }) => [node, state]));
}
