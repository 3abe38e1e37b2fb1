// Joins the logs that `recordLog` wrote in separate processes into runs, each of which is then checked like one log.
import { startOffsets } from "../../base/collections/start_offsets.ts";
import type { NodeId } from "../../../core/entry.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { groupBy } from "../../base/group_by.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { type Agreement, mergeByCause } from "./causal_merge.ts";
import { type Cluster, findClusters, isOneRun, livesInOrder } from "../runs/find_clusters.ts";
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

interface Run {
  readonly cluster: Cluster;
  /** Null until it is needed. */
  readonly merge: Merge | null;
}

interface Merge {
  readonly order: MergedOrder;
  readonly agreement: Agreement;
  readonly numbered: NumberedRun | undefined;
  readonly marked: MarkedRun | undefined;
  readonly isOneLog: boolean;
}

export function joinLogs(
  given: readonly ProcessLog[],
  givenExcerpts: readonly Excerpt[],
  hooks: JoinHooks,
): readonly JoinedFiles[] {
  const { excerpts, holes, runs } = findIntactRuns(given, hooks);
  const groups = bySharedFiles(runs);
  const owned = new Set(groups.flatMap(filesOf));
  const excerptsByFile = groupBy([...givenExcerpts, ...excerpts], ({ file }) => file);
  const holesByFile = groupBy(holes, ({ file }) => file);
  const isolated = isolatedAmong(groups, [...givenExcerpts, ...excerpts]);
  const runsByTest = groupBy(runs, ({ cluster }) => cluster[0].log.run);
  // A test may start from stored states.
  const isWholeTest = ({ cluster: [{ log: { run } }] }: Run): boolean =>
    run !== undefined && run.tests.length > 0 && runsByTest.get(run)?.length === 1;
  return groups.map((own) => {
    const outlines = own.flatMap(({ cluster }) => cluster);
    const starts = outlines.flatMap(({ log }) => [...log.starts.values()]);
    const nodes = new Set(starts.map(({ id }) => id));
    const newNodes = new Set(starts.filter(isEmpty).map(({ id }) => id));
    // What a node received before it began anew may be from another cluster.
    const belongs = ({ events, isContinuation, run = outlines[0].log.run }: Excerpt): boolean =>
      own.length === 1 && run === outlines[0].log.run &&
      (isContinuation || !events.some(({ node }) => newNodes.has(node)));
    // A file without any header has only its nodes to show its run.
    const adopted = runs.length > 1
      ? []
      : [...excerptsByFile].filter(([file, some]) => !owned.has(file) && some.every(belongs));
    const files = [...filesOf(own), ...adopted.map(([file]) => file)].sort((a, b) => a - b);
    const all = files.flatMap((file) => excerptsByFile.get(file) ?? []);
    const merges = (): readonly Merge[] => own.map(({ cluster, merge }) => merge ?? mergeCluster(cluster, hooks));
    return {
      files,
      merged: outlines.length === 1 && all.length === 0 && isWhole(outlines[0].log)
        ? null
        : numberLines(merges(), all.filter(belongs)),
      isIncomplete: (newNodes.size === 0 && !own.every(isWholeTest)) ||
        starts.some(({ configuration }) => configuration.voters.some((id) => !nodes.has(id))),
      isIsolated: isolated.has(own),
      holes: files.flatMap((file) => holesByFile.get(file) ?? []),
      uncheckedMessages: all.reduce((sum, one) => sum + (belongs(one) ? 0 : countMessages(one.events)), 0),
    };
  });
}

/** Whether a single log needs no merge, which finds out what numbered lines lack. */
function isWhole({ events, isResumed, recorder, starts }: ProcessLog): boolean {
  if (isResumed || recorder === undefined) return !isResumed;
  const hasAllVoters = [...starts.values()].every(({ configuration }) =>
    configuration.voters.every((id) => starts.has(id))
  );
  return !recorder.isInLossyLog && (hasAllVoters || nodesIn([{ events }]).every((id) => id === 0 || starts.has(id)));
}

/** The groups whose nodes only wait, and appear in no other log, such as a node that was started but never added. */
function isolatedAmong(groups: readonly (readonly Run[])[], excerpts: readonly Excerpt[]): ReadonlySet<readonly Run[]> {
  const logsOf = (own: readonly Run[]): readonly ProcessLog[] =>
    own.flatMap(({ cluster }) => cluster.map(({ log }) => log));
  const waiting = groups.filter((own) => logsOf(own).every(({ events }) => !events.some(mayConcernOthers)));
  if (waiting.length === 0) return new Set();
  const mentions = groupBy([excerpts, ...groups.map(logsOf)].flatMap(nodesIn), (id) => id);
  return new Set(waiting.filter((own) => nodesIn(logsOf(own)).every((id) => mentions.get(id)?.length === 1)));
}

