// The entries that a sender applies while a batch is unanswered. They may include the batch, whose answer can be slower
// (FWD-5), and they show what has become of it if no answer arrives (FWD-6).
//
// For example, a follower whose log ends at index 7 of term 2 sends the commands a, b and c, and the leader dies without an
// answer. The follower then applies a and b at the indexes 8 and 9, and an entry of term 3 at index 10. No entry of term 2 can
// follow that one, so c has not been applied and never will be. The outcome of a and b is unknown, because another node may have
// proposed the same bytes.
import { equalBytes } from "../../bytes.ts";
import type { EntryId } from "../../entry.ts";
import type { Result, Results } from "../outcome.ts";
import * as Q from "../queue.ts";
import { weightOf } from "../snapshots.ts";
import { MAX_WAITING, type ProposeBatch } from "./protocol.ts";
import type { View } from "./view.ts";

/** Bounds the memory that a watch holds while an answer is missing. */
const MAX_SEEN_WEIGHT = 2 * MAX_WAITING.bytes;

export interface Watch {
  /** An index before the batch's entries. */
  readonly before: number;
  /** The entries that were applied after that index. Their weight is at most MAX_SEEN_WEIGHT. */
  readonly seen: Q.Queue<Result>;
  /** The weight of all entries that were applied after that index, including those that `seen` omits. */
  readonly weight: number;
}

/** If this node has entries of the leader's term, the leader has them too, and appends the batch after them. */
export function startWatch({ applied, last, term }: View): Watch {
  return { before: last.term === term ? last.index : applied.index, seen: Q.EMPTY, weight: 0 };
}

export function withResults({ before, seen, weight }: Watch, results: Results): Watch {
  for (const [index, result] of results) {
    if (index <= before) continue;
    weight += weightOf(result.entry);
    // Entries that are left out make an outcome unknown, as a snapshot does.
    if (weight <= MAX_SEEN_WEIGHT) seen = Q.append(seen, result);
  }
  return { before, seen, weight };
}

export function seenResults({ seen }: Watch): Results {
  return new Map(Q.toArray(seen).map((result) => [result.entry.index, result]));
}

/**
 * Returns how many commands of the batch may have been applied, once `applied` has a later term. Those are the first ones,
 * because a log keeps a prefix of the batch. If a snapshot has replaced some entries, any command may have been among them.
 */
export function countUncertain(watch: Watch, { commands, term }: ProposeBatch, applied: EntryId): number {
  const seen = Q.toArray(watch.seen);
  if (seen.length < applied.index - watch.before) return commands.length;
  let count = 0;
  for (const { entry } of seen) {
    const command = commands[count];
    if (command !== undefined && entry.term === term && equalBytes(entry.data, command)) count++;
  }
  return count;
}
