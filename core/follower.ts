// Followers (§5.2): they respond to leaders and candidates, and campaign when the election timer expires.
import { stepAppend } from "./append.ts";
import { defaultCampaign, stepCampaign } from "./campaign.ts";
import { stepCommitNotice } from "./commit_notice.ts";
import { O } from "./fp_ts.ts";
import { type Handled, noEffects, type RoleMessage } from "./handled.ts";
import { stepHeartbeat } from "./heartbeat.ts";
import { stepInstallSnapshot } from "./install_snapshot.ts";
import type { Follower } from "./node.ts";
import { forwardPropose } from "./propose.ts";
import { forwardReadIndex, stepReadIndexResponse } from "./read_index.ts";
import { tickElection } from "./timeout.ts";
import { forwardTransferLeader, stepTimeoutNow } from "./transfer.ts";

/** Handles a message of the follower's current term. */
export function stepFollower(follower: Follower, message: RoleMessage): Handled {
  switch (message.type) {
    case "Append":
      return stepAppend(follower, message);
    case "Heartbeat":
      return stepHeartbeat(follower, message);
    case "InstallSnapshot":
      return stepInstallSnapshot(follower, message);
    case "Tick":
      return tickElection(follower, message);
    case "Campaign":
      return stepCampaign(follower, defaultCampaign(follower));
    case "CommitNotice":
      return stepCommitNotice(follower, message);
    case "TimeoutNow":
      return stepTimeoutNow(follower, message);
    case "Propose":
    case "ForwardedPropose":
      return forwardPropose(follower, message);
    case "ReadIndex":
    case "ForwardedReadIndex":
      return forwardReadIndex(follower, message);
    case "ReadIndexResponse":
      return stepReadIndexResponse(follower, message);
    case "TransferLeader":
    case "ForwardedTransferLeader":
      return forwardTransferLeader(follower, message);
    case "ForgetLeader":
      return forgetLeader(follower);
    case "AppendResponse": // late responses from when this node was the leader
    case "HeartbeatResponse":
    case "RequestVoteResponse": // late responses to a finished campaign
    case "RequestPreVoteResponse":
    case "Beat": // these four apply only to a leader
    case "CheckQuorum":
    case "Unreachable":
    case "SnapshotStatus":
      return noEffects(follower);
  }
}

// Lets the node vote immediately when the host knows that the leader is down (etcd's MsgForgetLeader). Ignored with
// lease-based reads, because an early vote would break the lease.
function forgetLeader(follower: Follower): Handled {
  if (follower.options.readOnlyOption === "leaseBased" || O.isNone(follower.lead)) return noEffects(follower);
  return noEffects({ ...follower, lead: O.none });
}
