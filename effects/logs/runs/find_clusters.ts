// Decides which processes belong to one run. Each process is given as an `Outline`, a summary of its log.
// `message_ties.ts` defines "part" and "tie", and `lives.ts` defines "life" and "rival".
//
// A log has no identity of its cluster, and separate runs use the same ids and begin with the same messages. Joining two
// of them would show two leaders in one term. So only a message that exactly one file sent ties two logs together, and
// logs that could belong to either of two runs stay apart.
//
// - Files of different nodes are one run if each node receives messages that the other's reducer has sent. For a
//   further file of such a run, one direction is enough.
// - If most nodes restart with an empty state, and receive no message from a node that has kept running, the cluster
//   was created again.
// - A later file of a node continues its run only if it starts from a stored state, and not if several nodes' files
//   start with other entries than those nodes had committed.
import { groupBy } from "../../base/group_by.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { Life, Outline } from "./outline.ts";
import { isEmpty } from "../parse/process_log.ts";
import { byFiles, haveRunTogether, orderOfProcesses } from "./process_order.ts";
import { consecutiveRuns, isNumbered, mayHideRuns, uninterruptedRuns } from "./numbered_runs.ts";
import {
  areConsecutive,
  areRivals,
  type Cluster,
  countRivals,
  fitTogether,
  haveOtherHistories,
  haveRivals,
  livesByNode,
  livesInOrder,
} from "./lives.ts";
import { type Tie, tiesOf } from "./message_ties.ts";

export interface FoundCluster {
  /** The processes that their files tie together. They remain if the whole cluster turns out to be wrong. */
  readonly parts: readonly Cluster[];
  /** Whether some node begins anew in two logs, or has a file that does not continue its previous one. */
  readonly mayBeSeveralRuns: boolean;
}

/** A life is compared with this many of its node's previous ones, since those between may be from other runs. */
const MAX_PREDECESSORS = 8;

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

/** If all nodes restart together, only their stored states tie the new processes to the old ones. */
function uniteConsecutive(outlines: readonly Outline[], clusters: DisjointSets<Outline>): void {
  const positions = new Map(outlines.map((outline, i) => [outline, i]));
  const inOrder = (outline: Outline): Cluster =>
    clusters.of(outline).toSorted((a, b) => Number(positions.get(a)) - Number(positions.get(b)));
  const chains = [...livesInOrder(outlines).values()];
  // First the lives of a node that follow each other directly, then those with one life in between, and so on.
  const pairsByDistance = Array.from(
    { length: MAX_PREDECESSORS },
    (_, distance) =>
      chains.flatMap((lives) => lives.slice(distance + 1).map((life, i): Tie => [lives[i].outline, life.outline])),
  );
  // A cluster grows at most once in a round, so that a long chain of files is joined by halves.
  const uniteSome = (candidates: readonly Tie[]): boolean => {
    const grown = new Set<Cluster>();
    const compared = new Map<Cluster, Set<Cluster>>();
    for (const [a, b] of candidates) {
      const first = clusters.of(a);
      const second = clusters.of(b);
      const known = entryOf(compared, first, () => new Set<Cluster>());
      if (first === second || grown.has(first) || grown.has(second) || known.has(second)) continue;
      known.add(second);
      if (!areConsecutive(inOrder(a), inOrder(b)) && !areConsecutive(inOrder(b), inOrder(a))) continue;
      clusters.unite(a, b);
      grown.add(clusters.of(a));
    }
    return grown.size > 0;
  };
  // Each round uses the smallest distance that unites anything.
  while (pairsByDistance.some(uniteSome)) continue;
}

/** The processes of a file belong to one run, unless the whole cluster was created again while the files were kept. */
function partsOf(outlines: readonly Outline[], { isUnclear }: Pick<Doubts, "isUnclear">): readonly Cluster[] {
  const files = byFiles(outlines).flatMap(consecutiveRuns);
  // Each chain has the lives of one node in one file, the oldest first.
  const chains = files.flatMap((file) => [...livesByNode(file).values()])
    .map((lives) => isNumbered(lives) ? orderOfProcesses(lives).lives : lives);
  if (!isCreatedAgain(chains) && !isUnclear) return files;

  const parts = new DisjointSets([...groupBy(outlines, ({ log }) => log.recorder ?? log).values()]);
  const fileSets = new DisjointSets(files);
  for (const run of isUnclear ? uninterruptedRuns(outlines) : []) {
    for (const inFile of groupBy(run, (outline) => fileSets.of(outline)).values()) {
      for (const outline of inFile) parts.unite(inFile[0], outline);
    }
  }

  const hasCertainOrder = (lives: readonly Life[]): boolean =>
    !isNumbered(lives) || (!isUnclear && orderOfProcesses(lives).isCertain);
  for (const lives of chains.filter(hasCertainOrder)) {
    for (let i = 1; i < lives.length; i++) {
      if (!beginsAnew(lives[i], lives[0])) parts.unite(lives[i - 1].outline, lives[i].outline);
    }
  }
  return parts.all;
}

/** Whether a life starts empty, or with the same state as its node's `first` life. */
function beginsAnew(life: Life, first: Life): boolean {
  return !life.outline.log.isResumed && (isEmpty(life.start) || areRivals(life, first));
}

/** Whether most nodes begin anew in their files, and none of them then hears from a node that has kept running. */
function isCreatedAgain(chains: readonly (readonly Life[])[]): boolean {
  const firstRun = new Set<Outline>();
  const newBeginnings: Life[] = [];
  for (const lives of chains) {
    // A node that has never written anything restarts empty in any case.
    const firstWriter = lives.findIndex(({ hasWritten }) => hasWritten);
    const anew = firstWriter < 0 ? undefined : lives.slice(firstWriter + 1).find((life) => beginsAnew(life, lives[0]));
    const earlier = anew === undefined ? lives : lives.slice(0, lives.indexOf(anew));
    for (const { outline } of earlier) firstRun.add(outline);
    if (anew !== undefined) newBeginnings.push(anew);
  }

  const nodeCount = new Set(newBeginnings.map(({ start }) => start.id)).size;
  const isMajority = nodeCount > 1 && 2 * nodeCount > newBeginnings[0].start.configuration.voters.length;
  const rejoinsFirstRun = ({ outline: { received } }: Life): boolean => {
    const senders = [...received.at(0)?.senders ?? []];
    return senders.length > 0 && senders.every((sender) => firstRun.has(sender));
  };
  return isMajority && !newBeginnings.some(rejoinsFirstRun);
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
