// Finds the membership changes among a node's unapplied entries. A log that reports no applied entries has all of them
// unapplied, so a search from the start would make each election cost as much as the whole log.
import { type Entry, isConfChange } from "../../core/entry.ts";
import type { Log } from "../../core/log.ts";
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import type { Step } from "../../core/step.ts";

/** For an entry at which a search began, the index at which it ended. Logs that share an entry share those before it. */
const SEARCHED = new WeakMap<Entry, number>();

/** A shorter range is searched faster than it is remembered. */
const MIN_REMEMBERED_ENTRIES = 256;

/** The changes from index `first` to `last`, in order. The log must have those entries. */
export function changesIn(log: Log, first: number, last: number): readonly Entry[] {
  if (last - first < MIN_REMEMBERED_ENTRIES) return log.slice(first, last).filter(isConfChange);
  const changes: Entry[] = [];
  for (let index = last; index >= first; index--) {
    const start = log.at(index);
    while (index >= first && !isConfChange(log.at(index))) index = SEARCHED.get(log.at(index)) ?? index - 1;
    if (index < start.index) SEARCHED.set(start, index);
    if (index >= first) changes.push(log.at(index));
  }
  return changes.reverse();
}

/** A reducer with the results of `step`. It spares a campaign the search for a committed change that it would not find. */
export function withQuickCampaigns(step: (node: Node, message: Message) => Step): typeof step {
  return (node, message) => {
    const { applied, commit, log } = node;
    const isLong = message.type === "Campaign" && commit - applied > MIN_REMEMBERED_ENTRIES;
    if (
      !isLong || commit > log.lastIndex || applied + 1 < log.first || changesIn(log, applied + 1, commit).length > 0
    ) {
      return step(node, message);
    }
    const [after, outbox] = step({ ...node, applied: commit }, message);
    return [{ ...after, applied }, outbox];
  };
}
