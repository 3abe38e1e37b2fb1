/**
 * Collects evidence from recordings and passes it to the diagnosis that running clusters use too.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { diagnose } from "../../runtime/diagnosis/diagnose.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { nextSteps } from "../../runtime/findings/next_steps.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { withMembership } from "./member_facts.ts";
import { linkFacts, unrecordedSilences } from "./network_facts.ts";
import { invalidInputs, processFacts, slowSyncs, transfers } from "./node_facts.ts";
import { backlogs, lags, leaderlessFacts, slowWrites } from "./progress_facts.ts";
import { hasTicks, indexCluster, SHUTDOWN_MS } from "./recorded_cluster.ts";

/** Returns the incidents in a timeline, the most important first. */
export function findingsOf(timeline: Timeline): readonly Finding[] {
  if (timeline.length === 0) return [];
  const cluster = indexCluster(timeline);
  const voters = votersOf(timeline);
  const isTimed = hasTicks(timeline) && cluster.span.to > cluster.span.from;
  // A voter without a recording may have been the leader.
  const isComplete = [...voters, ...cluster.elections.map(({ before }) => before)].every((id) =>
    timeline.nodes.some((node) => node === id)
  );
  const collectors = [
    ...[invalidInputs, transfers, linkFacts, slowSyncs],
    ...isTimed ? [slowWrites, backlogs, lags, unrecordedSilences] : [],
    ...isTimed && isComplete ? [leaderlessFacts] : [],
  ];
  const facts = withMembership([processFacts, ...collectors].flatMap((collect) => [...collect(cluster)]), cluster);
  return diagnose({ ...cluster, elections: isTimed ? cluster.elections : [], facts, voters, end: cluster.span.to });
}

/** The next steps for the findings that are still ongoing when the recordings end. */
export function nextStepsOf(timeline: Timeline, findings: readonly Finding[]): readonly string[] {
  const { columns: { at }, length, runs } = timeline;
  const voters = votersOf(timeline);
  const hasLeader = runs.some(({ last, node }) =>
    last > 0 && voters.includes(node) && at[length - 1] - at[last - 1] < SHUTDOWN_MS &&
    O.isSome(timeline.after(last).lead)
  );
  return nextSteps(findings, { voters, hasLeader });
}

/** The voters at the end, according to the node that has committed the most. */
function votersOf(timeline: Timeline): readonly NodeId[] {
  return [...timeline.state(timeline.length).values()].reduce((a, b) => b.commit > a.commit ? b : a).configuration
    .voters;
}
