// Divides processes into parts: the sets that belong to one run by the evidence of their files alone.
// `find_clusters.ts` then unites parts by their messages.
//
// The processes of one file are usually one part. They are not if the whole cluster was created again while the files
// were kept. That shows when most nodes restart with an empty state, and hear from no node that has kept running.
//
// An `Outline` summarizes the log of one process, and a `Life` is one node in it, from a start to the end.
import { groupBy } from "../../base/group_by.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import type { Life, Outline } from "./outline.ts";
import { isEmpty } from "../parse/process_log.ts";
import { orderOfProcesses } from "./process_order.ts";
import { byFiles } from "./by_files.ts";
import { isNumbered, uninterruptedRuns } from "./numbered_runs.ts";
import { consecutiveRuns } from "./consecutive_runs.ts";
import { areRivals, type Cluster, livesByNode } from "./lives.ts";

/** The lives of one node in one file, the oldest first. */
type Chain = readonly Life[];

/** Divides the processes into parts. `isUnclear` means that lost lines may hide where a new run begins. */
export function partsOf(
  outlines: readonly Outline[],
  { isUnclear }: { readonly isUnclear: boolean },
): readonly Cluster[] {
  const files = byFiles(outlines).flatMap(consecutiveRuns);
  const chains = files.flatMap((file) => [...livesByNode(file).values()])
    .map((lives) => isNumbered(lives) ? orderOfProcesses(lives).lives : lives);
  if (!isCreatedAgain(chains) && !isUnclear) return files;

  // A file may hold several runs. So each recorder starts as a part of its own, and only certain links unite them.
  const parts = new DisjointSets([...groupBy(outlines, ({ log }) => log.recorder ?? log).values()]);
  if (isUnclear) uniteOverlapping(parts, outlines, files);
  for (const chain of chains) {
    const hasCertainOrder = !isNumbered(chain) || (!isUnclear && orderOfProcesses(chain).isCertain);
    if (hasCertainOrder) uniteRestarts(parts, chain);
  }
  return parts.all;
}

/** Unites the processes of a file between which some process was always running. */
function uniteOverlapping(parts: DisjointSets<Outline>, outlines: readonly Outline[], files: readonly Cluster[]): void {
  const fileSets = new DisjointSets(files);
  for (const run of uninterruptedRuns(outlines)) {
    for (const inFile of groupBy(run, (outline) => fileSets.of(outline)).values()) {
      for (const outline of inFile) parts.unite(inFile[0], outline);
    }
  }
}

/** Unites each life of a node with the one before it, unless it begins anew. */
function uniteRestarts(parts: DisjointSets<Outline>, chain: Chain): void {
  for (let i = 1; i < chain.length; i++) {
    if (!beginsAnew(chain[i], chain[0])) parts.unite(chain[i - 1].outline, chain[i].outline);
  }
}

/** Whether a life starts empty, or with the same state as its node's `first` life. */
function beginsAnew(life: Life, first: Life): boolean {
  return !life.outline.log.isResumed && (isEmpty(life.start) || areRivals(life, first));
}

/** Whether most nodes begin anew in their files, and none of them then hears from a node that has kept running. */
function isCreatedAgain(chains: readonly Chain[]): boolean {
  const firstRun = new Set<Outline>();
  const newBeginnings: Life[] = [];
  for (const lives of chains) {
    const anew = firstNewBeginning(lives);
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

/** A node that has never written anything restarts empty in any case, so only the lives after its first write count. */
function firstNewBeginning(chain: Chain): Life | undefined {
  const firstWriter = chain.findIndex(({ hasWritten }) => hasWritten);
  if (firstWriter < 0) return undefined;
  return chain.slice(firstWriter + 1).find((life) => beginsAnew(life, chain[0]));
}
