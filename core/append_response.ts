// The leader's handling of responses to `Append` and `InstallSnapshot` (§5.3).
import { committedIndex } from "./commit.ts";
import { positionOf } from "./configuration.ts";
import { draftLeader } from "./draft.ts";
import { type EntryId, isWhole } from "./entry.ts";
import { checksPeers } from "./etcd_quirks.ts";
import { O } from "./fp_ts.ts";
import { type Handled, noEffects, refuse } from "./handled.ts";
import type { AppendResponse } from "./message.ts";
import type { Leader } from "./node.ts";
import { acknowledged, active, advances, canBumpCommit, type Progress, rejected } from "./progress.ts";
import { releaseHeldReads } from "./read_index.ts";
import { Replication } from "./replicate.ts";
import { sendTimeoutNow } from "./transfer.ts";

/** Updates the peer's progress, advances the commit index and sends any entries that the peer still lacks. */
export function stepAppendResponse(leader: Leader, message: AppendResponse): Handled {
  const { from, index, hint } = message;
  const position = positionOf(leader.configuration, from);
  if (position < 0) return noEffects(leader);
  if (!isWhole(index)) return refuse(leader, { type: "NotAWholeNumber" });
  const before = leader.own.progress[position];
  if (O.isSome(hint)) return stepRejection(leader, position, index, hint.value);
  // Such an acknowledgement would count for the next entries, which the peer has never seen.
  if (index > leader.log.lastIndex && checksPeers(leader.options)) {
    return refuse(leader, { type: "CommitBeyondLog", commit: index, last: leader.log.lastIndex });
  }
  if (!advances(before, index)) return noEffects(withProgress(leader, position, active(before)));
  const after = draftLeader(leader);
  const { progress } = after.own;
  progress[position] = acknowledged(before, index, leader.log.first);
  if (index > leader.commit) after.commit = committedIndex(leader, progress);
  const own = from === leader.id;
  const committed = after.commit > leader.commit;
  if (own && !committed) return noEffects(after);
  const replication = new Replication(after);
  if (committed) { // broadcast the new commit index (§5.3)
    releaseHeldReads(after, replication);
    replication.appendToAll(true);
  } else if (canBumpCommit(progress[position], after.commit)) {
    replication.appendTo(position, true);
  }
  // The acknowledgement may have freed several slots in the in-flight window.
  while (!own && replication.appendTo(position, false));
  const { transfer } = leader.own;
  if (O.isSome(transfer) && transfer.value.transferee === from && index === leader.log.lastIndex) {
    sendTimeoutNow(after, from, replication);
  }
  return replication.handled();
}

/** Replaces the progress of the member at `position`. */
export function withProgress(leader: Leader, position: number, progress: Progress): Leader {
  if (leader.own.progress[position] === progress) return leader;
  const after = draftLeader(leader);
  after.own.progress[position] = progress;
  return after;
}

// "After a rejection, the leader decrements nextIndex and retries" (§5.3). The hint skips a whole term at a time.
function stepRejection(leader: Leader, position: number, index: number, hint: EntryId): Handled {
  if (!isWhole(hint.index)) return refuse(leader, { type: "NotAWholeNumber" });
  const before = active(leader.own.progress[position]);
  // The follower's terms up to the hint are at most `hint.term`, so leader entries with a higher term cannot match.
  const next = hint.term > 0 ? leader.log.lastWithTermUpTo(hint.term, hint.index).index : hint.index;
  const probed = rejected(before, index, next);
  if (probed === before) return noEffects(withProgress(leader, position, before));
  const after = draftLeader(leader);
  after.own.progress[position] = probed;
  const replication = new Replication(after);
  replication.appendTo(position, true);
  return replication.handled();
}
