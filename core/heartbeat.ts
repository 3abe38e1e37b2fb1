// Heartbeats and their responses (§5.2).
import { heardFromLeader } from "./append.ts";
import { positionOf } from "./configuration.ts";
import { type DraftLeader, draftLeader } from "./draft.ts";
import { isWhole } from "./entry.ts";
import { O } from "./fp_ts.ts";
import { fault, type Handled, noEffects, refuse, withEffect } from "./handled.ts";
import { grantLease, renewPromise } from "./lease.ts";
import type { Heartbeat, HeartbeatResponse } from "./message.ts";
import type { Follower, Leader } from "./node.ts";
import { resumed } from "./progress.ts";
import { confirmReads, lastReadPosition } from "./read_index.ts";
import { Replication } from "./replicate.ts";
import { send } from "./send.ts";

/** Resets the follower's election timer, advances its commit index and responds. */
export function stepHeartbeat(follower: Follower, message: Heartbeat): Handled {
  const { from: to, commit, read } = message;
  const { id: from, term, log } = follower;
  if (commit !== follower.commit && !isWhole(commit)) return refuse(follower, { type: "NotAWholeNumber" });
  if (commit > follower.commit && commit > log.lastIndex) {
    // A heartbeat's commit index never exceeds what this node acknowledged, so the disk has lost acknowledged entries.
    return fault(follower, { type: "CommitBeyondLog", commit, last: log.lastIndex });
  }
  return withEffect(
    renewPromise(applyHeartbeat(follower, message), message),
    send(follower, { type: "HeartbeatResponse", from, to, term, read }),
  );
}

/** Broadcasts heartbeats. */
export function beat(leader: DraftLeader): Handled {
  const replication = new Replication(leader);
  replication.heartbeatToAll(lastReadPosition(leader.own.reads));
  return replication.handled();
}

/** Broadcasts heartbeats at the host's request. */
export function stepBeat(leader: Leader): Handled {
  return beat(draftLeader(leader));
}

/** Marks the peer as active, resumes replication to it and confirms pending reads. */
export function stepHeartbeatResponse(leader: Leader, { from, read }: HeartbeatResponse): Handled {
  const position = positionOf(leader.configuration, from);
  if (position < 0) return noEffects(leader);
  const before = leader.own.progress[position];
  const alive = resumed(before);
  const behind = alive.match < leader.log.lastIndex || alive.state === "probe";
  const asked = leader.options.readOnlyOption === "safe" && O.isSome(read);
  if (alive === before && !behind && !asked) return noEffects(leader);
  const after = draftLeader(leader);
  after.own.progress[position] = alive;
  const replication = new Replication(after);
  if (behind) replication.appendTo(position, true);
  if (!asked) return replication.handled();
  if (!confirmReads(after, from, read.value, replication)) {
    return refuse(leader, { type: "ReadNeverAsked", position: read.value });
  }
  after.own.lease = grantLease(leader, from, read.value);
  return replication.handled();
}

function applyHeartbeat(follower: Follower, { from, commit }: Heartbeat): Follower {
  const { lead, electionElapsed } = follower;
  if (O.isSome(lead) && lead.value === from && electionElapsed === 0 && commit <= follower.commit) return follower;
  const after = heardFromLeader(follower, from);
  after.commit = Math.max(follower.commit, commit);
  return after;
}
