// Decides which processes belong to one run. Each process is given as an `Outline`, a summary of its log.
//
// A log has no identity of its cluster, and separate runs use the same ids and begin with the same messages. Joining
// two of them would show two leaders in one term, so logs that could belong to either of two runs stay apart.
//
// - `file_parts.ts` forms the "parts": the processes that their files alone show to be one run.
// - This file unites parts by "ties". A tie is a message that one part received, and that exactly one other part sent.
// - `consecutive_clusters.ts` joins what remains across a restart of the whole cluster.
//
// Two starts of one node are "rivals" if both can only be its beginning in a run (see `lives.ts`).
import { groupBy } from "../../base/group_by.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import type { Outline } from "./outline.ts";
import { haveRunTogether } from "./process_times.ts";
import { mayHideRuns } from "./numbered_runs.ts";
import { type Cluster, countRivals, fitTogether, haveOtherHistories, haveRivals } from "./lives.ts";
import { type Tie, tiesOf } from "./message_ties.ts";
import { partsOf } from "./file_parts.ts";
import { uniteConsecutive } from "./consecutive_clusters.ts";

export interface FoundCluster {
  /** The processes that their files tie together. They remain if the whole cluster turns out to be wrong. */
  readonly parts: readonly Cluster[];
  /** Whether some node begins anew in two logs, or has a file that does not continue its previous one. */
  readonly mayBeSeveralRuns: boolean;
}

/** Proposes which processes form a run. A merge of their logs must still confirm each proposal (see `isOneRun`). */
export function findClusters(outlines: readonly Outline[]): readonly FoundCluster[] {
  const isUnclear = mayHideRuns(outlines);
  const parts = partsOf(outlines, { isUnclear });
  const hasRivals = haveRivals(outlines, new DisjointSets(parts));
  const { clusters, entangled } = uniteByMessages(outlines, parts, { hasRivals, isUnclear });
  if (!hasRivals && !isUnclear && clusters.all.length > 1) uniteConsecutive(outlines, clusters);

  const entangledClusters = new Set(entangled.map((outline) => clusters.of(outline)));
  return [...groupBy(parts, ([first]) => clusters.of(first))].flatMap(([cluster, members]) => {
    const fits = fitTogether(members);
    const mayBeSeveralRuns = hasRivals || isUnclear || !fits;
    const isDoubtful = hasRivals ? entangledClusters.has(cluster) || !fits : haveOtherHistories(members);
    if (isDoubtful) return members.map((part) => ({ parts: [part], mayBeSeveralRuns }));
    return [{ parts: members, mayBeSeveralRuns }];
  });
}

/** The signs that the logs hold several runs. */
interface Doubts {
  /** Whether some node has rivals in different parts. */
  readonly hasRivals: boolean;
  /** Whether lost lines may hide where a new run begins. */
  readonly isUnclear: boolean;
}

/** Unites the parts that messages tie together. `entangled` has the processes whose tie crosses two runs. */
function uniteByMessages(
  outlines: readonly Outline[],
  parts: readonly Cluster[],
  { hasRivals, isUnclear }: Doubts,
): { readonly clusters: DisjointSets<Outline>; readonly entangled: readonly Outline[] } {
  const partSets = new DisjointSets(parts);
  const clusters = new DisjointSets(parts);
  const entangled: Outline[] = [];
  const applyTie = ([a, b]: Tie): void => {
    if (clusters.of(a) === clusters.of(b) || (isUnclear && !haveRunTogether(a, b))) return;
    const rivals = hasRivals ? countRivals(clusters.of(a), clusters.of(b)) : 0;
    if (rivals === 0) clusters.unite(a, b);
    // One node may have restarted empty. If more have two beginnings, a message has passed between two runs.
    if (rivals > 1) entangled.push(a, b);
  };
  const { mutual, oneWay } = tiesOf(outlines, partSets);
  mutual.forEach(applyTie);

  // A unit test makes up the messages to its node, and another test's node may happen to send one of them. So one
  // direction is enough only to join a run whose files have confirmed each other.
  const isConfirmed = (outline: Outline): boolean => clusters.of(outline).length > partSets.of(outline).length;
  let remaining = oneWay;
  while (true) {
    const ready = new Set(remaining.filter((tie) => tie.some(isConfirmed)));
    if (ready.size === 0) return { clusters, entangled };
    ready.forEach(applyTie);
    remaining = remaining.filter((tie) => !ready.has(tie));
  }
}

/** How well merged logs confirm each other. */
export interface Confirmations {
  /** The deliveries that were never sent, and that no lost ending explains. */
  readonly contradicted: number;
  /** The deliveries of messages that were sent, from the first contradiction on. */
  readonly confirmedSince: number;
  /** The appends with data that arrived as they were sent, and that arrived with other data. */
  readonly sameData: number;
  readonly otherData: number;
}

/**
 * Whether a cluster of several parts has turned out to be one run, once its logs are merged.
 *
 * Separate runs stop confirming each other where they diverge. If a host alters or makes up a message, the answers to it
 * are confirmed again, but that is trusted only if the logs cannot be those of several runs.
 */
export function isOneRun(
  { confirmedSince, contradicted, otherData, sameData }: Confirmations,
  mayBeSeveralRuns: boolean,
): boolean {
  return mayBeSeveralRuns
    ? contradicted + otherData === 0
    : confirmedSince >= 2 * contradicted && sameData >= otherData;
}
