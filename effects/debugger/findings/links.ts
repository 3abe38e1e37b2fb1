// Groups the recorded messages by directed link, with their send and arrival times, for `network_facts.ts`.
import { entryOf } from "../../base/collections/entry_of.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import type { Ways } from "../../runtime/findings/finding.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { nodeAt, timeAt, typeAt } from "../timeline/index/steps.ts";

/**
 * The messages from one node to another, in sending order. `sent` and `received` omit messages that waited for an
 * fsync.
 */
export interface Link {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The send time of each message. */
  readonly sent: readonly number[];
  /** The arrival time of each message; NaN if it never arrived. */
  readonly received: readonly number[];
  /** The sorted arrival times of all messages, including those that waited for an fsync. */
  readonly arrivals: readonly number[];
}

/** The link in the form in which a fact names it. */
export function waysOf({ from, to }: Link): Ways {
  return { senders: [from], receivers: [to], bothWays: false };
}

/** How long each message took that was sent during `span`; NaN if it never arrived. */
export function delaysOf({ received, sent }: Link, { from, to }: Span): readonly number[] {
  const sentUpTo = (at: number): number => countUpTo(sent.length, (i) => sent[i], at);
  const first = sentUpTo(from - 1);
  const end = sentUpTo(to);
  return received.slice(first, end).map((at, i) => at - sent[first + i]);
}

export function arrivalsUpTo({ arrivals }: Link, at: number): number {
  return countUpTo(arrivals.length, (i) => arrivals[i], at);
}

export function hasPromptMessage(link: Link, sentDuring: Span): boolean {
  return delaysOf(link, sentDuring).some((ms) => ms < THRESHOLDS.slowMessageMs);
}

/** The links between recorded nodes. */
export function linksOf({ steps, timeline }: RecordedCluster): readonly Link[] {
  const { received, sent, superseded, to, waits } = steps.messages;
  const positions = new Map(timeline.nodes.map((id, position) => [id, position]));
  const links = new Map<number, GrowingLink>();
  for (let i = 0; i < sent.length; i++) {
    const from = nodeAt(timeline, sent[i]);
    const receiverPosition = positions.get(to[i]);
    if (receiverPosition === undefined || to[i] === from || superseded?.[i] === 1) continue;
    // The key is a number, because a recording may have millions of messages.
    const key = timeline.columns.node[sent[i] - 1] * positions.size + receiverPosition;
    const link = entryOf(links, key, () => ({ from, to: to[i], sent: [], received: [], arrivals: [] }));
    const arrivedAt = received[i] === 0 ? NaN : timeAt(timeline, received[i]);
    const hasArrived = !Number.isNaN(arrivedAt);
    if (hasArrived) link.arrivals.push(arrivedAt);

    const hasWaitedForWrite = waits[i] === 1;
    // A heartbeat response makes the reducer repeat an `Append`, which the node does not send while it is in flight.
    const mayBeWithheld = !hasArrived && typeAt(timeline, sent[i]) === "HeartbeatResponse";
    if (!hasWaitedForWrite && !mayBeWithheld) addMessage(link, timeAt(timeline, sent[i]), arrivedAt);
  }
  for (const { arrivals } of links.values()) arrivals.sort((a, b) => a - b);
  return [...links.values()];
}

interface GrowingLink extends Link {
  readonly sent: number[];
  readonly received: number[];
  readonly arrivals: number[];
}

/** Nodes merge the messages that they send at one time, so one that is missing beside one that arrived was not lost. */
function addMessage({ received, sent }: GrowingLink, sentAt: number, arrivedAt: number): void {
  const previous = sent.length - 1;
  const isAtSameTime = sent[previous] === sentAt;
  if (isAtSameTime && Number.isNaN(received[previous])) {
    received[previous] = arrivedAt;
  } else if (!isAtSameTime || !Number.isNaN(arrivedAt)) {
    sent.push(sentAt);
    received.push(arrivedAt);
  }
}
