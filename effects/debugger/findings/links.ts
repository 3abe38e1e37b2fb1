// Groups the recorded messages by directed link, with their send and arrival times, for `network_facts.ts`.
import { entryOf } from "../../base/collections/entry_of.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Span } from "../../runtime/diagnosis/span.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import type { Ways } from "../../runtime/findings/finding.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { typeAt } from "../timeline/index/steps.ts";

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

export function waysOf({ from, to }: Link): Ways {
  return { senders: [from], receivers: [to], bothWays: false };
}

/** How long each message took that was sent during `span`; NaN if it never arrived. */
export function delaysOf({ received, sent }: Link, { from, to }: Span): readonly number[] {
  const [first, end] = [from - 1, to].map((at) => countUpTo(sent.length, (i) => sent[i], at));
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
  const { columns: { at, node }, nodes } = timeline;
  const links = new Map<number, { from: NodeId; to: NodeId; sent: number[]; received: number[]; arrivals: number[] }>();
  const positions = new Map(nodes.map((id, i) => [id, i]));
  for (let i = 0; i < sent.length; i++) {
    const from = node[sent[i] - 1];
    const receiver = positions.get(to[i]);
    if (receiver === undefined || receiver === from || superseded?.[i] === 1) continue;
    const linkKey = from * nodes.length + receiver;
    const link = entryOf(
      links,
      linkKey,
      () => ({ from: nodes[from], to: to[i], sent: [], received: [], arrivals: [] }),
    );
    const arrival = received[i] === 0 ? NaN : at[received[i] - 1];
    if (!Number.isNaN(arrival)) link.arrivals.push(arrival);
    // A heartbeat response makes the reducer repeat an `Append`, which the node does not send while it is in flight.
    if (waits[i] === 1 || (Number.isNaN(arrival) && typeAt(timeline, sent[i]) === "HeartbeatResponse")) continue;
    // Nodes merge the messages of one turn, so a message that is missing beside one that arrived was not lost.
    const sentAt = at[sent[i] - 1];
    const last = link.sent.length - 1;
    const isSameTurn = link.sent[last] === sentAt;
    if (isSameTurn && Number.isNaN(link.received[last])) link.received[last] = arrival;
    else if (!isSameTurn || !Number.isNaN(arrival)) {
      link.sent.push(sentAt);
      link.received.push(arrival);
    }
  }
  for (const { arrivals } of links.values()) arrivals.sort((a, b) => a - b);
  return [...links.values()];
}
