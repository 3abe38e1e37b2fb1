// Finds the incidents in a timeline, such as crashes, partitions and slow disks.
//
// The collectors in this directory extract "facts": raw observations with a time span. `diagnose`, which running clusters
// use too, then merges related facts into findings, each with one cause and its effects.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { diagnose } from "../../runtime/diagnosis/diagnose.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { coveredMs, enclosingSpan, groupNearby, lengthOf, subtract } from "../../runtime/diagnosis/span.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { nextSteps } from "../../runtime/findings/next_steps.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { unrecordedPeriodsOf } from "../timeline/index/unrecorded.ts";
import { SHUTDOWN_MS } from "../timeline/index/runs.ts";
import { hasTicks, lastStepUpTo, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import { STEP_FLAGS, type Timeline } from "../timeline/timeline.ts";
import { findingOfDuplicateId, withDeploymentFindings } from "./deployment_findings.ts";
import { withMembership } from "./member_facts.ts";
import { linkFacts } from "./network_facts.ts";
import { unrecordedSilences } from "./unrecorded_facts.ts";
import { processFacts } from "./node_facts.ts";
import { logRepairs } from "./data_loss_facts.ts";
import { fullDisks, invalidInputs, transfers } from "./reported_facts.ts";
import { hungSyncs, slowSyncs } from "./disk_facts.ts";
import { slowApplies } from "./apply_facts.ts";
import { withBusyProcesses } from "./busy_processes.ts";
import { lags, leaderlessFacts } from "./progress_facts.ts";
import { backlogs } from "./backlog_facts.ts";
import { slowWrites } from "./slow_writes.ts";
import { indexCluster, type RecordedCluster } from "./recorded_cluster.ts";
import { entryOf } from "../../base/collections/entry_of.ts";

/** Returns the incidents in a timeline, the most important first. */
export function findingsOf(timeline: Timeline): readonly Finding[] {
  if (timeline.length === 0) return [];
  if (timeline.duplicateId !== undefined) return [findingOfDuplicateId(timeline.duplicateId)];
  const cluster = indexCluster(timeline);
  const voters = votersOf(timeline);
  const isTimed = hasTicks(timeline) && cluster.span.to > cluster.span.from;
  // A voter without a recording may have been the leader.
  const isComplete = [...voters, ...cluster.elections.map(({ before }) => before)].every((id) =>
    timeline.nodes.some((node) => node === id)
  );
  const collectors = [processFacts, invalidInputs, fullDisks, logRepairs, transfers, linkFacts, slowSyncs];
  if (isTimed) collectors.push(hungSyncs, slowApplies, slowWrites, backlogs, lags, unrecordedSilences);
  if (isTimed && isComplete) collectors.push(leaderlessFacts);

  const collected = collectors.flatMap((collect) => [...collect(cluster)]);
  const facts = withMembership(withBusyProcesses(withoutUnknownPeriods(collected, cluster), cluster), cluster);
  const votersAt = votersByTime(timeline);
  const findings = diagnose({
    ...cluster,
    elections: isTimed ? cluster.elections : [],
    facts,
    voters,
    votersAt,
    end: cluster.span.to,
  });
  return isTimed ? withDeploymentFindings(findings, cluster) : findings;
}

/** Drops claims of a missing leader or of slow writes for periods in which an unrecorded node may have been leading. */
function withoutUnknownPeriods(
  facts: readonly TimedCause[],
  { leaderAt, span, timeline, timeoutMs, uptimes }: RecordedCluster,
): readonly TimedCause[] {
  const periods = unrecordedPeriodsOf(timeline).filter(({ mayHaveLed }) => mayHaveLed);
  const unknown = groupNearby(periods, 0).map(enclosingSpan);
  return facts.flatMap((observed) => {
    const { cause, from, to } = observed;
    if (cause.type !== "NoLeader" && cause.type !== "WritesWaited") return [observed];
    if (coveredMs({ from, to: Math.min(to, span.to) }, unknown) === 0) return [observed];
    if (cause.type === "NoLeader") {
      return subtract([observed], unknown).filter((part) => lengthOf(part) >= timeoutMs).map((part) =>
        fact(cause, part)
      );
    }
    // Slow writes still count if one recorded leader was running for their whole duration.
    const isRecorded = uptimes.get(cause.node)?.some((run) => run.from <= from && Math.min(to, span.to) <= run.to);
    return isRecorded && leaderAt(from) === cause.node && leaderAt(to) === cause.node ? [observed] : [];
  });
}

/** The next steps for the findings that are still ongoing when the recordings end. */
export function nextStepsOf(timeline: Timeline, findings: readonly Finding[]): readonly string[] {
  const voters = votersOf(timeline);
  const endsAt = timeAt(timeline, timeline.length);
  const hasLeader = timeline.runs.some(({ last, node }) => {
    const isRunningAtEnd = last > 0 && endsAt - timeAt(timeline, last) < SHUTDOWN_MS;
    return isRunningAtEnd && voters.includes(node) && O.isSome(timeline.after(last).lead);
  });
  return nextSteps(findings, { voters, hasLeader });
}

/** Looks up the voters at a time. That replays steps, so it is done once for each period without a change. */
function votersByTime(timeline: Timeline): (at: number) => readonly NodeId[] {
  const runStarts = timeline.runs.map(({ first }) => first);
  const changes = [...runStarts, ...stepsWhere(timeline, { flags: STEP_FLAGS.configuration })].sort((a, b) => a - b);
  const votersByStep = new Map<number, readonly NodeId[]>();
  return (at) => {
    const nextChange = changes.at(countUpTo(changes.length, (i) => changes[i], lastStepUpTo(timeline, at)));
    const endOfPeriod = nextChange === undefined ? timeline.length : nextChange - 1;
    return entryOf(votersByStep, endOfPeriod, () => votersOf(timeline, endOfPeriod));
  };
}

/** The voters after a step, according to the node that has committed the most. */
function votersOf(timeline: Timeline, step: number = timeline.length): readonly NodeId[] {
  const mostAdvanced = [...timeline.state(step).values()].reduce((a, b) => b.commit > a.commit ? b : a);
  return mostAdvanced.configuration.voters;
}
