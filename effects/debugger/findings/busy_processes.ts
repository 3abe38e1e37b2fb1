// Tells a busy process from a slow disk, when a node's fsyncs and its incoming messages are slow at the same time.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing. `StoodStill` is
// the cause that reports a stalled process.
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { lengthOf, maxOf, overlaps, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { lateTicks } from "./stall_facts.ts";
import { slowSyncs } from "./disk_facts.ts";

/** A write waits for the event loop once itself, and at most once more for the write before it. */
const MAX_WAITS_PER_WRITE = 2;

/**
 * An event loop with a backlog delays fsyncs and incoming messages alike. Its ticks look only a little late,
 * because each message delivers the missed ticks. Such fsyncs therefore count as stalls of the process.
 */
export function withBusyProcesses(facts: readonly TimedCause[], cluster: RecordedCluster): readonly TimedCause[] {
  if (!facts.some(({ cause }) => cause.type === "SlowMessages")) return facts;
  const syncs = [...slowSyncs(cluster, THRESHOLDS.slowMessageMs)];
  const stalls = new Map<string, TimedCause>();
  for (const { cause, ...span } of facts) {
    if (cause.type !== "SlowMessages") continue;
    const { receivers: [node], slowestMs } = cause;
    const concurrent = syncs.filter((sync) => "node" in sync.cause && sync.cause.node === node && overlaps(sync, span));
    // With punctual ticks, the disk and the link are both slow.
    if (!areSimilarDelays(maxOf(concurrent, lengthOf), slowestMs) || !hasLateTicks(cluster, node, span)) continue;
    for (const sync of concurrent) {
      const leader = cluster.leaderAt(sync.from) === node;
      stalls.set(`${node} ${sync.from}`, fact({ type: "StoodStill", node, leader }, sync));
    }
  }
  const others = facts.filter(({ cause, from }) => cause.type !== "SlowDisk" || !stalls.has(`${cause.node} ${from}`));
  return [...others, ...stalls.values()];
}

/** Whether one backlog of the event loop can explain both delays. */
function areSimilarDelays(syncMs: number, messageMs: number): boolean {
  return Math.max(syncMs / messageMs, messageMs / syncMs) <= MAX_WAITS_PER_WRITE;
}

function hasLateTicks({ timeline, uptimes }: RecordedCluster, node: NodeId, span: Span): boolean {
  const gaps = (uptimes.get(node) ?? []).flatMap((uptime) => [...lateTicks(timeline, uptime, uptime.tickMs / 2)]);
  return gaps.some((gap) => overlaps(gap, span));
}
