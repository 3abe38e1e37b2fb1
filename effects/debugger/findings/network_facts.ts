// Extracts facts about the network from recordings, by comparing the sent and the received messages of each link.
//
// A link is judged only while both of its nodes are responsive. A "silence" lasts from a late or lost message to the next
// arrival. A long series of silences is a partition (`Cut`), and a series with many losses is a lossy link. Time limits
// are multiples of the cluster's election timeout, `timeoutMs`.
import type { NodeId } from "../../../core/entry.ts";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import {
  coveredMs,
  enclosingSpan,
  groupNearby,
  intersect,
  lengthOf,
  maxOf,
  overlaps,
  type Span,
  subtract,
} from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { groupBy } from "../../base/group_by.ts";
import { SHUTDOWN_MS } from "../timeline/index/runs.ts";
import { stepsDuring, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import { membershipsIn } from "./member_facts.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { arrivalsUpTo, delaysOf, hasPromptMessage, type Link, linksOf, waysOf } from "./links.ts";

/** A link counts as down if it is silent for this share of the time, and as slow if this share of its messages is. */
const MIN_SHARE = 0.6;
/** A follower counts as silent after this many unanswered messages. */
const MIN_UNANSWERED = 5;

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

/** A time when most messages of a link were slow. */
interface SlowPeriod extends Span {
  readonly slowestMs: number;
}

function* slowPeriods(link: Link, bothUp: readonly Span[], cluster: RecordedCluster): Iterable<SlowPeriod> {
  const { received, sent } = link;
  const { span: examined, timeoutMs } = cluster;
  const delayed = sent.flatMap((at, i) =>
    received[i] - at >= THRESHOLDS.slowMessageMs ? [{ from: at, to: at, ms: received[i] - at }] : []
  );
  for (const group of groupNearby(delayed, timeoutMs)) {
    const span = enclosingSpan(group);
    const arrived = delaysOf(link, span).filter((ms) => !Number.isNaN(ms)).length;
    const isPersistent = group.length >= Math.max(THRESHOLDS.badMessages, MIN_SHARE * arrived);
    // A burst that a narrow link delivers bit by bit is sent within a moment, so its arrivals show how long it lasts.
    const arrivals = enclosingSpan(group.map(({ from, ms }) => ({ from: from + ms, to: from + ms })));
    if (!isPersistent || Math.max(coveredMs(span, bothUp), coveredMs(arrivals, bothUp)) < 2 * timeoutMs) continue;
    const slowestMs = maxOf(group, ({ ms }) => ms);
    const isOngoing = link.arrivals[link.arrivals.length - 1] > examined.to - Math.max(slowestMs, timeoutMs) &&
      !hasPromptMessage(link, { from: span.to + 1, to: Infinity });
    yield { from: span.from, to: isOngoing ? Infinity : span.to, slowestMs };
  }
}

/** The times when a link carried nothing, or lost many messages. */
function* lossFacts(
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
    const isAtEnd = span.from > examined.to - timeoutMs / 2 ||
      !delaysOf(link, { from: span.from, to: Infinity }).some((ms) => ms < timeoutMs / 2);
    const isLossy = lost - substitutesIn(cluster, link, span) >= THRESHOLDS.badMessages;
    if (isLossy && !isAtEnd) yield lossyLinkFact(link, group);
  }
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

/** Whether the link was only slow during a silence, and not cut. */
function isExplainedByDelay(
  silence: Span,
  link: Link,
  delays: readonly SlowPeriod[],
  cluster: RecordedCluster,
): boolean {
  const { timeoutMs } = cluster;
  // A link that becomes slow is silent at first, and has messages in flight at the end. The messages that a partition
  // has held up are slow too, but the messages that follow them are not.
  const isInSlowPeriod =
    delays.some((delay) => overlaps(delay, silence, timeoutMs) && lengthOf(silence) <= delay.slowestMs + timeoutMs) &&
    !hasPromptMessage(link, { from: silence.to, to: silence.to + timeoutMs / 2 });
  if (isInSlowPeriod || isSpreadOut(link, silence)) return true;
  return lengthOf(silence) >= timeoutMs && isCarryingLargeMessage(cluster, link, silence);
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

/** Whether the messages of a silence all arrived, and one by one. After a partition they arrive at once, if at all. */
function isSpreadOut(link: Link, silence: Span): boolean {
  const delays = delaysOf(link, silence);
  return delays.length > 1 && !delays.some(Number.isNaN) &&
    delays[0] - delays[delays.length - 1] < lengthOf(silence) / 2;
}

/** Whether a large message was arriving throughout a silence. The receiver then repeats the previous one on every tick. */
function isCarryingLargeMessage({ steps, timeline, timeoutMs }: RecordedCluster, link: Link, silence: Span): boolean {
  const repeats = [...stepsWhere(timeline, { ...stepsDuring(timeline, silence), node: link.to })]
    .filter((step) => steps.from[step - 1] === link.from)
    .map((step) => ({ from: timeAt(timeline, step), to: timeAt(timeline, step) }));
  const [first] = groupNearby(repeats, timeoutMs / 2);
  return first !== undefined && lengthOf(enclosingSpan(first)) >= MIN_SHARE * lengthOf(silence);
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

/** Silences of members whose recordings are missing. */
export function* unrecordedSilences(cluster: RecordedCluster): Iterable<TimedCause> {
  const { leaderAt, span, steps, timeline, timeoutMs, uptimes } = cluster;
  const { columns, nodes } = timeline;
  const unrecordedSenders = [...new Set(steps.from)].filter((node) => node !== 0 && !nodes.includes(node));
  for (const node of unrecordedSenders) {
    const arrivalTimes = columns.at.filter((_, i) => steps.from[i] === node);
    const requestTimes = requestTimesTo(cluster, node);
    for (const [i, from] of arrivalTimes.entries()) {
      const to = arrivalTimes[i + 1] ?? Infinity;
      const minSilenceMs = to === Infinity ? SHUTDOWN_MS : timeoutMs;
      if (from < span.from || Math.min(to, span.to) - from < minSilenceMs) continue;

      // A leader must always be heard, but a follower only answers.
      const leader = leaderAt(from + timeoutMs / 2) === node;
      if (!leader && requestTimes.filter((time) => time >= from && time < to).length < MIN_UNANSWERED) continue;
      const listeners = nodes.filter((id) => (uptimes.get(id)?.[0].from ?? Infinity) < Math.min(to, from + timeoutMs));
      yield fact({ type: "Unheard", node, leader, by: listeners, isRecorded: false }, { from, to });
    }
  }
}

/** When recorded nodes sent `node` a message that did not wait for a write, as responses do. */
function requestTimesTo({ steps, timeline }: RecordedCluster, node: NodeId): readonly number[] {
  const { sent, to, waits } = steps.messages;
  return Array.from(sent.filter((_, i) => to[i] === node && waits[i] === 0), (step) => timeAt(timeline, step));
}
