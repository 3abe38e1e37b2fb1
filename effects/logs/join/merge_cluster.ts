// Merges the process logs of one cluster into causal order, and reports what the merge shows about their completeness.
// `find_runs.ts` also uses it as a trial, to test whether logs belong together.
//
// A "life" is the part of a log from one start of a node to its end. A log is "resumed" if it begins in the middle of
// one.
import type { NodeId } from "../../../core/entry.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";
import { type Agreement, mergeByCause } from "./causal_merge.ts";
import { type Cluster, livesInOrder } from "../runs/lives.ts";
import { MergedOrder } from "./merged_order.ts";
import type { Life } from "../runs/outline.ts";
import { isEmpty, type JoinHooks, type MarkedRun, type ProcessLog } from "../parse/process_log.ts";
import { orderOfProcesses } from "../runs/process_order.ts";
import type { NumberedRun } from "../fold/host_contract/lost_steps.ts";
import { isNumbered } from "../runs/numbered_runs.ts";

/** The result of merging the logs of one run. */
export interface Merge {
  readonly order: MergedOrder;
  /** How well the messages that the logs receive match those that they send. */
  readonly agreement: Agreement;
  /** What the numbers on the lines show about lost lines. Undefined if the lines have none. */
  readonly numbered: NumberedRun | undefined;
  /** The run that a marker line names, if there is one. */
  readonly marked: MarkedRun | undefined;
  /** Whether the run is a single complete log. */
  readonly isOneLog: boolean;
}

export function mergeCluster(cluster: Cluster, hooks: JoinHooks): Merge {
  const logs = cluster.map(({ log }) => log);
  const livesByNode = livesInOrder(cluster);
  const order = new MergedOrder();
  addNodesWithoutSteps(order, logs, new Set(livesByNode.keys()));

  const agreement = mergeByCause(logs, livesByNode, order, hooks);
  const hasNumbers = logs.some(({ isResumed, recorder }) => isResumed || recorder !== undefined);
  const numbered = hasNumbers ? numberedRunOf(logs, livesByNode, agreement) : undefined;
  const marked = logs[0].run;
  const isOneLog = marked !== undefined && logs.length === 1 && isWhole(logs[0]);
  return { order, agreement, numbered, marked, isOneLog };
}

/** As in a single log, a node without steps is in the state that a header implies for it. */
function addNodesWithoutSteps(order: MergedOrder, logs: readonly ProcessLog[], withSteps: ReadonlySet<NodeId>): void {
  const started = new Set(withSteps);
  for (const { file, implied } of logs) {
    const source = { file, events: LazyList.of(implied) };
    implied.forEach(({ node }, i) => {
      if (!started.has(node)) order.push(source, i);
      started.add(node);
    });
  }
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
  livesByNode: ReadonlyMap<NodeId, readonly Life[]>,
  { missing }: Agreement,
): NumberedRun {
  const nodesWith = (test: (lives: readonly Life[]) => boolean | undefined): ReadonlySet<NodeId> =>
    new Set([...livesByNode].flatMap(([id, lives]) => test(lives) ? id : []));
  const starts = logs.flatMap(({ starts }) => [...starts.values()]);
  const isPartOfRun = !starts.some(isEmpty) && starts[0].configuration.voters.some((id) => !livesByNode.has(id));
  const hasLossyLog = logs.some(({ isResumed, recorder }) => isResumed || recorder?.isInLossyLog);
  return {
    starts: new Set(starts),
    unordered: nodesWith((lives) => isNumbered(lives) && !orderOfProcesses(lives).isCertain),
    truncated: nodesWith((lives) => lives[lives.length - 1].outline.log.recorder?.hasLostEnd),
    hasLostLines: missing.size > 0 || isPartOfRun || hasLossyLog,
  };
}
