// Joins the logs that `recordLog` wrote in separate processes into runs, each of which is then checked like one log.
import type { NodeId } from "../../../../core/entry.ts";
import { lastUpTo } from "../../common/binary_search.ts";
import { LazyList } from "../../common/lazy_list.ts";
import type { Events } from "../log_event.ts";
import { type Agreement, mergeByCause } from "./causal_merge.ts";
import { type Cluster, findClusters, livesInOrder } from "./find_clusters.ts";
import { MergedOrder } from "./merged_order.ts";
import { outlinesOf } from "./outline.ts";
import { isEmpty, type JoinHooks, type ProcessLog } from "./process_log.ts";

/** Files that get one report. They hold several runs if a cluster was created again. */
export interface JoinedFiles {
  /** In ascending order. */
  readonly files: readonly number[];
  /** Null for a file of one process, which is checked as it is. */
  readonly merged: MergedFiles | null;
  /** Whether the logs of other nodes, or earlier logs of these, are missing. */
  readonly isIncomplete: boolean;
}

export interface MergedFiles {
  /** Their lines are numbered consecutively. `missing` has the nodes that sent messages and have no log. */
  readonly runs: readonly { readonly events: Events; readonly missing: readonly NodeId[] }[];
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
}

export function joinLogs(logs: readonly ProcessLog[], hooks: JoinHooks): readonly JoinedFiles[] {
  if (logs.length === 1) return [{ files: [logs[0].file], merged: null, isIncomplete: false }];
  const runs = findClusters(outlinesOf(logs, hooks)).flatMap(({ mayBeSeveralRuns, parts }): readonly Run[] => {
    const merge = parts.length > 1 ? mergeCluster(parts.flat(), hooks) : null;
    return merge !== null && isOneRun(merge.agreement, mayBeSeveralRuns)
      ? [{ cluster: parts.flat(), merge }]
      : parts.map((cluster) => ({ cluster, merge: null }));
  });
  return bySharedFiles(runs).map((own) => {
    const outlines = own.flatMap(({ cluster }) => cluster);
    const lives = outlines.flatMap(({ lives }) => [...lives.values()]);
    const nodes = new Set(lives.map(({ start }) => start.id));
    const merges = (): readonly Merge[] => own.map(({ cluster, merge }) => merge ?? mergeCluster(cluster, hooks));
    return {
      files: filesOf(own),
      merged: outlines.length === 1 ? null : numberLines(merges()),
      isIncomplete: lives.every(({ start }) => !isEmpty(start)) ||
        lives.some(({ start }) => start.configuration.voters.some((id) => !nodes.has(id))),
    };
  });
}

/**
 * Separate runs stop confirming each other where they diverge. If a host alters or makes up a message, the answers to it
 * are confirmed again, but that is trusted only if the logs cannot be those of several runs.
 */
function isOneRun(
  { confirmedSince, contradicted, otherData, sameData }: Agreement,
  mayBeSeveralRuns: boolean,
): boolean {
  return mayBeSeveralRuns
    ? contradicted + otherData === 0
    : confirmedSince >= 2 * contradicted && sameData >= otherData;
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
  return { order, agreement: mergeByCause(logs, successions, order, hooks) };
}

function filesOf(runs: readonly Run[]): readonly number[] {
  return [...new Set(runs.flatMap(({ cluster }) => cluster.map(({ log }) => log.file)))].sort((a, b) => a - b);
}

/** Groups the runs so that each file is in one group. */
function bySharedFiles(runs: readonly Run[]): readonly (readonly Run[])[] {
  let groups: readonly { readonly runs: readonly Run[]; readonly files: readonly number[] }[] = [];
  for (const run of runs) {
    const own = new Set(filesOf([run]));
    const related = groups.filter(({ files }) => files.some((file) => own.has(file)));
    const united = [...related.flatMap(({ runs }) => runs), run];
    groups = [...groups.filter((group) => !related.includes(group)), { runs: united, files: filesOf(united) }];
  }
  return groups.map(({ runs }) => runs);
}

function numberLines(merges: readonly Merge[]): MergedFiles {
  let total = 0;
  const offsets = merges.map(({ order }) => (total += order.length) - order.length);
  return {
    runs: merges.map(({ agreement, order }, i) => ({
      events: order.events(offsets[i]),
      missing: [...agreement.missing].sort((a, b) => a - b),
    })),
    placeOf: (line) => {
      const at = lastUpTo(merges.length, (i) => offsets[i], line - 1);
      return merges[at].order.placeOf(line - 1 - offsets[at]);
    },
  };
}
