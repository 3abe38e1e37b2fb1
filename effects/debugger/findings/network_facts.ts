// Extracts facts about the network from recordings, by comparing the sent and the received messages of each link. A link
// is one direction between two nodes.
//
// This file determines when a link can be examined at all: only while both of its nodes are responsive members.
// `link_delays.ts` and `link_losses.ts` examine those times. `timeoutMs` is the cluster's election timeout.
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import { intersect, lengthOf, type Span, subtract } from "../../runtime/diagnosis/span.ts";
import { stepsDuring, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import { membershipsIn } from "./memberships.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { type Link, linksOf, waysOf } from "./links.ts";
import { slowPeriods } from "./link_delays.ts";
import { lossFacts } from "./link_losses.ts";

/** Partitions, losses and delays between recorded nodes. */
export function* linkFacts(cluster: RecordedCluster): Iterable<TimedCause> {
  const memberships = membershipsIn(cluster);
  for (const link of linksOf(cluster)) {
    const listening = subtract(responsiveSpans(cluster, link.to), ignoringSpans(cluster, link));
    const bothUp = intersect(responsiveSpans(cluster, link.from), listening);
    const delays = [...slowPeriods(link, bothUp, cluster)];
    for (const { slowestMs, ...span } of delays) yield fact({ type: "SlowMessages", ...waysOf(link), slowestMs }, span);

    const removalTimes = [link.from, link.to].flatMap((id) => memberships.get(id) ?? []).map(({ to }) => to);
    const watched = removalTimes.reduce((spans, at) => subtract(spans, inFlightAt(at, link, cluster)), bothUp);
    yield* lossFacts(link, watched, delays, cluster);
  }
}

/** A removal closes the connection. If the link was still delivering then, the messages that it held were not lost. */
function inFlightAt(removedAt: number, { received, sent }: Link, { timeoutMs }: RecordedCluster): readonly Span[] {
  const from = sent.find((_, i) => Math.abs(received[i] - removedAt) <= timeoutMs);
  return from === undefined ? [] : [{ from, to: removedAt + timeoutMs }];
}

/** For how many election timeouts release 0.5.0 ignored a slow leader. It describes old recordings, so it never changes. */
const UNRECORDED_TIMEOUTS = 4;

/** The periods in which a receiver of release 0.5.0 dropped the messages of its slow leader without recording them. */
function ignoringSpans({ leaderAt, timeline, timeoutMs }: RecordedCluster, link: Link): readonly Span[] {
  const isRecorded = (span: Span): boolean => {
    const ignored = stepsWhere(timeline, { ...stepsDuring(timeline, span), node: link.to, types: ["MessageIgnored"] });
    return [...ignored].some((step) => "moveReason" in timeline.step(step).message);
  };
  return Array.from(stepsWhere(timeline, { node: link.to, types: ["ForgetLeader"] }), (step) => timeAt(timeline, step))
    .filter((at) => leaderAt(at) === link.from)
    .map((from) => ({ from, to: from + UNRECORDED_TIMEOUTS * timeoutMs }))
    .filter((span) => !isRecorded(span));
}

/** The periods in which a node was running, not paused, and past the reconnection delay after a restart. */
function responsiveSpans({ span, timeoutMs, uptimes }: RecordedCluster, node: NodeId): readonly Span[] {
  return (uptimes.get(node) ?? []).flatMap(({ from, stalls, to }) =>
    subtract(
      [{ from: from <= span.from ? span.from : from + 2 * timeoutMs, to: Math.min(to, span.to) }],
      stalls.filter((stall) => lengthOf(stall) >= timeoutMs / 2),
    )
  );
}
