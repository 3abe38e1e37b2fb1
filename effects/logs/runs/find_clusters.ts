// Decides which processes belong to one run, and in which order the processes of each node ran.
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
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { isJustStarted } from "../fold/host_contract/watcher.ts";
import { isSameState } from "../../recorder/mod.ts";
import type { Life, Outline } from "./outline.ts";
import { isEmpty } from "../parse/process_log.ts";
import { byFiles, haveRunTogether, orderOfProcesses } from "./process_order.ts";
import { compareStarts, haveSameEntry, isUnbroken, keepsState } from "./stored_states.ts";
import { consecutiveRuns, isNumbered, mayHideRuns, uninterruptedRuns } from "./numbered_runs.ts";
import { MIN_UNIX_MS } from "../events/log_event.ts";

/** Processes that are taken for one run. */
export type Cluster = readonly Outline[];

export interface FoundCluster {
  /** The processes that their files tie together. They remain if the whole cluster turns out to be wrong. */
  readonly parts: readonly Cluster[];
  /** Whether some node begins anew in two logs, or has a file that does not continue its previous one. */
  readonly mayBeSeveralRuns: boolean;
}

/** A life is compared with this many of its node's previous ones, since those between may be from other runs. */
const MAX_PREDECESSORS = 8;

export function findClusters(outlines: readonly Outline[]): readonly FoundCluster[] {
  const isUnclear = mayHideRuns(outlines);
  const parts = partsOf(outlines, isUnclear);
  const clusters = new DisjointSets(parts);
  const partSets = new DisjointSets(parts);
  const hasRivals = haveRivals(outlines, partSets);
  const entangled: Outline[] = [];
  const tie = ([a, b]: Tie): void => {
    if (clusters.of(a) === clusters.of(b) || (isUnclear && !haveRunTogether(a, b))) return;
    const rivals = hasRivals ? countRivals(clusters.of(a), clusters.of(b)) : 0;
    if (rivals === 0) clusters.unite(a, b);
    // One node may have restarted empty. If more have two beginnings, a message has passed between two runs.
    if (rivals > 1) entangled.push(a, b);
  };
  const { mutual, oneWay } = tiesOf(outlines, partSets);
  mutual.forEach(tie);
  // A unit test makes up the messages to its node, and another test's node may happen to send one of them. So one
  // direction is enough only to join a run whose files have confirmed each other.
  const isConfirmed = (one: Outline): boolean => clusters.of(one).length > partSets.of(one).length;
  let open = oneWay;
  let count = Infinity;
  while (open.length < count) {
    count = open.length;
    const ready = new Set(open.filter((one) => one.some(isConfirmed)));
    ready.forEach(tie);
    open = open.filter((one) => !ready.has(one));
  }
  if (!hasRivals && !isUnclear && clusters.all.length > 1) uniteConsecutive(outlines, clusters);
  const tangled = new Set(entangled.map((one) => clusters.of(one)));
  return [...groupBy(parts, ([first]) => clusters.of(first))].flatMap(([cluster, own]) => {
    const fit = fitTogether(own);
    const isDoubtful = hasRivals ? tangled.has(cluster) || !fit : haveOtherHistories(own);
    const mayBeSeveralRuns = hasRivals || isUnclear || !fit;
    return (isDoubtful ? own.map((part) => [part]) : [own]).map((parts) => ({ parts, mayBeSeveralRuns }));
  });
}

