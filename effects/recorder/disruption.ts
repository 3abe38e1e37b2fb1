// What happens to a cluster between the steps of its nodes. Only the log of a test cluster states these events. For any
// other source, the tools must infer them from the steps.
import type { NodeId } from "../../core/entry.ts";
import type { PeerMessage } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import { listInWords, nodesInWords } from "../base/words.ts";

/** The link that carries the messages of one node to another. */
export type Link = readonly [from: NodeId, to: NodeId];

/** A node stops or restarts, the set of blocked links changes, or the network loses a message. */
export type Disruption =
  | { readonly type: "stop"; readonly node: NodeId }
  | { readonly type: "restart"; readonly node: NodeId; readonly state: Node }
  | { readonly type: "links"; readonly blocked: readonly Link[] }
  | { readonly type: "loss"; readonly reason: "dropped" | "partitioned" | "down"; readonly message: PeerMessage };

/** A disruption that has a line of its own. A restart has none, because the node's state line says it all. */
export type StatedDisruption = Exclude<Disruption, { readonly type: "restart" }>;

/**
 * A disruption in a message log.
 *
 * @ignore
 */
export type LoggedDisruption = Disruption & { readonly line: number };

/** A disruption in a timeline. `after` is the number of the last step before it. */
export type TimedDisruption = Disruption & { readonly after: number };

/** The nodes that are stopped after `disruptions`. */
export function stoppedBy(disruptions: readonly Disruption[]): ReadonlySet<NodeId> {
  const stopped = new Set<NodeId>();
  for (const one of disruptions) {
    if (one.type === "stop") stopped.add(one.node);
    if (one.type === "restart") stopped.delete(one.node);
  }
  return stopped;
}

export function isBlocked(blocked: readonly Link[], from: NodeId, to: NodeId): boolean {
  return blocked.some((link) => link[0] === from && link[1] === to);
}

/** Describes the network of `nodes` after a change, in lower case and without a period. */
export function describeLinks(blocked: readonly Link[], nodes: readonly NodeId[]): string {
  if (blocked.length === 0) return "all links are restored";
  const minority = smallerSideOfPartition(blocked, nodes);
  if (minority !== null) return `a partition separates ${nodesInWords(minority)} from the rest`;

  const names = blocked.flatMap(([from, to]) => {
    if (!isBlocked(blocked, to, from)) return `${from}→${to}`;
    // A link that is blocked in both directions is named once.
    return from < to ? `${from}–${to}` : [];
  }).sort();
  return names.length === 1 ? `the link ${names[0]} is broken` : `the links ${listInWords(names)} are broken`;
}

/** If exactly the links between two sets of nodes are blocked, the smaller set. Otherwise null. */
function smallerSideOfPartition(blocked: readonly Link[], nodes: readonly NodeId[]): readonly NodeId[] | null {
  const far = nodes.filter((id) => isBlocked(blocked, nodes[0], id));
  const near = nodes.filter((id) => !far.includes(id));
  const crosses = (from: NodeId, to: NodeId): boolean => far.includes(from) !== far.includes(to);
  const isPartition = nodes.every((from) => nodes.every((to) => isBlocked(blocked, from, to) === crosses(from, to)));
  if (!isPartition) return null;
  return far.length <= near.length ? far : near;
}
