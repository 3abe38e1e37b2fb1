// The rules that separate runs if the lines are numbered. README.md has all rules, and `find_clusters.ts` applies them.
//
// Processes are normally tied together by their messages. But two tests in one output begin with the same messages, so
// lost lines could make a process of one seem to belong to the other. Numbered lines offer more evidence: when each
// process ran. An `Outline` summarizes one process, and a `Life` one of its nodes.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { groupBy } from "../../base/group_by.ts";
import type { Life, Outline } from "./outline.ts";
import { groupOf, isEmpty } from "../parse/process_log.ts";
import { haveRunTogether, inOrderOfStarts, orderOfProcesses, precedes } from "./process_order.ts";
import { compareStarts } from "./stored_states.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";

export function isNumbered(lives: readonly Life[]): boolean {
  return lives.some(({ outline }) => outline.log.recorder !== undefined);
}

/** For each node, its lives in the numbered processes, oldest first. */
function livesByNode(outlines: readonly Outline[]): readonly (readonly Life[])[] {
  const lives = outlines.flatMap(({ lives, log }) => log.recorder === undefined ? [] : [...lives.values()]);
  return [...groupBy(lives, ({ start }) => start.id).values()].map((own) => orderOfProcesses(own).lives);
}

/** Whether the processes may be from several runs, and lost lines may hide where one ends. */
export function mayHideRuns(outlines: readonly Outline[]): boolean {
  const hasLostLines = outlines.some(({ log }) => log.recorder?.isInLossyLog);
  const hasUnsent = outlines.some(({ received }) => received.some(({ senders }) => senders.size === 0));
  if (!hasLostLines && !hasUnsent) return false;
  if (hasLostLines && outlines.some(({ log }) => log.recorder?.mayHaveRivals)) return true;
  if (hasUnrelatedNodes(outlines)) return true;
  return livesByNode(outlines).some((lives) => {
    // Without lost lines, a node may start empty several times before it first stores something.
    const from = hasLostLines ? 0 : lives.findIndex(({ hasWritten, start }) => hasWritten || !isEmpty(start));
    return from >= 0 && lives.some((life, i) => i > from && mayBeginRun(life, lives[i - 1], lives[0]));
  });
}

/** Whether a later life of a node may belong to another run than its `first` one. */
function mayBeginRun(life: Life, previous: Life, first: Life): boolean {
  const { isResumed, recorder } = life.outline.log;
  if (recorder === previous.outline.log.recorder) return false;
  const startsLikeFirst = first.hasWritten && compareStarts(first, life) === 0;
  return isResumed || isEmpty(life.start) || startsLikeFirst;
}

/** Whether one file has nodes that receive messages, but that no chain of logged messages connects. */
function hasUnrelatedNodes(outlines: readonly Outline[]): boolean {
  const sets = new DisjointSets(outlines.map((one) => [one]));
  for (const lives of livesByNode(outlines)) {
    for (const { outline } of lives) sets.unite(lives[0].outline, outline);
  }
  const receivers = outlines.filter(({ log, received }) => log.recorder !== undefined && received.length > 0);
  for (const one of receivers) {
    for (const { senders: [sender] } of one.received) {
      if (sender !== undefined && sets.of(one) !== sets.of(sender)) sets.unite(one, sender);
    }
  }
  return [...groupBy(receivers, ({ log }) => groupOf(log)).values()]
    .some((file) => file.some((one) => sets.of(one) !== sets.of(file[0])));
}

/** The sets of processes in each of which some process was always running, and no node ran twice at once. */
export function uninterruptedRuns(outlines: readonly Outline[]): readonly (readonly Outline[])[] {
  const sets = new DisjointSets(outlines.map((one) => [one]));
  outlines.forEach((a, i) => {
    for (const b of outlines.slice(0, i)) {
      if (sets.of(a) !== sets.of(b) && haveRunTogether(a, b)) sets.unite(a, b);
    }
  });
  return sets.all.filter((run) => livesByNode(run).every((lives) => orderOfProcesses(lives).isCertain));
}

/**
 * Splits the processes of one file wherever a cluster has ended before another begins with empty nodes. Messages cannot
 * separate two runs that are alike.
 */
export function consecutiveRuns(file: readonly Outline[]): readonly (readonly Outline[])[] {
  if (file.some(({ log }) => log.recorder === undefined)) return [file];
  const sorted = inOrderOfStarts(file);
  const runs: Outline[][] = [[]];
  sorted.forEach((one, i) => {
    const startsEmpty = [...one.log.starts.values()].every(isEmpty);
    if (i > 0 && startsEmpty && areSeparate(runs[runs.length - 1], sorted.slice(i))) runs.push([]);
    runs[runs.length - 1].push(one);
  });
  // Each run keeps the order of `file`.
  const positions = new Map(file.map((one, i) => [one, i]));
  return runs.map((run) => run.sort((a, b) => Number(positions.get(a)) - Number(positions.get(b))));
}

/** Both are in the order of their starts. */
function areSeparate(earlier: readonly Outline[], later: readonly Outline[]): boolean {
  if (!earlier.every((one) => precedes(one, later[0]))) return false;
  const before = firstStatesIn(earlier);
  const after = firstStatesIn(later);
  // A single node that begins anew may just as well have lost its disk.
  if (before.size + after.size <= 2) return false;
  const reusesIds = [...after.keys()].some((id) => before.has(id));
  if (!reusesIds || ![...after.values()].every(isEmpty)) return false;
  return hasMajority(before) && hasMajority(after) && isClosed(earlier) && isClosed(later);
}

function firstStatesIn(outlines: readonly Outline[]): ReadonlyMap<NodeId, Node> {
  return new Map(outlines.toReversed().flatMap(({ log }) => [...log.starts]));
}

function hasMajority(states: ReadonlyMap<NodeId, Node>): boolean {
  return [...states.values()].some(({ configuration: { voters } }) =>
    2 * voters.filter((id) => states.has(id)).length > voters.length
  );
}

/** Whether the processes receive no message that only others have sent. */
function isClosed(outlines: readonly Outline[]): boolean {
  const own = new Set(outlines);
  return outlines.every(({ received }) =>
    received.every(({ senders }) => senders.size === 0 || [...senders].some((one) => own.has(one)))
  );
}
