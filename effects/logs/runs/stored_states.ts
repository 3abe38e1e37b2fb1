// Compares the states in which a node starts and ends in its different processes. A `Life` is one node from a start to
// the end of that process. A correct node restarts with everything that it had stored, so these comparisons show in
// which order its lives came, and whether two of them can belong to the same run.
import * as O from "fp-ts/lib/Option.js";
import { entriesMatch, entryOrPosition } from "../../checks/entries.ts";
import type { Life } from "./outline.ts";

/** Negative if `a` starts from an older state than `b`, and 0 if their states are alike. */
export function compareStarts(a: Life, b: Life): number {
  const otherRank = b.rank;
  for (const [i, value] of a.rank.entries()) {
    if (value !== otherRank[i]) return value - otherRank[i];
  }
  return 0;
}

/** Whether `later` starts with the entry at `index` with which `earlier` has ended. Null if either lacks that index. */
export function haveSameEntry(earlier: Life, later: Life, index: number): boolean | null {
  const before = earlier.end.log;
  const after = later.start.log;
  if (index === 0 || !before.knows(index) || !after.knows(index)) return null;
  return entriesMatch(entryOrPosition(before, index), entryOrPosition(after, index));
}

/** Whether a life starts with everything that the previous one had stored. */
export function keepsState(previous: Life, life: Life): boolean {
  const { log, term } = life.start;
  return term >= previous.storedTerm && log.lastIndex >= previous.storedIndex &&
    haveSameEntry(previous, life, previous.storedIndex) !== false;
}

/** Whether a life starts without a vote in a term in which the previous one had stored its vote for itself. */
export function losesOwnVote({ ownVoteTerm }: Life, { start }: Life): boolean {
  return ownVoteTerm > 0 && start.term === ownVoteTerm && O.isNone(start.vote);
}

/** Whether each life, in this order, starts with everything that the one before it had stored. */
export function isUnbroken(lives: readonly Life[]): boolean {
  return lives.every((life, i) => i === 0 || keepsState(lives[i - 1], life));
}
