// Candidates (§5.2) and pre-candidates (thesis §9.6): they count votes, and step down when their term has a leader.
import { stepAppend } from "./append.ts";
import { defaultCampaign, requestVotes, stepCampaign } from "./campaign.ts";
import { stepCommitNotice } from "./commit_notice.ts";
import { awaitsSupport } from "./early_election.ts";
import { idOrNone } from "./entry.ts";
import { checksPeers } from "./etcd_quirks.ts";
import { O, pipe } from "./fp_ts.ts";
import { type Handled, noEffects, refuse, type RoleMessage } from "./handled.ts";
import { stepHeartbeat } from "./heartbeat.ts";
import { stepInstallSnapshot } from "./install_snapshot.ts";
import type { PeerMessage, RequestPreVoteResponse, RequestVoteResponse } from "./message.ts";
import type { Candidate, Follower, PreCandidate } from "./node.ts";
import { positionOf } from "./configuration.ts";
import { appendNoop, dropPropose } from "./propose.ts";
import { dropReadIndex } from "./read_index.ts";
import { becomeCandidate, becomeFollower, becomeLeader } from "./roles.ts";
import { hastenSplitVote, tickElection } from "./timeout.ts";
import { dropTransferLeader } from "./transfer.ts";
import { recordVote, tally } from "./vote.ts";

/** Handles a message of the candidate's or pre-candidate's current term. */
export function stepCandidate(candidate: PreCandidate | Candidate, message: RoleMessage): Handled {
  switch (message.type) {
    case "RequestVoteResponse": // pre-vote responses can arrive during the election, and vice versa
      return candidate.role === "candidate" ? countVote(candidate, message) : noEffects(candidate);
    case "RequestPreVoteResponse":
      return candidate.role === "preCandidate" ? countVote(candidate, message) : noEffects(candidate);
    case "Append": // "If AppendEntries RPC received from new leader: convert to follower" (Figure 2)
      return stepAppend(concede(candidate, message), message);
    case "Heartbeat":
      return stepHeartbeat(concede(candidate, message), message);
    case "InstallSnapshot":
      return stepInstallSnapshot(concede(candidate, message), message);
    case "CommitNotice":
      return stepCommitNotice(candidate, message);
    case "Tick":
      return tickElection(candidate, message);
    case "Campaign":
      return stepCampaign(candidate, defaultCampaign(candidate));
    case "Propose":
    case "ForwardedPropose":
      return dropPropose(candidate, message);
    case "ReadIndex":
    case "ForwardedReadIndex":
      return dropReadIndex(candidate, message);
    case "TransferLeader":
    case "ForwardedTransferLeader":
      return dropTransferLeader(candidate, message);
    case "TimeoutNow": // already campaigning
    case "ReadIndexResponse": // from the previous leader, so the read index may be stale
    case "AppendResponse": // late responses from when this node was the leader
    case "HeartbeatResponse":
    case "ForgetLeader": // no known leader
    case "Beat": // these four apply only to a leader
    case "CheckQuorum":
    case "Unreachable":
    case "SnapshotStatus":
      return noEffects(candidate);
  }
}

function countVote(
  candidate: PreCandidate | Candidate,
  { from, granted }: RequestVoteResponse | RequestPreVoteResponse,
): Handled {
  const votes = recordVote(candidate.own, from, granted);
  return pipe(
    tally(votes, candidate.configuration),
    O.filter((outcome) => outcome === "lost" || !awaitsSupport(candidate, votes)),
    O.match(
      () => noEffects(hastenSplitVote({ ...candidate, own: votes })),
      (outcome) => outcome === "won" ? win(candidate) : lose(candidate),
    ),
  );
}

function win(candidate: PreCandidate | Candidate): Handled {
  if (candidate.role === "preCandidate") return requestVotes(becomeCandidate(candidate), "election");
  // The candidate may have been removed from the configuration during the election.
  if (positionOf(candidate.configuration, candidate.id) < 0) return refuse(candidate, { type: "NotAMember" });
  return appendNoop(becomeLeader(candidate));
}

function lose(candidate: PreCandidate | Candidate): Handled {
  return noEffects(becomeFollower(candidate, candidate.term, O.none));
}

// The sender leads the current term. Its message may have term 0, and adopting that would make the node forget its vote.
function concede(candidate: PreCandidate | Candidate, message: PeerMessage): Follower {
  const term = checksPeers(candidate.options) ? candidate.term : message.term;
  return becomeFollower(candidate, term, idOrNone(message.from));
}
