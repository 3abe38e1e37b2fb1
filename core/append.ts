// The follower's side of AppendEntries (§5.3). A message carries entries and `prev`, the position just before them. The
// follower accepts them only if its own log has that position, and then appends those that it does not hold yet.
import type { Option } from "fp-ts/lib/Option.js";
import { type Draft, draftAs } from "./draft.ts";
import { type Entry, type EntryId, idOrNone, isWhole, type NodeId } from "./entry.ts";
import { checksPeers } from "./etcd_quirks.ts";
import { O } from "./fp_ts.ts";
import { ackWhenDurable, type Handled, refuse } from "./handled.ts";
import type { Append, AppendResponse } from "./message.ts";
import type { Follower, Node } from "./node.ts";

/** Appends the entries of `message` if the log matches at `prev`, and acknowledges or rejects them. */
export function stepAppend(follower: Follower, message: Append): Handled {
  const { from, prev, entries } = message;
  const { log, commit } = follower;
  if (!isWhole(prev.index) || !isWhole(message.commit)) return refuse(follower, { type: "NotAWholeNumber" });
  const after = heardFromLeader(follower, from);
  // The leader has every committed entry, so there is nothing to compare.
  if (prev.index < commit) return ackWhenDurable(after, accepted(follower, from, commit));
  if (!log.matches(prev.index, prev.term)) return ackWhenDurable(after, rejectAppend(follower, from, prev));
  // The response covers one index for each entry, so an entry at another index would leave one of them uncompared.
  if (!follows(entries, prev) && checksPeers(follower.options)) return refuse(follower, { type: "EntriesOutOfOrder" });
  const held = log.agreement(entries);
  const last = prev.index + entries.length;
  if (held < entries.length) {
    // "If an existing entry conflicts with a new one, delete the existing entry and all that follow it" (Figure 2).
    // Truncate only on a conflict: a delayed message must not remove entries that a later message appended.
    // `skipped` equals `held` if the entries follow `prev`. etcd does not check that, and goes by the entry's own index.
    const skipped = entries[held].index - prev.index - 1;
    if (!areConsecutive(entries, skipped)) return refuse(follower, { type: "EntriesOutOfOrder" });
    const fresh = skipped === 0 ? entries : entries.slice(skipped);
    if (fresh.length > 0) {
      const first = fresh[0].index;
      if (first <= commit) return refuse(follower, { type: "ConflictWithCommitted", index: first });
      if (first > log.lastIndex + 1) return refuse(follower, { type: "EntriesOutOfOrder" });
      after.log = log.append(fresh);
      after.stable = Math.min(follower.stable, first - 1);
    }
  }
  // Entries after `last` may differ from the leader's, so they are neither committed nor acknowledged.
  after.commit = Math.max(commit, Math.min(message.commit, last));
  if (after.commit > after.log.lastIndex) {
    return refuse(follower, { type: "CommitBeyondLog", commit: after.commit, last: after.log.lastIndex });
  }
  return ackWhenDurable(after, accepted(follower, from, last));
}

/** A successful `AppendResponse` for the log up to `index`. */
export function accepted(node: Node, to: NodeId, index: number): AppendResponse {
  return { type: "AppendResponse", from: node.id, to, term: node.term, index, hint: O.none };
}

/** Copies `follower`, records its leader and resets its election timer (§5.2). */
export function heardFromLeader(follower: Follower, leader: NodeId): Draft<Follower> {
  const after = draftAs("follower", follower, null);
  after.electionElapsed = 0;
  if (O.isNone(follower.lead) || follower.lead.value !== leader) after.lead = idOrNone(leader);
  return after;
}

// A rejection with a hint. The leader's terms before `prev` are at most `prev.term`, so it can skip every entry of this
// log that has a higher term (end of §5.3).
function rejectAppend(follower: Follower, to: NodeId, prev: EntryId): AppendResponse {
  const { id: from, term, log } = follower;
  const hint: Option<EntryId> = O.some(log.lastWithTermUpTo(prev.term, Math.min(prev.index, log.lastIndex)));
  return { type: "AppendResponse", from, to, term, index: prev.index, hint };
}

/** Whether the entries begin right after `prev`, and have no gap. */
function follows(entries: readonly Entry[], prev: EntryId): boolean {
  return entries.length === 0 || (entries[0].index === prev.index + 1 && areConsecutive(entries, 0));
}

/** Whether the entries after the first `skipped` have consecutive indexes. Even without `checksPeers`, new entries must. */
function areConsecutive(entries: readonly Entry[], skipped: number): boolean {
  if (!isWhole(skipped) || skipped > entries.length) return false;
  for (let i = skipped + 1; i < entries.length; i++) if (entries[i].index !== entries[i - 1].index + 1) return false;
  return true;
}
