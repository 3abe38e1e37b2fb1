// Compares the states in which the processes of a node start and end.
import { entriesMatch } from "../../checks/entries.ts";
import type { Life } from "./outline.ts";

export function compareStarts(a: Life, b: Life): number {
  const others = b.rank;
  return a.rank.map((value, i) => value - others[i]).find((difference) => difference !== 0) ?? 0;
}

/** Whether both lives have the same entry at an index. Null if one of them has compacted it. */
export function haveSameEntry({ end: { log: a } }: Life, { start: { log: b } }: Life, index: number): boolean | null {
  if (index === 0 || !a.knows(index) || !b.knows(index)) return null;
  return entriesMatch(a.at(index) ?? a.snapshot, b.at(index) ?? b.snapshot);
}

/** Whether a life starts with everything that the previous one had stored. */
export function keepsState(previous: Life, life: Life): boolean {
  const { log, term } = life.start;
  return term >= previous.storedTerm && log.lastIndex >= previous.storedIndex &&
    haveSameEntry(previous, life, previous.storedIndex) !== false;
}

export function isUnbroken(lives: readonly Life[]): boolean {
  return lives.every((life, i) => i === 0 || keepsState(lives[i - 1], life));
}
