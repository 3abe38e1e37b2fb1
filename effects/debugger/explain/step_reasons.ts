// Explains why a node acted as it did in one step: why its role changed, or why it did not do what its input asked for.
import * as E from "fp-ts/lib/Either.js";
import { campaign } from "../../../core/campaign.ts";
import type { Append, Message, TimeoutNow } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { describeObjection, describeReason, position, roleInWords } from "../../describe/describe.ts";
import { describeVote, isVoteRequest } from "../../describe/describe_vote.ts";
import type { TimelineStep } from "../timeline/timeline.ts";
import { isTimerExpired, whyNoCampaign } from "./election_timeout.ts";
import type { Narrator } from "../../describe/sentence.ts";

/** Reports the reasons that the state changes alone do not show. */
export function narrateReasons({ message, outbox }: TimelineStep, before: Node, after: Node, narrator: Narrator): void {
  for (const effect of outbox) {
    if (effect.type !== "RoleChanged") continue;
    const transition = effect.from === effect.to
      ? `stays ${roleInWords(effect.to)}`
      : `becomes ${roleInWords(effect.to)}`;
    narrator.say(1, `It ${transition} in term ${effect.term}, because ${describeReason(effect.reason)}.`);
  }
  const why = isVoteRequest(message)
    ? `It ${describeVote(before, message, outbox)}.`
    : explainInaction(message, before, outbox);
  if (why !== null) narrator.say(1, why);
  else if (before === after && outbox.length === 0) narrator.say(1, "The state is unchanged.");
}

/** Why the node has not done what `message` asks for, or null if there is nothing to explain. */
function explainInaction(message: Message, before: Node, outbox: TimelineStep["outbox"]): string | null {
  if ("from" in message && message.term !== 0 && message.term < before.term) {
    return `The message is from term ${message.term}, which is stale: the node is in term ${before.term}.`;
  }
  if (message.type === "TimeoutNow") return explainIgnoredTransfer(message, before);
  if (message.type === "Append") return explainMismatch(message, before);
  if (outbox.length > 0) return null;
  switch (message.type) {
    case "Campaign":
      return explainNoCampaign(before);
    case "Tick":
      return isTimerExpired(before, 1) ? explainNoCampaign(before) : null;
    case "LeaseRead":
      return explainSlowRead("a running lease");
    case "WitnessedRead":
      return explainSlowRead("a quorum with the witness");
    default:
      return null;
  }
}

function explainIgnoredTransfer({ term }: TimeoutNow, node: Node): string | null {
  if (term !== node.term || node.role !== "follower") return null;
  const begun = campaign(node, "transfer");
  return E.isLeft(begun) ? `It does not campaign now: ${describeObjection(begun.left)}.` : null;
}

function explainNoCampaign(node: Node): string | null {
  const why = whyNoCampaign(node);
  return why === null ? null : `It does not campaign, because ${why}.`;
}

function explainSlowRead(missingProof: string): string {
  return `The read needs a round of heartbeats: the node is not an established leader with ${missingProof}.`;
}

/** Why an append fails the consistency check, or null if it passes or is not checked. */
function explainMismatch({ prev, term }: Append, node: Node): string | null {
  const { commit, log } = node;
  if (term < node.term || prev.index < commit || log.matches(prev.index, prev.term)) return null;
  const ours = log.knows(prev.index) ? `term ${log.termAt(prev.index)}` : "no entry";
  return `The consistency check fails: the leader's log has ${position(prev)} before the new entries, ` +
    `but this node's log has ${ours} at ${prev.index}.`;
}
