// The follower's side of InstallSnapshot (§7), used when the leader has compacted entries that the follower needs.
import { accepted, heardFromLeader } from "./append.ts";
import { restoreConfiguration } from "./conf_change.ts";
import { isWhole, type NodeId } from "./entry.ts";
import { E, O } from "./fp_ts.ts";
import { ackWhenDurable, type Handled, refuse } from "./handled.ts";
import type { InstallSnapshot } from "./message.ts";
import type { Follower } from "./node.ts";
import type { Snapshot } from "./snapshot.ts";

/** Whether node `id` is a member as of the snapshot. Any other node ignores the snapshot. */
export function listsMember({ configuration: { voters, learners, votersOutgoing } }: Snapshot, id: NodeId): boolean {
  return voters.includes(id) || learners.includes(id) || votersOutgoing.includes(id);
}

/** Replaces the follower's log with the snapshot, unless the log already contains the snapshot's last entry. */
export function stepInstallSnapshot(follower: Follower, message: InstallSnapshot): Handled {
  const { from, snapshot } = message;
  const { id, commit, log } = follower;
  if (!isWhole(snapshot.index) || !isWhole(snapshot.term)) return refuse(follower, { type: "NotAWholeNumber" });
  const after = heardFromLeader(follower, from);
  if (snapshot.index <= commit || !listsMember(snapshot, id)) {
    return ackWhenDurable(after, accepted(follower, from, commit));
  }
  if (log.matches(snapshot.index, snapshot.term)) {
    // "If existing log entry has same index and term as snapshot's last included entry, retain log entries" (Figure 13).
    after.commit = snapshot.index;
    return ackWhenDurable(after, accepted(follower, from, snapshot.index));
  }
  const restored = restoreConfiguration(snapshot.configuration);
  if (E.isLeft(restored)) return refuse(follower, { type: "InvalidSnapshot", error: restored.left });
  after.log = log.restore(snapshot);
  after.stable = snapshot.index;
  after.pendingSnapshot = O.some(snapshot);
  after.commit = snapshot.index;
  after.configuration = restored.right;
  return ackWhenDurable(after, accepted(follower, from, snapshot.index));
}
