// Explains one campaign: why it began, how each voter answered, and how it ended.
import * as O from "fp-ts/lib/Option.js";
import { isInEarlyElection } from "../../../core/early_election.ts";
import { isPromised } from "../../../core/lease.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { RoleChangeReason } from "../../../core/outbox.ts";
import { groupBy } from "../../base/group_by.ts";
import { capital, nodesInWords } from "../../base/words.ts";
import { describeReason, many, whyIgnored } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeAbsence, whyNotReceived } from "./describe_delivery.ts";
import { narrateElectionTimeout } from "./election_timeout.ts";
import type { Campaign, CampaignOutcome, VoteRound } from "../timeline/index/elections.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { knownLeaders, takeoverRequestAt } from "../timeline/index/leaders.ts";
import { neverArrived } from "../timeline/index/steps.ts";
import { formatStepTime } from "./format_time.ts";

export function narrateCampaign(timeline: Timeline, campaign: Campaign, narrator: Narrator, isShort: boolean): void {
  const { node, preVote, reason, step, last, end } = campaign;
  const what = preVote ? "starts a pre-vote" : "campaigns";
  const why = reason.type === "ElectionTimeout" && !isFirstCampaign(timeline, step)
    ? "its previous campaign timed out"
    : reason.type === "TransferRequested"
    ? describeTimeoutNow(timeline, step, reason)
    : describeEarlyCampaign(timeline, step) ?? describeReason(reason);
  narrator.say(
    1,
    `Node ${node} ${what} in step ${step}${formatStepTime(timeline, step)}: ${why}. Its log ends at ${last}.`,
    [
      step,
    ],
  );
  if (reason.type === "ElectionTimeout" && isFirstCampaign(timeline, step)) {
    narrateElectionTimeout(timeline, node, step, narrator);
  }
  narrateRounds(timeline, campaign, narrator, isShort);
  narrateCampaignOutcome(timeline, node, end, narrator);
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
  if (hasLed && O.isNone(node.vote) && !isPromised(before) && !isClosed) {
    return "a higher term has ended its leadership, and it knows of no successor";
  }
  const candidate = O.isNone(before.lead) && O.isSome(node.vote) ? `candidate ${node.vote.value}` : "its leader";
  return `${leader === undefined ? candidate : `leader ${leader}`} has closed its connection` +
    (isPromised(before) ? ", and the promise that protected its lease has ended" : "");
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

/** If a pre-vote's result changed more often than this, the overview shows only the first and the latest results. */
const MAX_RESULTS = 4;

/** Reports the answers to the first round, and to each later round that had another result than the one before it. */
function narrateRounds(timeline: Timeline, campaign: Campaign, narrator: Narrator, isShort: boolean): void {
  const groups: VoteRound[][] = [[campaign]];
  for (const round of campaign.repeats) {
    const group = groups[groups.length - 1];
    if (resultOf(round) === resultOf(group[0])) group.push(round);
    else groups.push([round]);
  }
  const omitted = isShort ? groups.splice(1, groups.length - MAX_RESULTS).flat() : [];
  for (const [i, [{ answers, step }, ...same]] of groups.entries()) {
    if (i === 1 && omitted.length > 0) {
      narrator.say(2, `It asks ${many(omitted.length, "more time")} (use --term ${campaign.term} for details).`);
    }
    if (i > 0) narrator.say(2, `It asks again in step ${step}${formatStepTime(timeline, step)}.`, [step]);
    narrateVotes(timeline, { answers, preVote: campaign.preVote, step }, narrator, isShort);
    if (same.length === 0) continue;
    const steps = same.map(({ step }) => step);
    narrator.say(2, `It asks ${many(same.length, "more time")} with the same result (${formatSteps(steps)}).`, steps);
  }
}

/** Equal for rounds in which every voter answered alike. */
function resultOf({ answers }: VoteRound): string {
  return JSON.stringify(
    answers.map((
      { granted, heard, request: { fate, ignored, to }, response, whyType },
    ) => [to, fate, granted, heard === null, whyType, ignored?.reason, response?.ignored?.reason]),
  );
}

/** Whether the campaign was started by a follower, rather than retried by a candidate. */
function isFirstCampaign(timeline: Timeline, step: number): boolean {
  return timeline.before(step).role === "follower";
}

function narrateVotes(
  timeline: Timeline,
  { answers, preVote, step }: Pick<Campaign, "answers" | "preVote" | "step">,
  narrator: Narrator,
  isShort: boolean,
): void {
  const votes = preVote ? ["would vote", "would vote"] : ["votes", "vote"];
  const heard = answers.filter(({ granted, heard }) => granted === true && heard !== null);
  if (heard.length > 0) {
    const steps = heard.flatMap(({ heard }) => heard === null ? [] : [heard]);
    const voters = heard.map(({ request }) => request.to);
    const receipts = formatSteps(steps);
    narrator.say(
      2,
      `${capital(nodesInWords(voters))} ${votes[voters.length === 1 ? 0 : 1]} for it (received in ${receipts}).`,
      steps,
    );
    for (const { request: { received, to }, why } of isShort ? [] : heard) {
      if (received !== null) narrator.say(3, `Node ${to} agrees in step ${received}: ${why}.`, [received]);
    }
  }
  narrateUnreachedVoters(timeline, { answers, step }, narrator);
  for (const { granted, heard, request: { fate, ignored, received: asked, to: voter }, response, why } of answers) {
    const isResponseLost = neverArrived(response);
    const responseIgnored = response?.ignored;
    if (ignored !== undefined) {
      const { step } = ignored;
      narrator.say(2, `Node ${voter} ignores the request in step ${step}, because ${whyIgnored(ignored)}.`, [step]);
    }
    if (fate === "unknown" && granted === false) {
      narrator.say(2, `Node ${voter} refuses (received in step ${heard}).`, [heard]);
    }
    if (asked === null) continue;
    if (granted === false) {
      const never = isResponseLost ? " The answer never arrived." : "";
      narrator.say(2, `Node ${voter} refuses in step ${asked}: ${why}.${never}`, [asked]);
    } else if (granted === null) narrator.say(2, `Node ${voter} does not answer in step ${asked}: ${why}.`, [asked]);
    else if (heard === null) {
      const result = responseIgnored !== undefined
        ? `the candidate ignores the answer in step ${responseIgnored.step}, because ${whyIgnored(responseIgnored)}`
        : isResponseLost
        ? "the answer never arrived"
        : "the candidate's recording does not cover the answer";
      narrator.say(2, `Node ${voter} ${votes[0]} for it in step ${asked}, but ${result}.`, [asked]);
    }
  }
}

/** Reports the voters with no recorded receipt of the vote request, grouped by reason. */
function narrateUnreachedVoters(timeline: Timeline, { answers, step }: VoteRound, narrator: Narrator): void {
  const unknown = answers.filter(({ heard, request }) => request.fate === "unknown" && heard === null);
  for (const { request } of unknown) {
    const why = whyNotReceived(timeline, request, "its recording");
    narrator.say(2, `What node ${request.to} said is not known: ${why}.`);
  }
  const unasked = answers.map(({ request }) => request).filter(neverArrived);
  const down = unasked.filter(({ fate }) => fate === "down").map(({ to }) => to);
  const lost = unasked.filter(({ fate }) => fate !== "down").map(({ to }) => to);
  if (lost.length > 0) narrator.say(2, `The request never reached ${nodesInWords(lost)}.`);
  for (const voters of groupBy(down, (voter) => describeAbsence(timeline, voter, step)).values()) {
    const predicate = describeAbsence(timeline, voters[0], step, voters.length === 1 ? "was" : "were");
    narrator.say(2, `${capital(nodesInWords(voters))} ${predicate} when asked.`);
  }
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
