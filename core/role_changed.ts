// Builds the `RoleChanged` effect, including the cause of the change.
import { isInEarlyElection } from "./early_election.ts";
import { sameId } from "./entry.ts";
import { O } from "./fp_ts.ts";
import type { Message } from "./message.ts";
import type { Node } from "./node.ts";
import type { RoleChanged, RoleChangeReason } from "./outbox.ts";

/** Whether the role, term or known leader differs. */
export function isRoleChanged(before: Node, after: Node): boolean {
  return before.role !== after.role || before.term !== after.term || !sameId(before.lead, after.lead);
}

/** Describes the role change that `message` caused. */
export function roleChanged(before: Node, message: Message, after: Node): RoleChanged {
  const { role: from } = before;
  const { role: to, term, lead } = after;
  return { type: "RoleChanged", from, to, term, lead, reason: reasonFor(before, message, after) };
}

function reasonFor(before: Node, message: Message, after: Node): RoleChangeReason {
  switch (after.role) {
    case "leader":
      return { type: "ElectionWon" };
    case "preCandidate":
    case "candidate":
      return reasonToCampaign(before, message, after);
    case "follower":
      return reasonToFollow(before, message, after);
  }
}

function reasonToCampaign({ election: { timeoutNow } }: Node, message: Message, after: Node): RoleChangeReason {
  if (message.type === "Campaign") return { type: "CampaignRequested" };
  if (message.type === "TimeoutNow") return { type: "TransferRequested", by: message.from };
  if (message.type === "RequestPreVoteResponse") return { type: "PreVoteWon" };
  if (isInEarlyElection(after)) {
    return { type: after.election.early?.isAtStart ? "CampaignRequested" : "LeaderForgotten" };
  }
  if (message.type !== "Tick" && O.isSome(timeoutNow)) return { type: "TransferRequested", by: timeoutNow.value.from };
  return { type: "ElectionTimeout" };
}

function reasonToFollow(before: Node, message: Message, { election: { early }, lead }: Node): RoleChangeReason {
  if ("from" in message && message.term > before.term) {
    return { type: "HigherTerm", from: message.from, message: message.type };
  }
  if (O.isSome(lead)) return { type: "LeaderFound", leader: lead.value };
  const isDisconnected = before.role === "follower" && early?.term === before.term;
  if (message.type === "ForgetLeader" || isDisconnected) return { type: "LeaderForgotten" };
  if (message.type === "ApplyConfChange") return { type: "RemovedFromConfiguration" };
  if (before.role === "leader") return { type: "QuorumInactive" };
  return "from" in message ? { type: "ElectionLost" } : { type: "Barred" };
}
