// Joins the logs that `recordLog` wrote in separate processes into runs, each of which is then checked like one log.
//
// `find_runs.ts` decides which logs form a run. This file groups the runs that share a file, because each file belongs
// to one report. It also attaches the excerpts, which are steps that cannot be replayed because their state is unknown.
import { startOffsets } from "../../base/collections/start_offsets.ts";
import type { NodeId } from "../../../core/entry.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { groupBy } from "../../base/group_by.ts";
import type { Node } from "../../../core/node.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import type { Hole } from "./symptoms.ts";
import { type Excerpt, isEmpty, type JoinHooks, type MarkedRun, type ProcessLog } from "../parse/process_log.ts";
import type { NumberedRun } from "../fold/host_contract/lost_steps.ts";
import { findIntactRuns, type Run } from "./find_runs.ts";
import { isWhole, type Merge, mergeCluster, nodesIn } from "./merge_cluster.ts";

/** Files that get one report. They hold several runs if a cluster was created again. */
export interface JoinedFiles {
  /** In ascending order. */
  readonly files: readonly number[];
  /** Null for a file of one process, which is checked as it is. */
  readonly merged: MergedFiles | null;
  /** Whether the logs of other nodes, or earlier logs of these, are missing. */
  readonly isIncomplete: boolean;
  /** Whether its nodes have had no contact with any other, so that joining it to a run would check nothing more. */
  readonly isIsolated: boolean;
  /** The places at which lines turned out to be lost. */
  readonly holes: readonly Hole[];
  /** The number of messages in excerpts that may belong to another run. */
  readonly uncheckedMessages: number;
}

export interface MergedFiles {
  /** Their lines are numbered consecutively. */
  readonly runs: readonly {
    readonly events: Events;
    /** The nodes that sent messages and have no log. */
    readonly missing: readonly NodeId[];
    /** The deliveries in the run's excerpts. */
    readonly unfolded?: Events;
    readonly numbered?: NumberedRun | undefined;
    readonly marked?: MarkedRun | undefined;
    /** Whether it is a test that one recorder has logged whole, so that its order is the real one. */
    readonly isOneLog?: boolean;
  }[];
  readonly placeOf: (line: number) => { readonly file: number; readonly line: number };
}

/** Runs that share files, and so get one report. */
type RunGroup = readonly Run[];

export function joinLogs(
  logs: readonly ProcessLog[],
  givenExcerpts: readonly Excerpt[],
  hooks: JoinHooks,
): readonly JoinedFiles[] {
  const { excerpts: afterHoles, holes, runs } = findIntactRuns(logs, hooks);
  const excerpts = [...givenExcerpts, ...afterHoles];
  const excerptsByFile = groupBy(excerpts, ({ file }) => file);
  const holesByFile = groupBy(holes, ({ file }) => file);
  const runsByTest = groupBy(runs, ({ cluster }) => cluster[0].log.run);
  const groups = groupBySharedFiles(runs);
  const isolated = isolatedAmong(groups, excerpts);

  return groups.map((group) => {
    const belongs = excerptFilterFor(group);
    // A file without any header has only its nodes to show its run, so it is adopted only if there is no other run.
    const adopted = runs.length === 1 ? [...excerptsByFile].filter(([, ofFile]) => ofFile.every(belongs)) : [];
    const files = [...new Set([...filesOf(group), ...adopted.map(([file]) => file)])].sort((a, b) => a - b);

    const inFiles = files.flatMap((file) => excerptsByFile.get(file) ?? []);
    const [firstLog, ...otherLogs] = logsOf(group);
    const isPlainLog = otherLogs.length === 0 && inFiles.length === 0 && isWhole(firstLog);
    return {
      files,
      merged: isPlainLog ? null : numberLines(mergesOf(group, hooks), inFiles.filter(belongs)),
      isIncomplete: lacksLogs(group, runsByTest),
      isIsolated: isolated.has(group),
      holes: files.flatMap((file) => holesByFile.get(file) ?? []),
      uncheckedMessages: countMessages(inFiles.filter((excerpt) => !belongs(excerpt))),
    };
  });
}

function logsOf(group: RunGroup): readonly ProcessLog[] {
  return group.flatMap(({ cluster }) => cluster.map(({ log }) => log));
}

function startStatesOf(group: RunGroup): readonly Node[] {
  return logsOf(group).flatMap(({ starts }) => [...starts.values()]);
}

function mergesOf(group: RunGroup, hooks: JoinHooks): readonly Merge[] {
  return group.map(({ cluster, merge }) => merge ?? mergeCluster(cluster, hooks));
}