/** A node gets entries only from a peer, from its disk, or by electing itself as the only voter. */
function mayConcernOthers({ happened }: LogEvent): boolean {
  if (happened.kind === "message") return isFromPeer(happened.message) || happened.message.type === "ApplyConfChange";
  return happened.kind !== "state" || !isEmpty(happened.state) ||
    happened.state.configuration.voters.join() === String(happened.state.id);
}

/** The nodes that take a step in these logs, or send a message to them. */
function nodesIn(logs: readonly { readonly events: Events }[]): readonly NodeId[] {
  const nodes = new Set<NodeId>();
  for (const { events } of logs) {
    for (const event of events) nodes.add(event.node).add(peerMessageOf(event)?.from ?? event.node);
  }
  return [...nodes];
}

function countMessages(events: Events): number {
  return events.filter(({ happened }) => happened.kind === "message").length;
}

/** Finds the runs, and truncates each log that turns out to have lost lines. */
function findIntactRuns(
  given: readonly ProcessLog[],
  hooks: JoinHooks,
): { readonly runs: readonly Run[]; readonly excerpts: readonly Excerpt[]; readonly holes: readonly Hole[] } {
  const excerpts: Excerpt[] = [];
  const holes: Hole[] = [];
  for (let logs = given;;) {
    const { found, runs } = findRuns(logs, hooks);
    if (found.size === 0) return { runs, excerpts, holes };
    logs = logs.flatMap((log) => {
      const hole = found.get(log);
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
): { readonly runs: readonly Run[]; readonly found: Holes } {
  const clusters = [...groupBy(logs, ({ run }) => run).values()].flatMap((own) =>
    own.length === 1
      ? [{ parts: [[new Outline(own[0])]], mayBeSeveralRuns: false }]
      : findClusters(outlinesOf(own, hooks))
  );
  const evidence: Agreement[] = [];
  const runs = clusters.flatMap(({ mayBeSeveralRuns, parts }): readonly Run[] => {
    const merge = parts.length > 1 ? mergeCluster(parts.flat(), hooks) : null;
    const isJoined = merge !== null && isOneRun(merge.agreement, mayBeSeveralRuns);
    // Lost lines also keep the logs of one run from confirming each other.
    if (merge !== null && (isJoined || (!mayBeSeveralRuns && merge.agreement.otherData === 0))) {
      evidence.push(merge.agreement);
    }
    if (isJoined) return [{ cluster: parts.flat(), merge }];
    return parts.map((cluster) => {
      const own = cluster.some(({ log }) => log.seams.length > 0) ? mergeCluster(cluster, hooks) : null;
      if (own !== null) evidence.push(own.agreement);
      return { cluster, merge: own };
    });
  });
  return { runs, found: new Map(evidence.flatMap(({ holes }) => [...holes])) };
}

function mergeCluster(cluster: Cluster, hooks: JoinHooks): Merge {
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
  return {
    order,
    agreement,
    numbered,
    marked,
    isOneLog: marked !== undefined && logs.length === 1 && isWhole(logs[0]),
  };
}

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

function filesOf(runs: readonly Run[]): readonly number[] {
  return [...new Set(runs.flatMap(({ cluster }) => cluster.map(({ log }) => log.file)))].sort((a, b) => a - b);
}

/** Groups the runs so that each file is in one group. */
function bySharedFiles(runs: readonly Run[]): readonly (readonly Run[])[] {
  const groups = new DisjointSets(runs.map((run) => [run]));
  const firstRuns = new Map<number, Run>();
  for (const run of runs) for (const file of filesOf([run])) groups.unite(entryOf(firstRuns, file, () => run), run);
  return [...groupBy(runs, (run) => groups.of(run)).values()];
}

/** `excerpts` belong to the only run. */
function numberLines(merges: readonly Merge[], excerpts: readonly Excerpt[]): MergedFiles {
  const folded = merges.map(({ order }) => order.length);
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
      events: order.events(offsets[i]).slice(0, folded[i]),
      missing: [...agreement.missing].sort((a, b) => a - b),
      unfolded: order.events(offsets[i]).slice(folded[i]),
    })),
    placeOf: (line) => {
      const at = lastUpTo(merges.length, (i) => offsets[i], line - 1);
      return merges[at].order.placeOf(line - 1 - offsets[at]);
    },
  };
}
