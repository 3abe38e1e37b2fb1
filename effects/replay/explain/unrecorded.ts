// Finds the cluster members that have no recording. Explanations must not claim that such a node did nothing.
import type { NodeId } from "../../../core/entry.ts";
import type { Timeline } from "../timeline/timeline.ts";

/** The members of any initial or final configuration that have no recording, in ascending order. */
export function unrecordedMembers(timeline: Timeline): readonly NodeId[] {
  const states = [...timeline.runs.map(({ state }) => state), ...timeline.state(timeline.length).values()];
  const members = new Set(states.flatMap(({ configuration }) => configuration.members));
  return [...members].filter((id) => !timeline.nodes.includes(id)).sort((a, b) => a - b);
}
