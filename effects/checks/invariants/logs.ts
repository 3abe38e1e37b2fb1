// Stateless comparisons of whole logs, for the invariants and for tests. Each `first…` function returns the first index
// at which a property of the paper's Figure 3 fails, or 0 if it holds. Compacted entries are not compared.
import type { Entry, EntryId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import { entriesMatch, isSameEntry } from "../entries.ts";

/** Log Matching (§5.3): the first index at which two logs differ although their terms match there or later, or 0. */
export function firstMismatch(a: Log, b: Log): number {
  const from = Math.max(a.first, b.first);
  let lastWithSameTerm = Math.min(a.last.index, b.last.index);
  while (lastWithSameTerm >= from && a.at(lastWithSameTerm).term !== b.at(lastWithSameTerm).term) lastWithSameTerm--;

  for (let index = from; index <= lastWithSameTerm; index++) {
    if (!isSameEntry(a.at(index), b.at(index))) return index;
  }
  return 0;
}

/** Leader Append-Only (§5.3): the first index of `before` that is overwritten or missing in `after`, or 0. */
export function firstReplaced(before: Log, after: Log): number {
  for (let index = Math.max(before.first, after.first); index <= before.last.index; index++) {
    if (index > after.last.index || !isSameEntry(before.at(index), after.at(index))) return index;
  }
  return 0;
}

/** Whether the log contains `entry` or its snapshot covers it. */
export function holds(log: Log, entry: Entry | EntryId): boolean {
  const { index, term } = entry;
  if (index <= log.snapshot.index) return index < log.snapshot.index || term === log.snapshot.term;
  return index <= log.last.index && entriesMatch(log.at(index), entry);
}

/**
 * Leader Completeness (§5.4): the first index that `other` has committed and `leader` lacks. Returns 0 if there is
 * none, or if `other` is in a later term.
 */
export function firstMissing(leader: Node, other: Node): number {
  if (other.term > leader.term) return 0;
  for (let index = Math.max(leader.log.first, other.log.first); index <= other.commit; index++) {
    if (index <= other.log.last.index && !holds(leader.log, other.log.at(index))) return index;
  }
  return 0;
}
