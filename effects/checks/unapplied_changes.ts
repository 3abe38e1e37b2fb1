// Finds the membership changes among a node's unapplied entries, in amortized constant time.
//
// A node may not campaign while a committed change is unapplied, so the reducer searches for one at each campaign. A
// message log that reports no applied entries has all of them unapplied, and each election would then cost as much as
// the whole log. So this file remembers which ranges have no change, and skips them in later searches.
import { type Entry, isConfChange } from "../../core/entry.ts";
import type { Log } from "../../core/log.ts";
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import type { Step } from "../../core/step.ts";

/**
 * Maps an entry to a lower index, such that no entry between the two, or the entry itself, is a change. That holds in
 * every log with this entry, because logs that share an entry share those before it.
 */
const SEARCHED = new WeakMap<Entry, number>();

/** A shorter range is searched faster than it is remembered. */
const MIN_REMEMBERED_ENTRIES = 256;

/** The changes from index `first` to `last`, in order. The log must have those entries. */
export function changesIn(log: Log, first: number, last: number): readonly Entry[] {
  if (last - first < MIN_REMEMBERED_ENTRIES) return log.slice(first, last).filter(isConfChange);
  const changes: Entry[] = [];
  let index = skipOrdinaryEntries(log, first, last);
  while (index >= first) {
    changes.push(log.at(index));
    index = skipOrdinaryEntries(log, first, index - 1);
  }
  return changes.reverse();
}

/** Searches backwards from index `from`. Returns the index of the nearest change, or one below `first` if there is none. */
function skipOrdinaryEntries(log: Log, first: number, from: number): number {
  let index = from;
  while (index >= first && !isConfChange(log.at(index))) index = SEARCHED.get(log.at(index)) ?? index - 1;
  if (index < from) SEARCHED.set(log.at(from), index);
  return index;
}

/** A reducer with the results of `step`. It spares a campaign the search for a committed change that it would not find. */
export function withQuickCampaigns(step: (node: Node, message: Message) => Step): typeof step {
  return (node, message) => {
    if (message.type !== "Campaign" || !hasLongBacklogWithoutChange(node)) return step(node, message);
    // With everything applied, the reducer has nothing to search.
    const [after, outbox] = step({ ...node, applied: node.commit }, message);
    return [{ ...after, applied: node.applied }, outbox];
  };
}

function hasLongBacklogWithoutChange({ applied, commit, log }: Node): boolean {
  const isLong = commit - applied > MIN_REMEMBERED_ENTRIES;
  const isInLog = applied + 1 >= log.first && commit <= log.lastIndex;
  return isLong && isInLog && changesIn(log, applied + 1, commit).length === 0;
}
