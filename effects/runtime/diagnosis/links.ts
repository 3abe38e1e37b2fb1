// Summarizes faults of single network links, so that a partition is reported as "between node 1 and nodes 2 and 3", and
// not once per link. A summary never includes a link for which there is no fact.
import type { NodeId } from "../../../core/entry.ts";
import type { Ways } from "../findings/finding.ts";

/**
 * Divides links that failed at the same time into groups that one sentence each can describe. That is possible for all
 * links between two sides, or all links among some nodes. Otherwise the links of the node that has the most become a
 * group, and the rest is divided again.
 */
export function splitLinks<A>(items: readonly A[], linkOf: (item: A) => Ways): readonly (readonly A[])[] {
  if (items.length === 0) return [];
  const pairs = items.map((item) => endsOf(linkOf(item)));
  const isLinked = (a: NodeId, b: NodeId): boolean =>
    a === b || pairs.some((ends) => ends.includes(a) && ends.includes(b));
  const { receivers, senders } = mergeLinks(items.map(linkOf));
  const otherSide = receivers.length > 0 ? receivers : senders;
  const isComplete = senders.every((a) => otherSide.every((b) => isLinked(a, b)));
  if (isComplete) return [items];

  const nodes = sorted(pairs.flat());
  const degreeOf = (a: NodeId): number => nodes.filter((b) => isLinked(a, b)).length;
  const [center] = nodes.toSorted((a, b) => degreeOf(b) - degreeOf(a));
  const others = items.filter((_, i) => !pairs[i].includes(center));
  return [items.filter((_, i) => pairs[i].includes(center)), ...splitLinks(others, linkOf)];
}

/** Describes single links as two sides, the smaller first, or as one set of nodes if the links do not form two sides. */
export function mergeLinks(links: readonly Ways[]): Ways {
  const senders = sorted(links.flatMap((link) => link.senders));
  const receivers = sorted(links.flatMap((link) => link.receivers));
  const isOneWay = !links.some((link) => link.bothWays) && !senders.some((id) => receivers.includes(id));
  if (isOneWay) return { senders, receivers, bothWays: false };

  // One side consists of the nodes that an even number of links separates from the first node.
  const nodes = sorted([...senders, ...receivers]);
  const pairs = links.map(endsOf);
  let side: readonly NodeId[] = [nodes[0]];
  for (let i = 0; i < nodes.length; i++) side = neighborsOf(neighborsOf(side, pairs), pairs);
  const [smaller, larger] = [side, neighborsOf(side, pairs)].sort((a, b) => a.length - b.length);
  const isBipartite = nodes.every((id) => smaller.includes(id) !== larger.includes(id));
  return isBipartite
    ? { senders: smaller, receivers: larger, bothWays: true }
    : { senders: nodes, receivers: [], bothWays: true };
}

function neighborsOf(ids: readonly NodeId[], pairs: readonly (readonly NodeId[])[]): readonly NodeId[] {
  const neighbors: NodeId[] = [];
  for (const [a, b] of pairs) {
    if (ids.includes(a)) neighbors.push(b);
    if (ids.includes(b)) neighbors.push(a);
  }
  return sorted(neighbors);
}

function endsOf({ receivers, senders }: Ways): readonly NodeId[] {
  return [senders[0], receivers[0]];
}

/** The distinct ids, in ascending order. */
export function sorted(ids: Iterable<NodeId>): readonly NodeId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}
