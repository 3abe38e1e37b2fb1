// Leaders (§5.3): they replicate their log and check that they still have a quorum.
import { stepAppendResponse } from "./append_response.ts";
import { isQuorumActive, resetActivity } from "./check_quorum.ts";
import { draftLeader } from "./draft.ts";
import { avoidsStalls } from "./etcd_quirks.ts";
import { O, pipe } from "./fp_ts.ts";
import { type Handled, noEffects, type RoleMessage, withEffect } from "./handled.ts";
import { beat, stepBeat, stepHeartbeatResponse } from "./heartbeat.ts";
import type { Leader } from "./node.ts";
import { proposeAutoLeave, stepPropose } from "./propose.ts";
import { stepReadIndex } from "./read_index.ts";
import { becomeFollower } from "./roles.ts";
import { nominee, tickSuccession } from "./succession.ts";
import { abortedTransfer, stepTransferLeader, timeoutNow } from "./transfer.ts";
import { stepSnapshotStatus, stepUnreachable } from "./transport_report.ts";

/** Handles a message of the leader's current term. */
export function stepLeader(leader: Leader, message: RoleMessage): Handled {
  switch (message.type) {
    case "AppendResponse":
      return stepAppendResponse(leader, message);
    case "Propose":
    case "ForwardedPropose":
      return stepPropose(leader, message);
    case "HeartbeatResponse":
      return stepHeartbeatResponse(leader, message);
    case "Tick":
      return andThen(andThen(retryAutoLeave(leader), tickLeader), tickAutoTransfer);
    case "Beat":
      return stepBeat(leader);
    case "CheckQuorum":
      return stepCheckQuorum(leader);
    case "ReadIndex":
    case "ForwardedReadIndex":
      return stepReadIndex(leader, message);
    case "TransferLeader":
    case "ForwardedTransferLeader":
      return stepTransferLeader(leader, message);
    case "Unreachable":
      return stepUnreachable(leader, message);
    case "SnapshotStatus":
      return stepSnapshotStatus(leader, message);
    case "Campaign": // already the leader
    case "TimeoutNow":
    case "ForgetLeader": // applies only to a follower
    case "Append": // only a second leader of this term could send these (§5.2)
    case "Heartbeat":
    case "InstallSnapshot":
    case "ReadIndexResponse":
    case "RequestVoteResponse": // the election is decided
    case "RequestPreVoteResponse":
    case "CommitNotice":
      return noEffects(leader);
  }
}

// Sends heartbeats (§5.2), checks the quorum (thesis §6.2) and aborts a leadership transfer after one election timeout
// (thesis §3.10).
function tickLeader(leader: Leader): Handled {
  const { electionTick, heartbeatTick, checkQuorum } = leader.options;
  const after = draftLeader(leader);
  const { own } = after;
  after.electionElapsed++;
  own.heartbeatElapsed++;
  const expired = after.electionElapsed >= electionTick;
  if (expired) {
    after.electionElapsed = 0;
    if (checkQuorum) {
      if (!isQuorumActive(leader)) return stepDown(leader);
      own.progress = resetActivity(leader);
    }
    own.transfer = O.none;
  }
  const beats = own.heartbeatElapsed >= heartbeatTick;
  if (beats) own.heartbeatElapsed = 0;
  const handled = beats ? beat(after) : noEffects(after);
  const aborted = expired ? abortedTransfer(leader, "TransferTimedOut") : O.none;
  return O.isNone(aborted) ? handled : [handled[0], [aborted.value, ...handled[1]]];
}

// A transfer postpones leaving a joint configuration. If it fails in an idle cluster, no `Applied` follows.
function retryAutoLeave(leader: Leader): Handled {
  return avoidsStalls(leader.options) ? proposeAutoLeave(leader) : noEffects(leader);
}

function tickAutoTransfer(leader: Leader): Handled {
  return leader.options.autoTransfer === true ? tickSuccession(leader) : noEffects(leader);
}

/** Continues with `next` if the node is still the leader. */
function andThen([node, effects]: Handled, next: (leader: Leader) => Handled): Handled {
  if (node.role !== "leader") return [node, effects];
  const handled = next(node);
  return effects.length === 0 ? handled : [handled[0], [...effects, ...handled[1]]];
}

// "A leader in Raft steps down if an election timeout elapses without a successful round of heartbeats to a majority of its
// cluster" (thesis §6.2).
function stepCheckQuorum(leader: Leader): Handled {
  if (!isQuorumActive(leader)) return stepDown(leader);
  const after = draftLeader(leader);
  after.own.progress = resetActivity(leader);
  return noEffects(after);
}

function stepDown(leader: Leader): Handled {
  const follower = becomeFollower(leader, leader.term, O.none);
  return pipe(
    leader.options.nominateSuccessor === true ? nominee(leader) : O.none,
    O.match(() => noEffects(follower), (to) => withEffect(follower, timeoutNow(leader, to))),
  );
}
