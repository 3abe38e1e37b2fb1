// Orders the processes in which one node has run, if their lines are numbered. A wrong order would make a correct
// restart look like a loss of state. There are three kinds of evidence, and each can mislead:
//
// - the times of the steps, but a clock may be set back or be simulated
// - the places of the lines in the files, but files may be concatenated in any order
// - the stored states in which the processes start, but those assume that the host is correct
//
// Times and places are preferred, unless they would have the node gain state that it never had.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { compareStarts, isUnbroken } from "./stored_states.ts";
import type { Life, Outline } from "./outline.ts";
import { groupOf, type Recorder } from "../parse/process_log.ts";
import { MIN_UNIX_MS } from "../events/log_event.ts";

/** One node in one process. It has several lives if the process has lost lines. */
interface Process {
  readonly lives: readonly Life[];
  readonly place: Recorder["place"];
  /** The times of its first and its last step. NaN if unknown, so that every comparison is false. */
  readonly start: number;
  readonly end: number;
}

export interface ProcessOrder {
  /** The oldest first. */
  readonly lives: readonly Life[];
  /** If false, the order follows from the stored states, and so assumes that the host is correct. */
  readonly isCertain: boolean;
}

/** The lives of each process must be in order. */
export function orderOfProcesses(lives: readonly Life[]): ProcessOrder {
  const processes = processesOf(lives);
  if (processes.length === 1) return { lives, isCertain: true };

  const byTime = inTimeOrder(processes);
  const byPlace = inOrder(processes, isPlacedBefore);
  const hasDates = processes.every(({ start }) => start >= MIN_UNIX_MS);
  const stated = hasDates && byTime !== null ? byTime : byPlace;
  const byState = (stated ?? byTime ?? processes).toSorted(compareStoredStates);

  // Times that are not dates may count from the start of each process, so they only confirm an order.
  if (stated === null) return { lives: livesOf(byState), isCertain: isSameOrder(byState, byTime) };

  const isConfirmed = isSameOrder(stated, byState) || (hasDates && isSameOrder(byTime, byPlace));
  // A faulty host loses state, but gains none.
  const isMisleading = !isConfirmed && gainsState(stated) && isUnbroken(livesOf(byState));
  return isMisleading ? { lives: livesOf(byState), isCertain: false } : { lives: livesOf(stated), isCertain: true };
}

/** Of two processes that start alike, the one that has written nothing comes first. */
function compareStoredStates({ lives: [a] }: Process, { lives: [b] }: Process): number {
  return compareStarts(a, b) || Number(a.hasWritten) - Number(b.hasWritten);
}

function processesOf(lives: readonly Life[]): readonly Process[] {
  return [...groupBy(lives, ({ outline: { log } }) => log.recorder ?? log).values()].map((own) => {
    const first = own[0].outline.log;
    const last = own[own.length - 1].outline.log;
    return {
      lives: own,
      place: first.recorder?.place ?? null,
      start: first.recorder?.times?.[0] ?? first.events.find(({ happened }) => happened.kind === "message")?.at ?? NaN,
      end: last.recorder?.times?.[1] ?? last.events.findLast(({ happened }) => happened.kind === "message")?.at ?? NaN,
    };
  });
}

function isEarlier(a: Process, b: Process): boolean {
  return a.end <= b.start && a.start < b.end;
}

function isPlacedBefore({ place: a }: Process, { place: b }: Process): boolean {
  return a !== null && b !== null && a.files.precedes(a.last, b.first);
}

function beginsAtEarlierPlace({ place: a }: Process, { place: b }: Process): boolean {
  return a !== null && b !== null && (a === b || a.files.precedes(a.first, b.first));
}

/** A cache, because each process may be compared with every other. */
const PROCESSES = new WeakMap<Outline, Process>();

function processOf(outline: Outline): Process {
  const known = PROCESSES.get(outline) ?? processesOf([...outline.lives.values()])[0];
  PROCESSES.set(outline, known);
  return known;
}

/** Sorts the processes of one file by their places if the file is in order, and otherwise by their times. */
export function inOrderOfStarts(outlines: readonly Outline[]): readonly Outline[] {
  const processes = outlines.map(processOf);
  const byPlace = inOrder(processes, beginsAtEarlierPlace);
  return (byPlace ?? processes.sort((a, b) => a.start - b.start)).map(({ lives: [{ outline }] }) => outline);
}

