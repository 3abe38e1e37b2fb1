// Detects that a link was down, or lost messages. A silence lasts from a late or lost message to the next arrival. A long
// series of silences is a partition (the cause `Cut`), and a series with many losses is a lossy link. `bothUp` holds the
// times in which both nodes of the link were responsive, and `timeoutMs` is the cluster's election timeout.
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import {
  coveredMs,
  enclosingSpan,
  groupNearby,
  intersect,
  lengthOf,
  maxOf,
  type Span,
} from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { groupBy } from "../../base/group_by.ts";
import { stepsDuring, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { arrivalsUpTo, delaysOf, type Link, waysOf } from "./links.ts";
import { isExplainedByDelay, MIN_SHARE, type SlowPeriod } from "./link_delays.ts";

/** The times when a link carried nothing, or lost many messages. */
export function* lossFacts(
  link: Link,
  bothUp: readonly Span[],
  delays: readonly SlowPeriod[],
  cluster: RecordedCluster,
): Iterable<TimedCause> {
  const { span: examined, timeoutMs } = cluster;
  const silences = silencesOf(link, timeoutMs).filter((silence) => !isExplainedByDelay(silence, link, delays, cluster));
  for (const group of groupNearby(intersect(silences, bothUp), THRESHOLDS.recoveryTimeouts * timeoutMs)) {
    const span = enclosingSpan(group);
    const lost = lostDuring(link, span);
    const minOutageMs = (lost > 0 ? 1 : THRESHOLDS.recoveryTimeouts) * timeoutMs;
    const isOutage = maxOf(group, lengthOf) >= minOutageMs && coveredMs(span, group) >= MIN_SHARE * lengthOf(span);
    if (isOutage) {
      yield* cutFacts(link, group, cluster);
      continue;
    }
    // The last messages may have been queued when the recordings ended. Only a later, timely arrival proves a loss.
    const isAtEnd = span.from > examined.to - queuedMs(span, delays, timeoutMs) ||
      !delaysOf(link, { from: span.from, to: Infinity }).some((ms) => ms < timeoutMs / 2);
    const isLossy = lost - substitutesIn(cluster, link, span) >= THRESHOLDS.badMessages;
    if (isLossy && !isAtEnd) yield lossyLinkFact(link, group);
  }
}

/** For how long a message that is sent in `span` may be in flight. A link that has just been slow may still be so. */
function queuedMs(span: Span, delays: readonly SlowPeriod[], timeoutMs: number): number {
  const recent = delays.filter(({ from, slowestMs, to }) => from <= span.from && span.from <= to + slowestMs);
  return Math.max(timeoutMs / 2, ...recent.map(({ slowestMs }) => slowestMs));
}

function lossyLinkFact(link: Link, silences: readonly Span[]): TimedCause {
  // A silence in which messages were only late, as at the edge of a pause, does not date the loss.
  const withLosses = silences.filter((silence) => lostDuring(link, silence) > 0);
  const span = enclosingSpan(withLosses.length > 0 ? withLosses : silences);
  const sent = delaysOf(link, span).length;
  return fact({ type: "LostMessages", ...waysOf(link), lost: lostDuring(link, span), of: sent }, span);
}

/** The number of messages that were sent in `span` and never arrived. Their delay is NaN. */
function lostDuring(link: Link, span: Span): number {
  return delaysOf(link, span).filter(Number.isNaN).length;
}

/** One fact for each long outage. An arrival ends an outage, so a message that was lost shortly before is no part of it. */
function* cutFacts(link: Link, silences: readonly Span[], cluster: RecordedCluster): Iterable<TimedCause> {
  const { span: examined, timeoutMs } = cluster;
  const { arrivals } = link;
  for (const [next, parts] of groupBy(silences, ({ to }) => arrivalsUpTo(link, to - 1))) {
    const span = enclosingSpan(parts);
    if (lengthOf(span) < timeoutMs) continue;
    const healed = arrivals[next] ?? Infinity;
    // A campaigning node sends only every one or two election timeouts.
    const isOngoing = span.to > examined.to - 2 * timeoutMs && healed === Infinity;
    const end = isOngoing ? { to: Infinity } : { isEndUnknown: healed - span.to >= timeoutMs };
    const betweenArrivals = { from: arrivals[next - 1] ?? -Infinity, to: healed };
    yield { ...fact({ type: "Cut", ...waysOf(link) }, { ...span, ...end }), betweenArrivals };
  }
}

/**
 * The number of messages that arrived in place of others. A follower with a slow disk repeats a heartbeat response until
 * its promise is stored (`promise_record.ts`), so the responses of its reducer never arrive. And in a flood of identical
 * messages, a slight error of the clocks makes one arrival look like a duplicate, and one message look lost.
 */
function substitutesIn({ steps, timeline }: RecordedCluster, link: Link, span: Span): number {
  const { from, to } = link;
  const receipts = [...stepsWhere(timeline, { ...stepsDuring(timeline, span), node: to })]
    .filter((step) => steps.from[step - 1] === from && timeAt(timeline, step) > span.from);
  return Math.max(0, receipts.length - (arrivalsUpTo(link, span.to) - arrivalsUpTo(link, span.from)));
}

/** The spans from each late or lost message to the next arrival. */
function silencesOf({ arrivals, received, sent }: Link, timeoutMs: number): readonly Span[] {
  const silences: Span[] = [];
  const isOnTime = (i: number): boolean => received[i] - sent[i] < timeoutMs / 2;
  // A link that nobody tried for a while may have worked in the meantime.
  const followsSoon = (i: number): boolean => sent[i] - sent[i - 1] < THRESHOLDS.recoveryTimeouts * timeoutMs;
  let nextArrival = 0;
  for (let i = 0; i < sent.length; i++) {
    if (isOnTime(i)) continue;
    const from = sent[i];
    while (arrivals[nextArrival] < from) nextArrival++;
    const healed = arrivals[nextArrival] ?? Infinity;
    // The further messages that were sent before that arrival belong to the same silence.
    let lastFailure = from;
    while (sent[i + 1] < healed && followsSoon(i + 1)) {
      i++;
      if (!isOnTime(i)) lastFailure = sent[i];
    }
    // If the sender stopped trying, the time at which the link recovered is unknown.
    silences.push({ from, to: healed - lastFailure < timeoutMs ? healed : lastFailure });
  }
  return silences;
}
