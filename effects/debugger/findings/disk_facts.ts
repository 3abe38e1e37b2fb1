// Detects a slow disk in recordings, from the time that the host takes to report a write as durable to the reducer.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing. A stall is a
// time in which the whole process was paused.
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { coveredMs, lengthOf, overlaps, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { nodeAt, timeAt } from "../timeline/index/steps.ts";
import { jumpsOf } from "../timeline/packed_timeline.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

/** The fsyncs that have returned, but only after `minMs`. */
export function* slowSyncs(
  { leaderAt, span, timeline, uptimes }: RecordedCluster,
  minMs: number = THRESHOLDS.slowSyncMs,
): Iterable<TimedCause> {
  const stallsOf = new Map([...uptimes].map(([node, runs]) => [node, runs.flatMap(({ stalls }) => stalls)]));
  for (const { node, ...sync } of completedSyncs(timeline, minMs)) {
    const slowestMs = lengthOf(sync);
    // The time in which the whole process was paused is not the disk's fault.
    const diskMs = slowestMs - coveredMs(sync, stallsOf.get(node) ?? []);
    if (!overlaps(sync, span) || diskMs < minMs) continue;
    yield fact({ type: "SlowDisk", node, leader: leaderAt(sync.from) === node, slowestMs }, sync);
  }
}

/**
 * The fsyncs that took at least `minMs`. A node sends itself a message when a write is durable, so that message's delay
 * is the fsync latency.
 */
function* completedSyncs(timeline: Timeline, minMs: number): Iterable<Span & { readonly node: NodeId }> {
  const lastDurableAt = new Map<NodeId, number>();
  const jumps = new Set(jumpsOf(timeline));
  for (let step = 1; step <= timeline.length; step++) {
    const node = nodeAt(timeline, step);
    const to = timeAt(timeline, step);
    // A host that steps an old state queues the same writes again, and most of them end without a message.
    if (jumps.has(step)) lastDurableAt.set(node, to);
    const sendingStep = timeline.columns.cause[step - 1];
    const isReportOfWrite = sendingStep > 0 && nodeAt(timeline, sendingStep) === node;
    if (!isReportOfWrite) continue;
    // A write first waits for the fsync before it.
    const from = Math.max(timeAt(timeline, sendingStep), lastDurableAt.get(node) ?? -Infinity);
    lastDurableAt.set(node, to);
    if (to - from < minMs) continue;
    yield { node, from, to };
  }
}

/** The fsyncs that had not returned when the recordings ended. */
export function* hungSyncs(cluster: RecordedCluster): Iterable<TimedCause> {
  const { leaderAt, span, timeline, uptimes } = cluster;
  for (const [node, runs] of uptimes) {
    const { run, stalls, to } = runs[runs.length - 1];
    // One report can answer several writes, so an unanswered write alone does not show a pending fsync.
    const { log, stable } = timeline.after(run.last);
    if (stable === log.last.index) continue;
    const from = pendingSyncStart(cluster, run);
    if (from === null) continue;
    const sync = { from, to };
    if (lengthOf(sync) - coveredMs(sync, stalls) < THRESHOLDS.totalDelayMs) continue;
    const cause = { type: "SlowDisk", node, leader: leaderAt(sync.from) === node, slowestMs: lengthOf(sync) } as const;
    yield fact(cause, to < span.to ? sync : { ...sync, to: Infinity });
  }
}

/** When the fsync began that is pending at the end of `run`: with its oldest write, or when the previous fsync returned. */
function pendingSyncStart({ steps, timeline }: RecordedCluster, run: TimelineRun): number | null {
  const { received, sent, to } = steps.messages;
  let oldestWriteAt: number | null = null;
  for (let i = sent.length - 1; i >= 0 && sent[i] >= run.first; i--) {
    const isPersistedMessage = to[i] === 0 && nodeAt(timeline, sent[i]) === run.node;
    if (!isPersistedMessage) continue;
    const hasReturned = received[i] > 0;
    if (hasReturned) return oldestWriteAt === null ? null : Math.max(oldestWriteAt, timeAt(timeline, received[i]));
    oldestWriteAt = timeAt(timeline, sent[i]);
  }
  return oldestWriteAt;
}
