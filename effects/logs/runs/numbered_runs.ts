// The rules that separate runs if the lines are numbered. README.md has all rules, and `find_clusters.ts` applies them.
//
// Processes are normally tied together by their messages. But two tests in one output begin with the same messages, so
// lost lines could make a process of one seem to belong to the other. Numbered lines offer more evidence: when each
// process ran. An `Outline` summarizes one process, and a `Life` one of its nodes.
import { groupBy } from "../../base/group_by.ts";
import type { Life, Outline } from "./outline.ts";
import { groupOf, isEmpty } from "../parse/process_log.ts";
import { orderOfProcesses } from "./process_order.ts";
import { haveRunTogether } from "./process_times.ts";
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
  return livesByNode(outlines).some((lives) => mayBeginAgain(hasLostLines ? lives : fromFirstStored(lives), lives[0]));
}

/** Without lost lines, a node may start empty several times before it first stores something. This skips those lives. */
function fromFirstStored(lives: readonly Life[]): readonly Life[] {
  const first = lives.findIndex(({ hasWritten, start }) => hasWritten || !isEmpty(start));
  return first < 0 ? [] : lives.slice(first);
}

/** Whether any of `lives`, except the one at their start, may belong to another run than the node's `first` life. */
function mayBeginAgain(lives: readonly Life[], first: Life): boolean {
  return lives.some((life, i) => i > 0 && mayBeginRun(life, lives[i - 1], first));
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
  const sets = new DisjointSets(outlines.map((outline) => [outline]));
  for (const lives of livesByNode(outlines)) {
    for (const { outline } of lives) sets.unite(lives[0].outline, outline);
  }
  const receivers = outlines.filter(({ log, received }) => log.recorder !== undefined && received.length > 0);
  for (const outline of receivers) {
    for (const { senders: [sender] } of outline.received) {
      if (sender !== undefined && sets.of(outline) !== sets.of(sender)) sets.unite(outline, sender);
    }
  }
  return [...groupBy(receivers, ({ log }) => groupOf(log)).values()]
    .some((file) => file.some((outline) => sets.of(outline) !== sets.of(file[0])));
}

/** The sets of processes in each of which some process was always running, and no node ran twice at once. */
export function uninterruptedRuns(outlines: readonly Outline[]): readonly (readonly Outline[])[] {
  const sets = new DisjointSets(outlines.map((outline) => [outline]));
  outlines.forEach((a, i) => {
    for (const b of outlines.slice(0, i)) {
      if (sets.of(a) !== sets.of(b) && haveRunTogether(a, b)) sets.unite(a, b);
    }
  });
  return sets.all.filter((run) => livesByNode(run).every((lives) => orderOfProcesses(lives).isCertain));
}
