// Decides whether the state machine is to blame when nodes report different digests of their state at the same index.
// If the nodes applied the same entries, Raft did its job, and the machine must be nondeterministic.
import type { CheckedGroup } from "../check/checked_log.ts";
import type { DiskMode } from "../native/log_line.ts";
import { LogFold } from "../fold/log_fold.ts";
import type { Findings } from "./findings.ts";
import { isFromRecorder } from "../check/log_origin.ts";

/** Whether the run's only violations are different digests, although their nodes had the same entries at those indexes. */
export function isFaultOfMachine({ log: { origin } }: Findings, { events, result }: CheckedGroup): boolean {
  const indexes = result.violations.flatMap(({ facts }) => facts.kind === "applied-differ" ? facts.index : []);
  const hasOtherFinding = indexes.length < result.violations.length || result.hostHints.length > 0;
  if (!isFromRecorder(origin) || indexes.length === 0 || hasOtherFinding) return false;
  return haveSameEntries(events, indexes, origin.disk);
}

/** Replays the run, and checks that all nodes that report one of `indexes` as applied have the same term there. */
function haveSameEntries(events: CheckedGroup["events"], indexes: readonly number[], disk: DiskMode): boolean {
  const termsByIndex = new Map(indexes.map((index) => [index, new Set<number>()]));
  const fold = new LogFold(disk);
  for (const event of events) {
    fold.take(event);
    if (event.happened.kind !== "applied") continue;
    const { index, node } = event.happened.applied;
    const log = fold.nodes.get(node)?.log;
    if (log?.knows(index)) termsByIndex.get(index)?.add(log.termAt(index));
  }
  return [...termsByIndex.values()].every(({ size }) => size <= 1);
}
