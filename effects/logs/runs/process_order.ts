// Orders the processes in which one node has run, if their lines are numbered. A wrong order would make a correct
// restart look like a loss of state. There are three kinds of evidence, and each can mislead:
//
// - the times of the steps, but a clock may be set back or be simulated
// - the places of the lines in the files, but files may be concatenated in any order
// - the stored states in which the processes start, but those assume that the host is correct
//
// Times and places are preferred, unless they would have the node gain state that it never had.
import { compareStarts, isUnbroken } from "./stored_states.ts";
import type { Life } from "./outline.ts";
import { MIN_UNIX_MS } from "../events/log_event.ts";
import { inOrder, inTimeOrder, isPlacedBefore, type Process, processesOf } from "./process_times.ts";

export interface ProcessOrder {
  /** The oldest first. */
  readonly lives: readonly Life[];
  /** If false, the order follows from the stored states, and so assumes that the host is correct. */
  readonly isCertain: boolean;
}

/** Orders the lives of one node. Those of each single process must already be in order. */
export function orderOfProcesses(lives: readonly Life[]): ProcessOrder {
  const processes = processesOf(lives);
  if (processes.length === 1) return { lives, isCertain: true };

  const byTime = inTimeOrder(processes);
  const byPlace = inOrder(processes, isPlacedBefore);
  const hasDates = processes.every(({ start }) => start >= MIN_UNIX_MS);
  // The order that the log itself shows, without assuming a correct host.
  const observed = hasDates && byTime !== null ? byTime : byPlace;
  const byState = (observed ?? byTime ?? processes).toSorted(compareStoredStates);

  // Times that are not dates may count from the start of each process, so they only confirm an order.
  if (observed === null) return { lives: livesOf(byState), isCertain: isSameOrder(byState, byTime) };

  const isConfirmed = isSameOrder(observed, byState) || (hasDates && isSameOrder(byTime, byPlace));
  // A faulty host loses state, but gains none.
  const isMisleading = !isConfirmed && gainsState(observed) && isUnbroken(livesOf(byState));
  return isMisleading ? { lives: livesOf(byState), isCertain: false } : { lives: livesOf(observed), isCertain: true };
}

/** Of two processes that start alike, the one that has written nothing comes first. */
function compareStoredStates({ lives: [a] }: Process, { lives: [b] }: Process): number {
  return compareStarts(a, b) || Number(a.hasWritten) - Number(b.hasWritten);
}

function livesOf(processes: readonly Process[]): readonly Life[] {
  return processes.flatMap(({ lives }) => lives);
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
