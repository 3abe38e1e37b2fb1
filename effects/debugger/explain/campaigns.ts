// Explains one campaign: why it began, and how it ended. `vote_rounds.ts` explains how each voter answered.
import * as O from "fp-ts/lib/Option.js";
import { isInEarlyElection } from "../../../core/early_election.ts";
import { isPromised } from "../../../core/lease.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { RoleChangeReason } from "../../../core/outbox.ts";
import { describeReason } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { narrateElectionTimeout } from "./election_timeout.ts";
import type { Campaign, CampaignOutcome } from "../timeline/index/elections.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { knownLeaders } from "../timeline/index/leaders.ts";
import { takeoverRequestAt } from "../timeline/index/role_changes.ts";
import { formatStepTime } from "./format_time.ts";
import { type Detail, narrateRounds } from "./vote_rounds.ts";

export function narrateCampaign(timeline: Timeline, campaign: Campaign, narrator: Narrator, detail: Detail): void {
  const { node, preVote, reason, step, last, end } = campaign;
  const action = preVote ? "starts a pre-vote" : "campaigns";
  const when = `in step ${step}${formatStepTime(timeline, step)}`;
  narrator.say(1, `Node ${node} ${action} ${when}: ${describeTrigger(timeline, campaign)}. Its log ends at ${last}.`, [
    step,
  ]);
  if (reason.type === "ElectionTimeout" && isFirstCampaign(timeline, step)) {
    narrateElectionTimeout(timeline, node, step, narrator);
  }
  narrateRounds(timeline, campaign, narrator, detail);
  narrateCampaignOutcome(timeline, node, end, narrator);
}

function describeTrigger(timeline: Timeline, { reason, step }: Campaign): string {
  if (reason.type === "ElectionTimeout" && !isFirstCampaign(timeline, step)) return "its previous campaign timed out";
  if (reason.type === "TransferRequested") return describeTimeoutNow(timeline, step, reason);
  return describeEarlyCampaign(timeline, step) ?? describeReason(reason);
}

/** Why the node did not wait for its election timer in `step`, or null if it did. */
function describeEarlyCampaign(timeline: Timeline, step: number): string | null {
  const node = timeline.after(step);
  if (!isInEarlyElection(node)) return null;
  if (node.election.early?.isAtStart) {
    const circumstance = node.configuration.members.length === 1 ? "is alone" : "all members are connected";
    return `it has just started, and ${circumstance}`;
  }
  const before = timeline.before(step);
  const leaders = knownLeaders(timeline);
  const leader = leaders.find(({ term }) => term === node.term)?.node;
  const isClosed = node.election.peers.some(({ connected, peer }) => peer === leader && connected === false);
  const hasLed = leaders.findLast(({ term }) => term < node.term)?.node === node.id;
  const knowsNoSuccessor = O.isNone(node.vote) && !isPromised(before) && !isClosed;
  if (hasLed && knowsNoSuccessor) {
    return "a higher term has ended its leadership, and it knows of no successor";
  }
  const candidate = O.isNone(before.lead) && O.isSome(node.vote) ? `candidate ${node.vote.value}` : "its leader";
  const who = leader === undefined ? candidate : `leader ${leader}`;
  const lease = isPromised(before) ? ", and the promise that protected its lease has ended" : "";
  return `${who} has closed its connection${lease}`;
}

/** Why the leader asked for the campaign that began in `step`. */
function describeTimeoutNow(
  timeline: Timeline,
  step: number,
  reason: Extract<RoleChangeReason, { by: NodeId }>,
): string {
  const purpose = takeoverRequestAt(timeline, step)?.purpose;
  if (purpose === "transfer") return `leader ${reason.by} transfers leadership to it`;
  return purpose === "nomination" ? `leader ${reason.by} lost its quorum and nominated it` : describeReason(reason);
}

/** Whether the campaign was started by a follower, rather than retried by a candidate. */
function isFirstCampaign(timeline: Timeline, step: number): boolean {
  return timeline.before(step).role === "follower";
}

function narrateCampaignOutcome(timeline: Timeline, node: NodeId, end: CampaignOutcome, narrator: Narrator): void {
  switch (end.how) {
    case "won": // reported with the next campaign or the leadership
      return;
    case "lost":
      return narrator.say(2, `It gives up in step ${end.step}: a majority has refused.`, [end.step]);
    case "again":
      return narrator.say(2, `No majority had answered when it tried again in step ${end.step}.`, [end.step]);
    case "gave way":
      return narrator.say(
        2,
        `It gives up in step ${end.step}${formatStepTime(timeline, end.step)}: ${describeReason(end.reason)}.`,
        [end.step],
      );
    case "stopped":
      return narrator.say(2, `Node ${node} stopped after step ${end.step}, before the election was decided.`, [
        end.step,
      ]);
    case "open":
      return narrator.say(2, "The election is undecided at the end.");
  }
}
