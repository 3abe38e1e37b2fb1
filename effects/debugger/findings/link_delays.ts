// Finds the periods in which a link was slow, and tells a slow link from a broken one. A silence lasts from a late or
// lost message to the next arrival. `bothUp` holds the times in which both nodes of the link were responsive, and
// `timeoutMs` is the cluster's election timeout.
import {
  coveredMs,
  enclosingSpan,
  groupNearby,
  lengthOf,
  maxOf,
  overlaps,
  type Span,
} from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { stepsDuring, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { delaysOf, hasPromptMessage, type Link } from "./links.ts";

/** A link counts as down if it is silent for this share of the time, and as slow if this share of its messages is. */
export const MIN_SHARE = 0.6;

/** A time when most messages of a link were slow. */
export interface SlowPeriod extends Span {
  readonly slowestMs: number;
}

export function* slowPeriods(link: Link, bothUp: readonly Span[], cluster: RecordedCluster): Iterable<SlowPeriod> {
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
    const observedMs = Math.max(coveredMs(span, bothUp), coveredMs(arrivals, bothUp));
    if (!isPersistent || observedMs < 2 * timeoutMs) continue;
    const slowestMs = maxOf(group, ({ ms }) => ms);
    const isOngoing = link.arrivals[link.arrivals.length - 1] > examined.to - Math.max(slowestMs, timeoutMs) &&
      !hasPromptMessage(link, { from: span.to + 1, to: Infinity });
    yield { from: span.from, to: isOngoing ? Infinity : span.to, slowestMs };
  }
}

/** Whether the link was only slow during a silence, and not cut. */
export function isExplainedByDelay(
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
