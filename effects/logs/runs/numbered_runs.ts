// What numbered lines add to the rules that separate runs. Two tests in one output begin with the same messages, so lost
// lines could make a process of one seem to belong to the other.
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

function chainsOf(outlines: readonly Outline[]): readonly (readonly Life[])[] {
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
  return chainsOf(outlines).some((lives) => {
    const isFirstOfProcess = (i: number): boolean =>
      lives[i].outline.log.recorder !== lives[i - 1].outline.log.recorder;
    const isLikeFirst = (i: number): boolean => lives[0].hasWritten && compareStarts(lives[0], lives[i]) === 0;
    const from = hasLostLines ? 0 : lives.findIndex(({ hasWritten, start }) => hasWritten || !isEmpty(start));
    return lives.some(({ outline, start }, i) =>
      from >= 0 && i > from && isFirstOfProcess(i) && (outline.log.isResumed || isEmpty(start) || isLikeFirst(i))
    );
  });
}

/** Whether one file has nodes that receive messages, but that no chain of logged messages connects. */
function hasUnrelatedNodes(outlines: readonly Outline[]): boolean {
  const sets = new DisjointSets(outlines.map((one) => [one]));
  for (const lives of chainsOf(outlines)) for (const { outline } of lives) sets.unite(lives[0].outline, outline);
  const receivers = outlines.filter(({ log, received }) => log.recorder !== undefined && received.length > 0);
  for (const one of receivers) {
    for (const { senders: [sender = one] } of one.received) {
      if (sets.of(one) !== sets.of(sender)) sets.unite(one, sender);
    }
  }
  return [...groupBy(receivers, ({ log }) => groupOf(log)).values()]
    .some((file) => file.some((one) => sets.of(one) !== sets.of(file[0])));
}

/** The sets of processes in each of which some process was always running, and no node ran twice at once. */
export function uninterruptedRuns(outlines: readonly Outline[]): readonly (readonly Outline[])[] {
  const sets = new DisjointSets(outlines.map((one) => [one]));
  outlines.forEach((a, i) => {
    for (const b of outlines.slice(0, i)) if (sets.of(a) !== sets.of(b) && haveRunTogether(a, b)) sets.unite(a, b);
  });
  return sets.all.filter((run) => chainsOf(run).every((lives) => orderOfProcesses(lives).isCertain));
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
    if (i > 0 && [...one.log.starts.values()].every(isEmpty) && areSeparate(runs[runs.length - 1], sorted.slice(i))) {
      runs.push([]);
    }
    runs[runs.length - 1].push(one);
  });
  const positions = new Map(file.map((one, i) => [one, i]));
  return runs.map((run) => run.sort((a, b) => Number(positions.get(a)) - Number(positions.get(b))));
}

/** Both are in the order of their starts. */
function areSeparate(earlier: readonly Outline[], later: readonly Outline[]): boolean {
  if (!earlier.every((one) => precedes(one, later[0]))) return false;
  const before = firstStatesIn(earlier);
  const after = firstStatesIn(later);
  // A single node that begins anew may just as well have lost its disk.
  return before.size + after.size > 2 && [...after.values()].every(isEmpty) &&
    [...after.keys()].some((id) => before.has(id)) &&
    [before, after].every(hasMajority) && [earlier, later].every(isClosed);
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
