// Compares when two processes have run, if their lines are numbered. There are two kinds of evidence, and each can
// mislead:
//
// - the times of the steps, but a clock may be set back or be simulated. A time counts as a date from `MIN_UNIX_MS` on.
// - the places of the lines in the files, but files may be concatenated in any order
//
// An `Outline` summarizes the log of one process, and a `Life` is one node in it.
import { groupBy } from "../../base/group_by.ts";
import type { Life, Outline } from "./outline.ts";
import type { Recorder } from "../parse/process_log.ts";
import { MIN_UNIX_MS } from "../events/log_event.ts";

/** One node in one process. It has several lives if the process has lost lines. */
export interface Process {
  readonly lives: readonly Life[];
  readonly place: Recorder["place"];
  /** The times of its first and its last step. NaN if unknown, so that every comparison is false. */
  readonly start: number;
  readonly end: number;
}

export function processesOf(lives: readonly Life[]): readonly Process[] {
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

export function isPlacedBefore({ place: a }: Process, { place: b }: Process): boolean {
  return a !== null && b !== null && a.files.precedes(a.last, b.first);
}

function beginsAtEarlierPlace({ place: a }: Process, { place: b }: Process): boolean {
  return a !== null && b !== null && (a === b || a.files.precedes(a.first, b.first));
}

function beginsBeforeEnd({ place: a }: Process, { place: b }: Process): boolean {
  return a !== null && b !== null && a.files.precedes(a.first, b.last);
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
  // Simulated clocks may begin at the same date in each test.
  if (isPlacedBefore(a, b) || isPlacedBefore(b, a)) return false;
  if (Math.min(a.start, b.start) >= MIN_UNIX_MS) return a.start <= b.end && b.start <= a.end;
  return beginsBeforeEnd(a, b) && beginsBeforeEnd(b, a);
}

export function inTimeOrder(processes: readonly Process[]): readonly Process[] | null {
  return inOrder(processes, isEarlier);
}

/** Null unless each process precedes the next. */
export function inOrder(
  processes: readonly Process[],
  precedes: (a: Process, b: Process) => boolean,
): readonly Process[] | null {
  const sorted = processes.toSorted((a, b) => Number(precedes(b, a)) - Number(precedes(a, b)));
  return sorted.every((one, i) => i === 0 || precedes(sorted[i - 1], one)) ? sorted : null;
}
