// Groups the logs of processes into runs, for `join_logs.ts`, and merges the logs of each run in causal order.
//
// `findClusters` proposes which logs may belong together, and a trial merge confirms it if their messages agree. A
// merge can also reveal a hole, a place where a log has lost lines. That log is then truncated, and the search starts
// again.
import { groupBy } from "../../base/group_by.ts";
import { findClusters, isOneRun } from "../runs/find_clusters.ts";
import type { Cluster } from "../runs/lives.ts";
import type { Holes } from "./holes.ts";
import type { Hole } from "./symptoms.ts";
import { Outline, outlinesOf } from "../runs/outline.ts";
import { type Excerpt, type JoinHooks, type ProcessLog, truncatedAt } from "../parse/process_log.ts";
import { type Merge, mergeCluster } from "./merge_cluster.ts";

/** The logs of one run. */
export interface Run {
  readonly cluster: Cluster;
  /** Null if finding the run needed no merge. */
  readonly merge: Merge | null;
}

/** Finds the runs, and truncates each log that turns out to have lost lines. What follows a hole becomes an excerpt. */
export function findIntactRuns(
  given: readonly ProcessLog[],
  hooks: JoinHooks,
): { readonly runs: readonly Run[]; readonly excerpts: readonly Excerpt[]; readonly holes: readonly Hole[] } {
  const excerpts: Excerpt[] = [];
  const holes: Hole[] = [];
  let logs = given;
  while (true) {
    const { newHoles, runs } = findRuns(logs, hooks);
    if (newHoles.size === 0) return { runs, excerpts, holes };
    logs = logs.flatMap((log) => {
      const hole = newHoles.get(log);
      if (hole === undefined) return [log];
      const parts = truncatedAt(log, hole.end.position);
      excerpts.push(...parts.excerpts);
      holes.push(hole);
      return parts.logs;
    });
  }
}

function findRuns(
  logs: readonly ProcessLog[],
  hooks: JoinHooks,
): { readonly runs: readonly Run[]; readonly newHoles: Holes } {
  const proposals = [...groupBy(logs, ({ run }) => run).values()].flatMap((ofTest) =>
    ofTest.length === 1
      ? [{ parts: [[new Outline(ofTest[0])]], mayBeSeveralRuns: false }]
      : findClusters(outlinesOf(ofTest, hooks))
  );

  const outcomes = proposals.map(({ mayBeSeveralRuns, parts }) => tryProposal(parts, mayBeSeveralRuns, hooks));
  const holes = outcomes.flatMap(({ trusted }) => trusted).flatMap(({ agreement }) => [...agreement.holes]);
  return { runs: outcomes.flatMap(({ runs }) => runs), newHoles: new Map(holes) };
}

/** The runs that a proposal turns out to be, and the merges whose holes are believed. */
interface Outcome {
  readonly runs: readonly Run[];
  readonly trusted: readonly Merge[];
}

/** The `parts` are one run if a trial merge confirms it. Otherwise each part is a run of its own. */
function tryProposal(parts: readonly Cluster[], mayBeSeveralRuns: boolean, hooks: JoinHooks): Outcome {
  const trial = parts.length > 1 ? mergeCluster(parts.flat(), hooks) : null;
  if (trial !== null && isOneRun(trial.agreement, mayBeSeveralRuns)) {
    return { runs: [{ cluster: parts.flat(), merge: trial }], trusted: [trial] };
  }
  const runs = parts.map((cluster) => separateRun(cluster, hooks));
  const merges = runs.flatMap(({ merge }) => merge ?? []);
  // Lost lines also keep the logs of one run from confirming each other, so the failed trial may have found real holes.
  const mayBeOneRun = trial !== null && !mayBeSeveralRuns && trial.agreement.otherData === 0;
  return { runs, trusted: mayBeOneRun ? [trial, ...merges] : merges };
}

/** Merges the logs only to look for holes, which can occur at a seam, where two rotated files meet. */
function separateRun(cluster: Cluster, hooks: JoinHooks): Run {
  const hasSeams = cluster.some(({ log }) => log.seams.length > 0);
  return { cluster, merge: hasSeams ? mergeCluster(cluster, hooks) : null };
}
