// The state of the nodes' processes in a timeline whose log states its disruptions.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { TimedDisruption } from "../../../recorder/mod.ts";
import { findStep, type TimelineOutline } from "./steps.ts";

/** The disruptions before a step. The last step also stands for the end of the run, so it has all of them. */
export function disruptionsUpTo(
  { disruptions = [], length }: TimelineOutline,
  step: number,
): readonly TimedDisruption[] {
  return step === length ? disruptions : disruptions.filter(({ after }) => after < step);
}

/** The states of the nodes that have restarted up to `step`, and have taken no step since. */
export function restartedStates(timeline: TimelineOutline, step: number): ReadonlyMap<NodeId, Node> {
  const restarts = disruptionsUpTo(timeline, step).filter((one) => one.type === "restart");
  const latest = new Map(restarts.map((one) => [one.node, one]));
  const idle = [...latest.values()].filter(({ after, node }) =>
    findStep(timeline, { node, first: after + 1, last: step }) === null
  );
  return new Map(idle.map(({ node, state }) => [node, state]));
}
