/**
 * Groups recorded messages by directed link.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { SentMessages, TimelineColumns } from "../timeline/timeline.ts";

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
  readonly heard: readonly number[];
}

/** The links between recorded nodes. */
export function linksOf(
  { received, sent, to, waits }: SentMessages,
  { at, node }: Pick<TimelineColumns, "at" | "node">,
  nodes: readonly NodeId[],
): readonly Link[] {
  const links = new Map<number, { from: NodeId; to: NodeId; sent: number[]; received: number[]; heard: number[] }>();
  const positions = new Map(nodes.map((id, i) => [id, i]));
  for (let i = 0; i < sent.length; i++) {
    const [from, receiver] = [node[sent[i] - 1], positions.get(to[i])];
    if (receiver === undefined || receiver === from) continue;
    const way = from * nodes.length + receiver;
    let link = links.get(way);
    if (link === undefined) links.set(way, link = { from: nodes[from], to: to[i], sent: [], received: [], heard: [] });
    const arrival = received[i] === 0 ? NaN : at[received[i] - 1];
    if (!Number.isNaN(arrival)) link.heard.push(arrival);
    if (waits[i] === 1) continue;
    link.sent.push(at[sent[i] - 1]);
    link.received.push(arrival);
  }
  for (const { heard } of links.values()) heard.sort((a, b) => a - b);
  return [...links.values()];
}
