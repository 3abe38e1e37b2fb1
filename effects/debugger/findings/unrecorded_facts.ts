// Detects that a node without a recording has gone silent, from the gaps between its messages in the other nodes'
// recordings.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing. `timeoutMs` is
// the cluster's election timeout.
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { SHUTDOWN_MS } from "../timeline/index/runs.ts";
import { timeAt } from "../timeline/index/steps.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

/** A follower counts as silent after this many unanswered messages. */
const MIN_UNANSWERED = 5;

/** Silences of members whose recordings are missing. */
export function* unrecordedSilences(cluster: RecordedCluster): Iterable<TimedCause> {
  const { steps, timeline } = cluster;
  // The sender of a step is 0 if its input did not come from a peer.
  const senders = [...new Set(steps.from)].filter((node) => node !== 0);
  for (const node of senders) {
    if (!timeline.nodes.includes(node)) yield* silencesOfUnrecorded(cluster, node);
  }
}

function* silencesOfUnrecorded(cluster: RecordedCluster, node: NodeId): Iterable<TimedCause> {
  const { leaderAt, span, steps, timeline, timeoutMs } = cluster;
  const arrivalTimes = timeline.columns.at.filter((_, i) => steps.from[i] === node);
  const requestTimes = requestTimesTo(cluster, node);
  for (const [i, from] of arrivalTimes.entries()) {
    const to = arrivalTimes[i + 1] ?? Infinity;
    const minSilenceMs = to === Infinity ? SHUTDOWN_MS : timeoutMs;
    if (from < span.from || Math.min(to, span.to) - from < minSilenceMs) continue;

    // A leader must always be heard, but a follower only answers.
    const leader = leaderAt(from + timeoutMs / 2) === node;
    const unanswered = requestTimes.filter((time) => time >= from && time < to);
    if (!leader && unanswered.length < MIN_UNANSWERED) continue;
    const listeners = nodesStartedBefore(cluster, Math.min(to, from + timeoutMs));
    yield fact({ type: "Unheard", node, leader, by: listeners, isRecorded: false }, { from, to });
  }
}

function nodesStartedBefore({ timeline, uptimes }: RecordedCluster, time: number): NodeId[] {
  return timeline.nodes.filter((id) => (uptimes.get(id)?.[0].from ?? Infinity) < time);
}

/** When recorded nodes sent `node` a message that did not wait for a write, as responses do. */
function requestTimesTo({ steps, timeline }: RecordedCluster, node: NodeId): readonly number[] {
  const { sent, to, waits } = steps.messages;
  return Array.from(sent.filter((_, i) => to[i] === node && waits[i] === 0), (step) => timeAt(timeline, step));
}