/** If all nodes restart together, only their stored states tie the new processes to the old ones. */
function uniteConsecutive(outlines: readonly Outline[], clusters: DisjointSets<Outline>): void {
  const positions = new Map(outlines.map((one, i) => [one, i]));
  const inOrder = (one: Outline): Cluster =>
    clusters.of(one).toSorted((a, b) => Number(positions.get(a)) - Number(positions.get(b)));
  const chains = [...livesInOrder(outlines).values()];
  const pairs = Array.from(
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
  while (pairs.some(uniteSome)) continue;
}

// ---- Files ----

/** The processes of a file belong to one run, unless the whole cluster was created again while the files were kept. */
function partsOf(outlines: readonly Outline[], isUnclear: boolean): readonly Cluster[] {
  const files = byFiles(outlines).flatMap(consecutiveRuns);
  const chains = files.flatMap((file) => [...livesByNode(file).values()])
    .map((lives) => isNumbered(lives) ? orderOfProcesses(lives).lives : lives);
  const isNew = isCreatedAgain(chains);
  if (!isNew && !isUnclear) return files;
  const parts = new DisjointSets([...groupBy(outlines, ({ log }) => log.recorder ?? log).values()]);
  const fileSets = new DisjointSets(files);
  if (isUnclear) {
    for (const run of uninterruptedRuns(outlines)) {
      for (const own of groupBy(run, (one) => fileSets.of(one)).values()) {
        for (const one of own) parts.unite(own[0], one);
      }
    }
  }
  for (const lives of chains.filter((one) => !isNumbered(one) || (!isUnclear && orderOfProcesses(one).isCertain))) {
    lives.forEach((life, i) => {
      if (i > 0 && !beginsAnew(life, lives[0])) parts.unite(lives[i - 1].outline, life.outline);
    });
  }
  return parts.all;
}

function beginsAnew(life: Life, first: Life): boolean {
  return !life.outline.log.isResumed && (isEmpty(life.start) || areRivals(life, first));
}

/** Whether most nodes begin anew in their files, and none of them then hears from a node that has kept running. */
function isCreatedAgain(chains: readonly (readonly Life[])[]): boolean {
  const firstRun = new Set<Outline>();
  const later: Life[] = [];
  for (const lives of chains) {
    const written = lives.findIndex(({ hasWritten }) => hasWritten);
    const end = lives.findIndex((life, i) => written >= 0 && i > written && beginsAnew(life, lives[0]));
    for (const { outline } of end < 0 ? lives : lives.slice(0, end)) firstRun.add(outline);
    if (end >= 0) later.push(lives[end]);
  }
  const count = new Set(later.map(({ start }) => start.id)).size;
  const rejoins = ({ outline: { received } }: Life): boolean => {
    const senders = [...received.at(0)?.senders ?? []];
    return senders.length > 0 && senders.every((one) => firstRun.has(one));
  };
  return count > 1 && 2 * count > later[0].start.configuration.voters.length && !later.some(rejoins);
}

// ---- Messages ----

/** A process, and one that has sent messages which it received. */
type Tie = readonly [receiver: Outline, sender: Outline];

/** The ties with the most messages come first. A mutual one has another in the opposite direction between its parts. */
function tiesOf(
  outlines: readonly Outline[],
  parts: DisjointSets<Outline>,
): { readonly mutual: readonly Tie[]; readonly oneWay: readonly Tie[] } {
  const lives = livesByNode(outlines);
  // If none of the messages from a node is in its only log, a match in the other direction is chance.
  const denies = ({ received }: Outline, sender: Outline): boolean => {
    const expected = received.filter(({ from }) => sender.lives.has(from) && lives.get(from)?.length === 1);
    return expected.length > 0 && expected.every(({ senders }) => senders.size === 0);
  };
  const samples = [...new Set(outlines.flatMap(({ received }) => received))];
  const origins = new Map(samples.map((one) => [one, new Set([...one.senders].map((sender) => parts.of(sender)))]));
  const ties = outlines
    .flatMap((receiver) => {
      const certain = [...new Set(receiver.received)].filter((sample) => origins.get(sample)?.size === 1);
      const bySender = groupBy(certain, ({ senders: [sender] }) => sender);
      return [...bySender].map(([sender, { length }]) => ({ receiver, sender, length }));
    })
    .filter(({ receiver, sender }) => !denies(sender, receiver))
    .sort((a, b) => b.length - a.length)
    .map(({ receiver, sender }): Tie => [receiver, sender]);
  // If two runs begin alike, both have sent the first messages. Several of those also count as the opposite direction.
  const sendersTo = (part: Cluster): ReadonlySet<Cluster> => {
    const once = new Set<Cluster>();
    const confirmed = new Set<Cluster>();
    for (const sample of new Set(part.flatMap(({ received }) => received))) {
      const possible = origins.get(sample) ?? new Set();
      for (const one of possible) (possible.size === 1 || once.has(one) ? confirmed : once).add(one);
    }
    return confirmed;
  };
  const senders = new Map<Cluster, ReadonlySet<Cluster>>();
  const isMutual = ([receiver, sender]: Tie): boolean =>
    entryOf(senders, parts.of(sender), () => sendersTo(parts.of(sender))).has(parts.of(receiver));
  return { mutual: ties.filter(isMutual), oneWay: ties.filter((one) => !isMutual(one)) };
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

// ---- Stored states ----

function livesByNode(cluster: Cluster): ReadonlyMap<NodeId, readonly Life[]> {
  return groupBy(cluster.flatMap(({ lives }) => [...lives.values()]), ({ start }) => start.id);
}

/** Whether two lives of a node start in the same state, and neither can have stored it for the other. */
function areRivals(a: Life, b: Life): boolean {
  if (a.outline.log.isResumed || b.outline.log.isResumed) return false;
  return compareStarts(a, b) === 0 && (isEmpty(a.start) || (a.hasWritten && b.hasWritten));
}

/** Whether some node has rivals in different parts. */
function haveRivals(outlines: readonly Outline[], parts: DisjointSets<Outline>): boolean {
  const lives = outlines.flatMap(({ lives }) => [...lives.values()]).filter((life) => areRivals(life, life));
  return [...groupBy(lives, ({ rank, start }) => `${start.id} ${rank}`).values()].some(([first, ...others]) =>
    others.some(({ outline }) => parts.of(outline) !== parts.of(first.outline))
  );
}

/** The number of nodes that have a life in one cluster and its rival in the other. */
function countRivals(a: Cluster, b: Cluster): number {
  const others = livesByNode(b);
  return [...livesByNode(a)].filter(([id, lives]) =>
    lives.some((life) => others.get(id)?.some((other) => areRivals(life, other)))
  ).length;
}

/** Whether a life starts with a state that the previous one has shown. */
function resumes(previous: Life, life: Life): boolean {
  const { end } = previous;
  const { start } = life;
  if (!isJustStarted(start) && !life.outline.log.isResumed) return isSameState(end, start);
  const index = Math.min(end.log.lastIndex, start.log.lastIndex);
  return index === 0 ? start.term > 0 && start.term === end.term : haveSameEntry(previous, life, index) === true;
}

/** The lives of a node that follow each other, and are in different parts. */
function seamsOf(parts: readonly Cluster[]): readonly (readonly [previous: Life, next: Life])[] {
  const partOf = new Map(parts.flatMap((part) => part.map((outline) => [outline, part])));
  return [...livesInOrder(parts.flat()).values()].flatMap((lives) =>
    lives.slice(1).map((life, i) => [lives[i], life] as const)
  ).filter(([previous, next]) => partOf.get(previous.outline) !== partOf.get(next.outline));
}

function fitTogether(parts: readonly Cluster[]): boolean {
  return seamsOf(parts).every(([previous, next]) => keepsState(previous, next) && resumes(previous, next));
}

/**
 * Whether several nodes have a file that starts with an older entry where their previous file has committed a newer one.
 * A faulty host loses entries, but a run that starts from a fixture has different ones.
 */
function haveOtherHistories(parts: readonly Cluster[]): boolean {
  const conflicts = seamsOf(parts).filter(([{ end: { log }, storedIndex }, { start: { log: { last } } }]) => {
    const index = Math.min(storedIndex, last.index);
    return log.knows(index) && log.termAt(index) > last.term;
  });
  return new Set(conflicts.map(([{ start }]) => start.id)).size > 1;
}

/**
 * Whether one cluster continues the other, although no message ties them. A run that starts from a fixture may resemble
 * a restart, so nothing that was written may be missing or different. A log of several nodes is complete by itself.
 */
function areConsecutive(a: Cluster, b: Cluster): boolean {
  if ([...a, ...b].some(({ lives }) => lives.size > 1)) return false;
  const seams = seamsOf([a, b]);
  const keepsLog = (previous: Life, next: Life): boolean => {
    const { stable } = previous.end;
    return next.start.log.lastIndex >= stable && haveSameEntry(previous, next, stable) !== false;
  };
  return seams.every(([previous, next]) => keepsState(previous, next) && keepsLog(previous, next)) &&
    seams.every(([previous]) => seams.every(([, next]) => !haveOtherData(previous, next))) &&
    seams.some(([previous, next]) => resumes(previous, next));
}

/** Whether two lives, of any nodes, have entries with the same index and term that differ. */
function haveOtherData(previous: Life, next: Life): boolean {
  const a = previous.end.log;
  const b = next.start.log;
  const index = Math.min(a.lastIndex, b.lastIndex);
  return haveSameEntry(previous, next, index) === false && a.termAt(index) === b.termAt(index);
}

// ---- Order ----

/**
 * The lives of each node, the oldest first. A node's own file has them in order, and so does a concatenation whose dates
 * agree. Otherwise they are ordered by what the node had stored, because names and clocks can mislead. If that shows a
 * loss, the host is at fault, and only the clock or the file can tell the order.
 */
export function livesInOrder(cluster: Cluster): ReadonlyMap<NodeId, readonly Life[]> {
  const files = groupBy(cluster, ({ log }) => log.file);
  return new Map([...livesByNode(cluster)].map(([id, logged]) => {
    if (isNumbered(logged)) return [id, orderOfProcesses(logged).lives];
    const { file } = logged[0].outline.log;
    const isOneFile = logged.every(({ outline }) => outline.log.file === file);
    // A repeated state says nothing about what is stored.
    if (isOneFile && logged.some(({ outline }) => outline.log.isResumed)) return [id, logged];
    const times = logged.map(endTimeOf);
    const hasDates = times.every((time) => time >= MIN_UNIX_MS);
    const isChronological = hasDates && times.every((time, i) => i === 0 || time > times[i - 1]);
    if (isOneFile && (isChronological || files.get(file)?.every(({ lives }) => lives.has(id)))) return [id, logged];
    const apparent = isOneFile ? logged : logged.toSorted((a, b) => endTimeOf(a) - endTimeOf(b));
    const byState = apparent.toSorted((a, b) => compareStarts(a, b) || Number(a.hasWritten) - Number(b.hasWritten));
    return [id, (!isOneFile && !hasDates) || isUnbroken(byState) ? byState : apparent];
  }));
}

function endTimeOf({ outline: { log: { events } } }: Life): number {
  return events.findLast(({ happened }) => happened.kind === "message")?.at ?? 0;
}
