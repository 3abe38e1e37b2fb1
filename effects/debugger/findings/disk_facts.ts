// Detects a slow disk or a slow state machine in recordings, from the time that the host takes to report its work to the
// reducer. `node_facts.ts` explains what a fact is.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { coveredMs, lengthOf, maxOf, overlaps, type Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { nodeAt, stepsWhere, timeAt, typeAt } from "../timeline/index/steps.ts";
import { jumpsOf } from "../timeline/packed_timeline.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { firstStepFrom, lateTicks } from "./node_facts.ts";

/** A write waits for the event loop once itself, and at most once more for the write before it. */
const MAX_WAITS_PER_WRITE = 2;

/**
 * An event loop with a backlog delays fsyncs and incoming messages alike. Its ticks look only a little late,
 * because each message delivers the missed ticks. Such fsyncs therefore count as stalls of the process.
 */
export function withBusyProcesses(facts: readonly TimedCause[], cluster: RecordedCluster): readonly TimedCause[] {
  if (!facts.some(({ cause }) => cause.type === "SlowMessages")) return facts;
  const { timeline, uptimes } = cluster;
  const syncs = [...slowSyncs(cluster, THRESHOLDS.slowMessageMs)];
  const stalls = new Map<string, TimedCause>();
  for (const { cause, ...span } of facts) {
    if (cause.type !== "SlowMessages") continue;
    const { receivers: [node], slowestMs } = cause;
    const syncsOfNode = syncs.filter((sync) =>
      "node" in sync.cause && sync.cause.node === node && overlaps(sync, span)
    );
    const syncMs = maxOf(syncsOfNode, lengthOf);
    if (Math.max(syncMs / slowestMs, slowestMs / syncMs) > MAX_WAITS_PER_WRITE) continue;
    // With punctual ticks, the disk and the link are both slow.
    const late = uptimes.get(node)?.flatMap((uptime) => [...lateTicks(timeline, uptime, uptime.tickMs / 2)]);
    if (!late?.some((gap) => overlaps(gap, span))) continue;
    for (const sync of syncsOfNode) {
      const leader = cluster.leaderAt(sync.from) === node;
      stalls.set(`${node} ${sync.from}`, fact({ type: "StoodStill", node, leader }, sync));
    }
  }
  const others = facts.filter(({ cause, from }) => cause.type !== "SlowDisk" || !stalls.has(`${cause.node} ${from}`));
  return [...others, ...stalls.values()];
}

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

/** The times when a state machine did not apply entries that were committed and durable. */
export function* slowApplies(cluster: RecordedCluster): Iterable<TimedCause> {
  for (const [node, runs] of cluster.uptimes) {
    for (const { run, stalls } of runs) {
      for (const { isApplied, ...wait } of applyWaits(cluster, run)) {
        if (lengthOf(wait) - coveredMs(wait, stalls) < THRESHOLDS.totalDelayMs) continue;
        const isOngoing = !isApplied && wait.to >= cluster.span.to;
        yield fact({ type: "SlowApply", node }, isOngoing ? { ...wait, to: Infinity } : wait);
      }
    }
  }
}

/** The long waits of a run for its state machine. Each ends with an `Applied`, or else with the run. */
function* applyWaits(
  { steps, timeline }: RecordedCluster,
  run: TimelineRun,
): Iterable<Span & { readonly isApplied: boolean }> {
  const isWaiting = (step: number): boolean => {
    const { applied, commit, pendingSnapshot, stable } = timeline.after(step);
    return O.isNone(pendingSnapshot) && applied < Math.min(commit, stable);
  };
  // The steps since the last `Applied` after which the log had unapplied entries.
  let withBacklog: number[] = [];
  for (const step of stepsWhere(timeline, run)) {
    const isApplied = typeAt(timeline, step) === "Applied";
    if (isApplied || step === run.last) {
      const to = timeAt(timeline, step);
      // Only long waits are replayed to find their start, which keeps this cheap.
      const longAgo = withBacklog.filter((earlier) => to - timeAt(timeline, earlier) >= THRESHOLDS.totalDelayMs);
      const first = firstStepFrom(longAgo, isWaiting);
      if (first !== undefined) yield { from: timeAt(timeline, first), to, isApplied };
      withBacklog = [];
    }
    if (steps.unapplied[step - 1] > 0) withBacklog.push(step);
  }
}