/** Returns a test of whether an excerpt certainly belongs to the group's only run. */
function excerptFilterFor(group: RunGroup): (excerpt: Excerpt) => boolean {
  const markedRun = logsOf(group)[0].run;
  const newNodes = new Set(startStatesOf(group).filter(isEmpty).map(({ id }) => id));
  return ({ events, isContinuation, run = markedRun }) => {
    if (group.length > 1 || run !== markedRun) return false;
    // What a node received before it began anew may be from another cluster.
    return isContinuation || !events.some(({ node }) => newNodes.has(node));
  };
}

/** Whether some voter has no log, or the logs from the beginning of the run are missing. */
function lacksLogs(group: RunGroup, runsByTest: ReadonlyMap<MarkedRun | undefined, readonly Run[]>): boolean {
  const starts = startStatesOf(group);
  const nodes = new Set(starts.map(({ id }) => id));
  if (starts.some(({ configuration }) => configuration.voters.some((id) => !nodes.has(id)))) return true;

  // A test may start from stored states.
  const isWholeTest = ({ cluster }: Run): boolean => {
    const { run } = cluster[0].log;
    return run !== undefined && run.tests.length > 0 && runsByTest.get(run)?.length === 1;
  };
  return !starts.some(isEmpty) && !group.every(isWholeTest);
}

/** The groups whose nodes only wait, and appear in no other log, such as a node that was started but never added. */
function isolatedAmong(groups: readonly RunGroup[], excerpts: readonly Excerpt[]): ReadonlySet<RunGroup> {
  const waiting = groups.filter((group) => logsOf(group).every(({ events }) => !events.some(mayConcernOthers)));
  if (waiting.length === 0) return new Set();
  const mentions = groupBy([excerpts, ...groups.map(logsOf)].flatMap(nodesIn), (id) => id);
  return new Set(waiting.filter((group) => nodesIn(logsOf(group)).every((id) => mentions.get(id)?.length === 1)));
}

/** A node gets entries only from a peer, from its disk, or by electing itself as the only voter. */
function mayConcernOthers({ happened }: LogEvent): boolean {
  if (happened.kind === "message") return isFromPeer(happened.message) || happened.message.type === "ApplyConfChange";
  if (happened.kind !== "state") return true;
  const { configuration: { voters }, id } = happened.state;
  const isSoleVoter = voters.length === 1 && voters[0] === id;
  return !isEmpty(happened.state) || isSoleVoter;
}

function countMessages(excerpts: readonly Excerpt[]): number {
  const counts = excerpts.map(({ events }) => events.filter(({ happened }) => happened.kind === "message").length);
  return counts.reduce((sum, count) => sum + count, 0);
}

function filesOf(runs: readonly Run[]): number[] {
  return [...new Set(logsOf(runs).map(({ file }) => file))].sort((a, b) => a - b);
}

/** Groups the runs so that each file is in one group. */
function groupBySharedFiles(runs: readonly Run[]): readonly (readonly Run[])[] {
  const groups = new DisjointSets(runs.map((run) => [run]));
  const firstRuns = new Map<number, Run>();
  for (const run of runs) for (const file of filesOf([run])) groups.unite(entryOf(firstRuns, file, () => run), run);
  return [...groupBy(runs, (run) => groups.of(run)).values()];
}

/** Numbers the events of the merged runs consecutively. `excerpts` must be empty unless there is only one run. */
function numberLines(merges: readonly Merge[], excerpts: readonly Excerpt[]): MergedFiles {
  const replayedCounts = merges.map(({ order }) => order.length);
  for (const excerpt of excerpts) {
    excerpt.events.forEach((event, i) => {
      if (peerMessageOf(event) !== null) merges[0].order.push(excerpt, i);
    });
  }
  // A run that lacks a node may belong to one of the others.
  const hasLostLines = merges.some(({ numbered }) => numbered?.hasLostLines);
  const offsets = startOffsets(merges.map(({ order }) => order.length));
  return {
    runs: merges.map(({ agreement, isOneLog, marked, numbered, order }, i) => ({
      marked,
      isOneLog,
      numbered: numbered && { ...numbered, hasLostLines },
      events: order.events(offsets[i]).slice(0, replayedCounts[i]),
      missing: [...agreement.missing].sort((a, b) => a - b),
      unfolded: order.events(offsets[i]).slice(replayedCounts[i]),
    })),
    placeOf: (line) => {
      const at = lastUpTo(merges.length, (i) => offsets[i], line - 1);
      return merges[at].order.placeOf(line - 1 - offsets[at]);
    },
  };
}
