// Compares the lives of one node by their stored states, for `find_clusters.ts`.
//
// A "life" is one node in one process, from its start to the end of that process's log. A restart begins with what the
// previous life has stored, so the states show which lives can follow each other, and in which order. Two lives that
// begin with the same state are "rivals", and suggest two separate runs.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import type { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { isJustStarted } from "../fold/host_contract/watcher.ts";
import { isSameState } from "../../recorder/mod.ts";
import type { Life, Outline } from "./outline.ts";
import { isEmpty } from "../parse/process_log.ts";
import { orderOfProcesses } from "./process_order.ts";
import { compareStarts, haveSameEntry, isUnbroken, keepsState, losesOwnVote } from "./stored_states.ts";
import { isNumbered } from "./numbered_runs.ts";
import { MIN_UNIX_MS } from "../events/log_event.ts";

/** Processes that are taken for one run. */
export type Cluster = readonly Outline[];

/** Two consecutive lives of one node. */
interface Restart {
  readonly previous: Life;
  readonly next: Life;
}

export function livesByNode(cluster: Cluster): ReadonlyMap<NodeId, readonly Life[]> {
  return groupBy(cluster.flatMap(({ lives }) => [...lives.values()]), ({ start }) => start.id);
}

/** Whether two lives of a node start in the same state, and neither can have stored it for the other. */
export function areRivals(a: Life, b: Life): boolean {
  if (a.outline.log.isResumed || b.outline.log.isResumed) return false;
  return compareStarts(a, b) === 0 && (isEmpty(a.start) || (a.hasWritten && b.hasWritten));
}

/** Whether some node has rivals in different parts. */
export function haveRivals(outlines: readonly Outline[], parts: DisjointSets<Outline>): boolean {
  // Only a life that would be a rival of its own copy can have any rival.
  const lives = outlines.flatMap(({ lives }) => [...lives.values()]).filter((life) => areRivals(life, life));
  return [...groupBy(lives, ({ rank, start }) => `${start.id} ${rank}`).values()].some(([first, ...others]) =>
    others.some(({ outline }) => parts.of(outline) !== parts.of(first.outline))
  );
}

/** The number of nodes that have a life in one cluster and its rival in the other. */
export function countRivals(a: Cluster, b: Cluster): number {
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

/** The restarts at which a node passes from one part to another. */
function restartsBetween(parts: readonly Cluster[]): readonly Restart[] {
  const partOf = new Map(parts.flatMap((part) => part.map((outline) => [outline, part])));
  return [...livesInOrder(parts.flat()).values()]
    .flatMap((lives) => lives.slice(1).map((next, i) => ({ previous: lives[i], next })))
    .filter(({ next, previous }) => partOf.get(previous.outline) !== partOf.get(next.outline));
}

/** Whether every node that passes from one part to another continues with its stored state. */
export function fitTogether(parts: readonly Cluster[]): boolean {
  return restartsBetween(parts).every(({ next, previous }) =>
    keepsState(previous, next) && !losesOwnVote(previous, next) && resumes(previous, next)
  );
}

/**
 * Whether several nodes have a file that starts with an older entry where their previous file has committed a newer one.
 * A faulty host loses entries, but a run that starts from a fixture has different ones.
 */
export function haveOtherHistories(parts: readonly Cluster[]): boolean {
  const conflicts = restartsBetween(parts).filter(({ next, previous }) => {
    const { log } = previous.end;
    const { last } = next.start.log;
    const index = Math.min(previous.storedIndex, last.index);
    return log.knows(index) && log.termAt(index) > last.term;
  });
  return new Set(conflicts.map(({ previous }) => previous.start.id)).size > 1;
}

/**
 * Whether one cluster continues the other, although no message ties them. A run that starts from a fixture may resemble
 * a restart, so nothing that was written may be missing or different. A log of several nodes is complete by itself.
 */
export function areConsecutive(a: Cluster, b: Cluster): boolean {
  if ([...a, ...b].some(({ lives }) => lives.size > 1)) return false;
  const restarts = restartsBetween([a, b]);
  return restarts.every(({ next, previous }) => keepsState(previous, next) && keepsLog(previous, next)) &&
    restarts.every(({ previous }) => restarts.every(({ next }) => !haveOtherData(previous, next))) &&
    restarts.some(({ next, previous }) => resumes(previous, next));
}

function keepsLog(previous: Life, next: Life): boolean {
  const { stable } = previous.end;
  return next.start.log.lastIndex >= stable && haveSameEntry(previous, next, stable) !== false;
}

/** Whether two lives, of any nodes, have entries with the same index and term that differ. */
function haveOtherData(previous: Life, next: Life): boolean {
  const a = previous.end.log;
  const b = next.start.log;
  const index = Math.min(a.lastIndex, b.lastIndex);
  return haveSameEntry(previous, next, index) === false && a.termAt(index) === b.termAt(index);
}

/** The lives of each node, the oldest first. */
export function livesInOrder(cluster: Cluster): ReadonlyMap<NodeId, readonly Life[]> {
  const files = groupBy(cluster, ({ log }) => log.file);
  return new Map([...livesByNode(cluster)].map(([id, lives]) => [id, orderLives(id, lives, files)]));
}

/**
 * A node's own file has its lives in order, and so does a concatenation whose dates agree. Otherwise they are ordered by
 * what the node had stored, because names and clocks can mislead. If that order shows a loss, the host is at fault, and
 * only the clock or the file can tell the order.
 */
function orderLives(id: NodeId, logged: readonly Life[], files: ReadonlyMap<number, Cluster>): readonly Life[] {
  if (isNumbered(logged)) return orderOfProcesses(logged).lives;
  const { file } = logged[0].outline.log;
  const isOneFile = logged.every(({ outline }) => outline.log.file === file);
  // A repeated state says nothing about what is stored.
  if (isOneFile && logged.some(({ outline }) => outline.log.isResumed)) return logged;

  const times = logged.map(endTimeOf);
  const hasDates = times.every((time) => time >= MIN_UNIX_MS);
  const isChronological = hasDates && times.every((time, i) => i === 0 || time > times[i - 1]);
  if (isOneFile && (isChronological || files.get(file)?.every(({ lives }) => lives.has(id)))) return logged;

  const apparent = isOneFile ? logged : logged.toSorted((a, b) => endTimeOf(a) - endTimeOf(b));
  const byState = apparent.toSorted((a, b) => compareStarts(a, b) || Number(a.hasWritten) - Number(b.hasWritten));
  const hasApparentOrder = isOneFile || hasDates;
  return hasApparentOrder && !isUnbroken(byState) ? apparent : byState;
}

function endTimeOf({ outline: { log: { events } } }: Life): number {
  return events.findLast(({ happened }) => happened.kind === "message")?.at ?? 0;
}
