/**
 * Collects evidence from recordings and passes it to the diagnosis that running clusters use too.
 *
 * @module
 */
import { diagnose } from "../../runtime/diagnosis/diagnose.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { linkFacts, unrecordedSilences } from "./network_facts.ts";
import { invalidInputs, processFacts, slowSyncs, transfers } from "./node_facts.ts";
import { backlogs, lags, leaderlessFacts, slowWrites } from "./progress_facts.ts";
import { hasTicks, indexCluster } from "./recorded_cluster.ts";

/** Returns the incidents in a timeline, the most important first. */
export function findingsOf(timeline: Timeline): readonly Finding[] {
  if (timeline.length === 0) return [];
  const cluster = indexCluster(timeline);
  const states = [...timeline.state(timeline.length).values()];
  const { members, voters } = states.reduce((a, b) => b.commit > a.commit ? b : a).configuration;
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
  const facts = [...processFacts(cluster, members), ...collectors.flatMap((collect) => [...collect(cluster)])];
  return diagnose({ ...cluster, elections: isTimed ? cluster.elections : [], facts, voters, end: cluster.span.to });
}
