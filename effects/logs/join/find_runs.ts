// Groups the logs of processes into runs, for `join_logs.ts`, and merges the logs of each run in causal order.
//
// `findClusters` proposes which logs may belong together, and a trial merge confirms it if their messages agree. A
// merge can also reveal a hole, a place where a log has lost lines. That log is then truncated, and the search starts
// again.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";
import { type Agreement, mergeByCause } from "./causal_merge.ts";
import { findClusters, isOneRun } from "../runs/find_clusters.ts";
import { type Cluster, livesInOrder } from "../runs/lives.ts";
import type { Hole, Holes } from "./holes.ts";
import { MergedOrder } from "./merged_order.ts";
import { type Life, Outline, outlinesOf } from "../runs/outline.ts";
import {
  type Excerpt,
  isEmpty,
  type JoinHooks,
  type MarkedRun,
  type ProcessLog,
  truncatedAt,
} from "../parse/process_log.ts";
import { orderOfProcesses } from "../runs/process_order.ts";
import type { NumberedRun } from "../fold/host_contract/lost_steps.ts";
import { isNumbered } from "../runs/numbered_runs.ts";

/** The logs of one run. */
export interface Run {
  readonly cluster: Cluster;
  /** Null if finding the run needed no merge. */
  readonly merge: Merge | null;
}

/** The result of merging the logs of one run. */
export interface Merge {
  readonly order: MergedOrder;
  readonly agreement: Agreement;
  readonly numbered: NumberedRun | undefined;
  readonly marked: MarkedRun | undefined;
  readonly isOneLog: boolean;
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

  const runs: Run[] = [];
  /** The merges whose holes are believed. */
  const trusted: Merge[] = [];
  for (const { mayBeSeveralRuns, parts } of proposals) {
    const trial = parts.length > 1 ? mergeCluster(parts.flat(), hooks) : null;
    if (trial !== null && isOneRun(trial.agreement, mayBeSeveralRuns)) {
      trusted.push(trial);
      runs.push({ cluster: parts.flat(), merge: trial });
      continue;
    }
    // Lost lines also keep the logs of one run from confirming each other.
    if (trial !== null && !mayBeSeveralRuns && trial.agreement.otherData === 0) trusted.push(trial);
    for (const cluster of parts) {
      const mayHaveHoles = cluster.some(({ log }) => log.seams.length > 0);
      const merge = mayHaveHoles ? mergeCluster(cluster, hooks) : null;
      if (merge !== null) trusted.push(merge);
      runs.push({ cluster, merge });
    }
  }
  return { runs, newHoles: new Map(trusted.flatMap(({ agreement }) => [...agreement.holes])) };
}

export function mergeCluster(cluster: Cluster, hooks: JoinHooks): Merge {
  const logs = cluster.map(({ log }) => log);
  const successions = livesInOrder(cluster);
  const order = new MergedOrder();
  // As in a single log, a node without steps is in the state that a header gives it.
  const started = new Set(successions.keys());
  for (const { file, implied } of logs) {
    const source = { file, events: LazyList.of(implied) };
    implied.forEach(({ node }, i) => {
      if (!started.has(node)) order.push(source, i);
      started.add(node);
    });
  }

  const agreement = mergeByCause(logs, successions, order, hooks);
  const hasNumbers = logs.some(({ isResumed, recorder }) => isResumed || recorder !== undefined);
  const numbered = hasNumbers ? numberedRunOf(logs, successions, agreement) : undefined;
  const marked = logs[0].run;
  const isOneLog = marked !== undefined && logs.length === 1 && isWhole(logs[0]);
  return { order, agreement, numbered, marked, isOneLog };
}

/** Whether a single log can be checked without a merge, which is the step that finds out what numbered lines lack. */
export function isWhole({ events, isResumed, recorder, starts }: ProcessLog): boolean {
  if (isResumed) return false;
  if (recorder === undefined) return true;
  if (recorder.isInLossyLog) return false;
  const voters = [...starts.values()].flatMap(({ configuration }) => configuration.voters);
  return voters.every((id) => starts.has(id)) || nodesIn([{ events }]).every((id) => id === 0 || starts.has(id));
}

/** The nodes that take a step in these logs, or send a message to them. It has 0 if some event belongs to no node. */
export function nodesIn(logs: readonly { readonly events: Events }[]): readonly NodeId[] {
  const nodes = new Set<NodeId>();
  for (const { events } of logs) {
    for (const event of events) nodes.add(event.node).add(peerMessageOf(event)?.from ?? event.node);
  }
  return [...nodes];
}

/** What the line numbers of a run's logs show about its completeness. */
function numberedRunOf(
  logs: readonly ProcessLog[],
  successions: ReadonlyMap<NodeId, readonly Life[]>,
  { missing }: Agreement,
): NumberedRun {
  const nodesWith = (test: (lives: readonly Life[]) => boolean | undefined): ReadonlySet<NodeId> =>
    new Set([...successions].flatMap(([id, lives]) => test(lives) ? id : []));
  const starts = logs.flatMap(({ starts }) => [...starts.values()]);
  const isPartOfRun = !starts.some(isEmpty) && starts[0].configuration.voters.some((id) => !successions.has(id));
  return {
    starts: new Set(starts),
    unordered: nodesWith((lives) => isNumbered(lives) && !orderOfProcesses(lives).isCertain),
    truncated: nodesWith((lives) => lives[lives.length - 1].outline.log.recorder?.hasLostEnd),
    hasLostLines: missing.size > 0 || isPartOfRun ||
      logs.some(({ isResumed, recorder }) => isResumed || recorder?.isInLossyLog),
  };
}
