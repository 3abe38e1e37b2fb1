// The reducer: all of Raft as one function.
import { notANode } from "./arguments/start_check.ts";
import { stepCandidate } from "./candidate.ts";
import { deriveEffects } from "./changes.ts";
import { stepCompact, stepSnapshotAvailable, stepSnapshotUnavailable } from "./compact.ts";
import { stepApplied, stepPersisted } from "./durable.ts";
import { reviewDeposal } from "./early_election.ts";
import { stepFact } from "./facts.ts";
import { stepFollower } from "./follower.ts";
import { type Handled, noEffects, refuse, type RoleMessage } from "./handled.ts";
import { stepLeader } from "./leader.ts";
import type { Message, PeerMessage } from "./message.ts";
import type { Node } from "./node.ts";
import type { Outbox } from "./outbox.ts";
import { stepLeaseRead, stepWitnessedRead } from "./read_index.ts";
import { stepApplyConfChange } from "./reconfigure.ts";
import { stepResign } from "./succession.ts";
import { adoptTerm, isAdoptable, stepStaleTerm } from "./term.ts";
import { stepRequestPreVote, stepRequestVote } from "./vote.ts";

/** The next node state and the effects for the host to execute. */
export type Step = readonly [node: Node, outbox: Outbox];

/**
 * Advances `node` by one `message`: deterministic, without I/O, and without throwing if its arguments have their types.
 * It changes nothing that they refer to, so they may be frozen. A message of an unknown type is `Refused`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { bootstrap, DEFAULT_OPTIONS, step } from "@raftfold/raftfold/core";
 *
 * const node = bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]);
 * if (E.isRight(node)) {
 *   const [candidate, outbox] = step(node.right, { type: "Campaign" });
 *   assertEquals(candidate.term, 1);
 *   assertEquals(outbox.map((effect) => effect.type), ["Persist", "RoleChanged"]); // votes are requested after the write
 * }
 * ```
 *
 * @category Reducer
 */
export function step(node: Node, message: Message): Step {
  if (node?.role === undefined) throw notANode(node); // only untyped callers get here
  return deriveEffects(node, message, dispatch(node, message));
}

// Checks a peer message's term (§5.1), handles the messages that every role treats alike, then dispatches by role
// (Figure 4).
function dispatch(node: Node, message: Message): Handled {
  switch (message?.type) {
    case "Append":
    case "AppendResponse":
    case "Heartbeat":
    case "HeartbeatResponse":
    case "RequestVote":
    case "RequestVoteResponse":
    case "RequestPreVote":
    case "RequestPreVoteResponse":
    case "InstallSnapshot":
    case "TimeoutNow":
    case "CommitNotice":
    case "ForwardedPropose":
    case "ForwardedReadIndex":
    case "ReadIndexResponse":
    case "ForwardedTransferLeader":
      return message.term === node.term || message.term === 0
        ? stepSameTerm(node, message)
        : stepOtherTerm(node, message);
    case "Tick":
    case "Propose":
    case "ReadIndex":
    case "Campaign":
    case "Beat":
    case "CheckQuorum":
    case "TransferLeader":
    case "ForgetLeader":
    case "Unreachable":
    case "SnapshotStatus":
      return stepRole(node, message);
    case "Persisted":
      return stepPersisted(node, message);
    case "Applied":
      return stepApplied(node, message);
    case "ApplyConfChange":
      return stepApplyConfChange(node, message);
    case "SnapshotAvailable":
      return stepSnapshotAvailable(node, message);
    case "SnapshotUnavailable":
      return stepSnapshotUnavailable(node);
    case "Compact":
      return stepCompact(node, message);
    case "LeaseRead":
      return stepLeaseRead(node, message);
    case "WitnessedRead":
      return stepWitnessedRead(node, message);
    case "Resign":
      return stepResign(node, message);
    case "MessageIgnored":
      return noEffects(node);
    case "TimeElapsed":
    case "PromiseInherited":
    case "OwnStatus":
    case "PeerStatus":
    case "EntriesLost":
    case "EntriesRecovered":
    case "ClusterFound":
    case "TermAnnounced":
      return stepFact(node, message);
    default:
      message satisfies never; // only untyped callers get here
      return refuse(node, { type: "UnknownMessage" });
  }
}

function stepRole(node: Node, message: RoleMessage): Handled {
  switch (node.role) {
    case "leader":
      return stepLeader(node, message);
    case "follower":
      return stepFollower(node, message);
    case "preCandidate":
    case "candidate":
      return stepCandidate(node, message);
  }
}

function stepSameTerm(node: Node, message: PeerMessage): Handled {
  if (message.type === "RequestVote") return stepRequestVote(node, message);
  if (message.type === "RequestPreVote") return stepRequestPreVote(node, message);
  return stepRole(node, message);
}

function stepOtherTerm(node: Node, message: PeerMessage): Handled {
  if (message.term < node.term) return stepStaleTerm(node, message);
  if (!isAdoptable(message.term)) return refuse(node, { type: "NotAWholeNumber" });
  if (message.type === "RequestVote") return stepRequestVote(node, message);
  if (message.type === "RequestPreVote") return stepRequestPreVote(node, message);
  // A granted pre-vote carries a future term, which the node must not adopt (thesis §9.6).
  if (message.type === "RequestPreVoteResponse" && message.granted) return stepRole(node, message);
  return stepRole(reviewDeposal(node, adoptTerm(node, message)), message);
}