/** Whether the dates or the places show that one process has ended before the other began. */
export function precedes(first: Outline, second: Outline): boolean {
  const a = processOf(first);
  const b = processOf(second);
  return (a.start >= MIN_UNIX_MS && isEarlier(a, b)) || isPlacedBefore(a, b);
}

/** Whether the dates, or else the places, show that both processes have run at the same time. */
export function haveRunTogether(first: Outline, second: Outline): boolean {
  const a = processOf(first);
  const b = processOf(second);
  const beginsBeforeEnd = ({ place: one }: Process, { place: other }: Process): boolean =>
    one !== null && other !== null && one.files.precedes(one.first, other.last);
  // Simulated clocks may begin at the same date in each test.
  if (isPlacedBefore(a, b) || isPlacedBefore(b, a)) return false;
  if (Math.min(a.start, b.start) >= MIN_UNIX_MS) return a.start <= b.end && b.start <= a.end;
  return beginsBeforeEnd(a, b) && beginsBeforeEnd(b, a);
}

function livesOf(processes: readonly Process[]): readonly Life[] {
  return processes.flatMap(({ lives }) => lives);
}

function inTimeOrder(processes: readonly Process[]): readonly Process[] | null {
  return inOrder(processes, isEarlier);
}

/** Null unless each process precedes the next. */
function inOrder(
  processes: readonly Process[],
  precedes: (a: Process, b: Process) => boolean,
): readonly Process[] | null {
  const sorted = processes.toSorted((a, b) => Number(precedes(b, a)) - Number(precedes(a, b)));
  return sorted.every((one, i) => i === 0 || precedes(sorted[i - 1], one)) ? sorted : null;
}

function isSameOrder(a: readonly Process[] | null, b: readonly Process[] | null): boolean {
  return a !== null && b !== null && a.every((one, i) => one === b[i]);
}

/** Whether a process starts with a term or an entry that none before it has had. */
function gainsState(processes: readonly Process[]): boolean {
  let term = 0;
  let index = 0;
  let commit = 0;
  for (const { lives, lives: [{ start }] } of processes) {
    if (start.term > term || start.log.lastIndex > index || start.commit > commit) return true;
    for (const state of lives.flatMap(({ end, start }) => [start, end])) {
      term = Math.max(term, state.term);
      index = Math.max(index, state.log.lastIndex);
      commit = Math.max(commit, state.commit);
    }
  }
  return false;
}

/**
 * Groups the processes by their files. A log may be rotated just when its node restarts, so that no recorder is in both
 * files. They still count as one if the dates order all processes of that node, and one of its peers has kept running.
 */
export function byFiles(outlines: readonly Outline[]): readonly (readonly Outline[])[] {
  const files = new DisjointSets([...groupBy(outlines, ({ log }) => groupOf(log)).values()]);
  const dated = datedProcessesByNode(outlines);
  for (const [id, processes] of dated) {
    for (let i = 1; i < processes.length; i++) {
      const { end: stoppedAt, lives: [previous] } = processes[i - 1];
      const { start: restartedAt, lives: [next] } = processes[i];
      if (files.of(previous.outline) === files.of(next.outline)) continue;
      const peers = previous.end.configuration.voters.flatMap((peer) => peer === id ? [] : dated.get(peer) ?? []);
      const peerKeptRunning = peers.some(({ end, start }) => start < stoppedAt && end > restartedAt);
      if (peerKeptRunning) files.unite(previous.outline, next.outline);
    }
  }
  return files.all;
}

/** The numbered processes that have dates, oldest first, of each node whose processes do not overlap in time. */
function datedProcessesByNode(outlines: readonly Outline[]): ReadonlyMap<NodeId, readonly Process[]> {
  const lives = outlines.flatMap(({ lives, log }) => log.recorder === undefined ? [] : [...lives.values()]);
  const dated = new Map<NodeId, Process[]>();
  for (const [id, own] of groupBy(lives, ({ start }) => start.id)) {
    for (const process of inTimeOrder(processesOf(own)) ?? []) {
      if (process.start >= MIN_UNIX_MS) pushTo(dated, id, process);
    }
  }
  return dated;
}
