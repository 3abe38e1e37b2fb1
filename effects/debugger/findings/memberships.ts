// Reconstructs from recordings when each node was a member of the cluster.
import type { NodeId } from "../../../core/entry.ts";
import type { Span } from "../../runtime/diagnosis/span.ts";
import { STEP_FLAGS, type Timeline } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { timeAt } from "../timeline/index/steps.ts";
import { pushTo } from "../../base/collections/push_to.ts";

/** The periods in which each node was a member, in order. An open period ends at infinity. */
export type Memberships = ReadonlyMap<NodeId, readonly Span[]>;

/** When each node was a member, according to whichever node had applied the most at the time. */
export function membershipsIn({ timeline }: RecordedCluster): Memberships {
  const memberships = new Map<NodeId, { from: number; to: number }[]>();
  for (const { at, members } of configurationsIn(timeline)) {
    for (const [id, spans] of memberships) {
      const latest = spans[spans.length - 1];
      if (!members.includes(id) && latest.to === Infinity) latest.to = at;
    }
    for (const id of members) {
      const isMemberAlready = memberships.get(id)?.at(-1)?.to === Infinity;
      if (!isMemberAlready) pushTo(memberships, id, { from: at, to: Infinity });
    }
  }
  return memberships;
}

/** The cluster's successive lists of members, each with the time from which it held. */
function* configurationsIn(timeline: Timeline): Iterable<{ readonly at: number; readonly members: readonly NodeId[] }> {
  const runStarts = new Set(timeline.runs.map(({ first }) => first));
  let highestApplied: number | null = null;
  for (let step = 1; step <= timeline.length; step++) {
    const isRunStart = runStarts.has(step);
    const changesConfiguration = (timeline.columns.flags[step - 1] & STEP_FLAGS.configuration) !== 0;
    if (!isRunStart && !changesConfiguration) continue;
    const { applied, configuration: { members } } = timeline.after(step);
    // A step that applies a change does not count its entry as applied yet, so it outranks a restart at the same index.
    const isOutdated = highestApplied !== null && (isRunStart ? applied <= highestApplied : applied < highestApplied);
    if (isOutdated || members.length === 0) continue;
    // The members of the first known configuration have been members all along.
    yield { at: highestApplied === null ? -Infinity : timeAt(timeline, step), members };
    highestApplied = applied;
  }
}
