// Joins the processes before and after a restart of the whole cluster, for `find_clusters.ts`. No message passes
// between them, so only the stored states can show that the new processes continue the old ones.
//
// An `Outline` summarizes the log of one process, and a `Life` is one node in it, from a start to the end.
import type { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { Life, Outline } from "./outline.ts";
import { areConsecutive, type Cluster, livesInOrder } from "./lives.ts";
import type { Tie } from "./message_ties.ts";

/** A life is compared with this many of its node's previous ones, since those between may be from other runs. */
const MAX_PREDECESSORS = 8;

/** Unites the clusters whose stored states show that one continues the other. */
export function uniteConsecutive(outlines: readonly Outline[], clusters: DisjointSets<Outline>): void {
  const positions = new Map(outlines.map((outline, i) => [outline, i]));
  const livesOfNodes = [...livesInOrder(outlines).values()];
  const pairsByDistance = Array.from({ length: MAX_PREDECESSORS }, (_, i) => pairsAtDistance(livesOfNodes, i + 1));
  // Closer lives are the better evidence, so after each union the search returns to the smallest distance.
  let next = 0;
  while (next < pairsByDistance.length) {
    const hasUnited = uniteOnce(pairsByDistance[next], clusters, positions);
    next = hasUnited ? 0 : next + 1;
  }
}

/** The processes of each two lives of one node that are `distance` apart. Direct successors have the distance 1. */
function pairsAtDistance(livesOfNodes: readonly (readonly Life[])[], distance: number): readonly Tie[] {
  return livesOfNodes.flatMap((lives) => lives.slice(distance).map((life, i): Tie => [lives[i].outline, life.outline]));
}

/**
 * One round over `pairs`, which returns whether it has united anything. A cluster grows at most once in a round, so that
 * a long chain of files is joined by halves. `positions` gives the order in which the processes were passed.
 */
function uniteOnce(
  pairs: readonly Tie[],
  clusters: DisjointSets<Outline>,
  positions: ReadonlyMap<Outline, number>,
): boolean {
  const sorted = (cluster: Cluster): Cluster =>
    cluster.toSorted((a, b) => Number(positions.get(a)) - Number(positions.get(b)));
  const grown = new Set<Cluster>();
  const compared = new Map<Cluster, Set<Cluster>>();
  for (const [a, b] of pairs) {
    const first = clusters.of(a);
    const second = clusters.of(b);
    if (first === second || grown.has(first) || grown.has(second)) continue;
    const comparedWithFirst = entryOf(compared, first, () => new Set<Cluster>());
    if (comparedWithFirst.has(second)) continue;
    comparedWithFirst.add(second);

    if (areConsecutive(sorted(first), sorted(second)) || areConsecutive(sorted(second), sorted(first))) {
      clusters.unite(a, b);
      grown.add(clusters.of(a));
    }
  }
  return grown.size > 0;
}
