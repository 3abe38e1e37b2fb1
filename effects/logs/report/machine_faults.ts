// Tells a faulty state machine from a faulty log, when the nodes of a recorded run state different digests.
import type { CheckedGroup } from "../check/checked_log.ts";
import { LogFold } from "../fold/log_fold.ts";
import type { Findings } from "./findings.ts";
import { isFromRecorder } from "../check/log_origin.ts";

/** Whether the run's only violations are different digests, although their nodes had the same entries at those indexes. */
export function isFaultOfMachine({ log: { origin } }: Findings, { events, result }: CheckedGroup): boolean {
  const indexes = result.violations.flatMap(({ facts }) => facts.kind === "applied-differ" ? facts.index : []);
  const hasOtherFinding = indexes.length < result.violations.length || result.hostHints.length > 0;
  if (!isFromRecorder(origin) || indexes.length === 0 || hasOtherFinding) return false;
  const terms = new Map(indexes.map((index) => [index, new Set<number>()]));
  const fold = new LogFold(origin.disk);
  for (const event of events) {
    fold.take(event);
    if (event.happened.kind !== "applied") continue;
    const { index, node } = event.happened.applied;
    const log = fold.nodes.get(node)?.log;
    if (log?.knows(index)) terms.get(index)?.add(log.termAt(index));
  }
  return [...terms.values()].every(({ size }) => size <= 1);
}
