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
import type { Campaign, CampaignOutcome, VoteResponse, VoteRound } from "../timeline/index/elections.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { knownLeaders, takeoverRequestAt } from "../timeline/index/leaders.ts";
import { neverArrived } from "../timeline/index/steps.ts";
import { formatStepTime } from "./format_time.ts";

/** An overview of all terms leaves out repetitions and the voters' reasons. `--term` asks for the full detail. */
export type Detail = "overview" | "full";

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
function narrateRounds(timeline: Timeline, campaign: Campaign, narrator: Narrator, detail: Detail): void {
  const groups: VoteRound[][] = [[campaign]];
  for (const round of campaign.repeats) {
    const group = groups[groups.length - 1];
    if (resultOf(round) === resultOf(group[0])) group.push(round);
    else groups.push([round]);
  }
  const omitted = detail === "overview" ? groups.splice(1, groups.length - MAX_RESULTS).flat() : [];
  for (const [i, [{ answers, step }, ...same]] of groups.entries()) {
    if (i === 1 && omitted.length > 0) {
      narrator.say(2, `It asks ${many(omitted.length, "more time")} (use --term ${campaign.term} for details).`);
    }
    if (i > 0) narrator.say(2, `It asks again in step ${step}${formatStepTime(timeline, step)}.`, [step]);
    narrateVotes(timeline, { answers, preVote: campaign.preVote, step }, narrator, detail);
    if (same.length === 0) continue;
    const steps = same.map(({ step }) => step);
    narrator.say(2, `It asks ${many(same.length, "more time")} with the same result (${formatSteps(steps)}).`, steps);
  }
}

/** Equal for rounds in which every voter answered alike. */
function resultOf({ answers }: VoteRound): string {
  const results = answers.map(({ granted, heard, request, response, whyType }) => ({
    voter: request.to,
    fate: request.fate,
    granted,
    wasHeard: heard !== null,
    whyType,
    requestIgnored: request.ignored?.reason,
    responseIgnored: response?.ignored?.reason,
  }));
  return JSON.stringify(results);
}

/** Whether the campaign was started by a follower, rather than retried by a candidate. */
function isFirstCampaign(timeline: Timeline, step: number): boolean {
  return timeline.before(step).role === "follower";
}

function narrateVotes(timeline: Timeline, round: Round, narrator: Narrator, detail: Detail): void {
  const counted = round.answers.filter(({ granted, heard }) => granted === true && heard !== null);
  if (counted.length > 0) {
    const steps = counted.flatMap(({ heard }) => heard ?? []);
    const voters = capital(nodesInWords(counted.map(({ request }) => request.to)));
    narrator.say(2, `${voters} ${voteVerb(round, counted.length)} for it (received in ${formatSteps(steps)}).`, steps);
  }
  if (detail === "full") {
    for (const { request: { received, to }, why } of counted) {
      if (received !== null) narrator.say(3, `Node ${to} agrees in step ${received}: ${why}.`, [received]);
    }
  }
  narrateUnreachedVoters(timeline, round, narrator);
  for (const answer of round.answers) narrateMissingVote(round, answer, narrator);
}

interface Round extends VoteRound {
  readonly preVote: boolean;
}

function voteVerb({ preVote }: Round, voters: number): string {
  if (preVote) return "would vote";
  return voters === 1 ? "votes" : "vote";
}

/** Reports a voter that the request has reached, but whose vote the candidate has not counted. */
function narrateMissingVote(round: Round, answer: VoteResponse, narrator: Narrator): void {
  const { granted, heard, request, response, why } = answer;
  const { ignored, received, to: voter } = request;
  if (ignored !== undefined) {
    const { step } = ignored;
    narrator.say(2, `Node ${voter} ignores the request in step ${step}, because ${whyIgnored(ignored)}.`, [step]);
  }
  if (request.fate === "unknown" && granted === false) {
    narrator.say(2, `Node ${voter} refuses (received in step ${heard}).`, [heard]);
  }
  if (received === null) return;

  if (granted === null) {
    narrator.say(2, `Node ${voter} does not answer in step ${received}: ${why}.`, [received]);
  } else if (!granted) {
    const loss = neverArrived(response) ? " The answer never arrived." : "";
    narrator.say(2, `Node ${voter} refuses in step ${received}: ${why}.${loss}`, [received]);
  } else if (heard === null) {
    const vote = `Node ${voter} ${voteVerb(round, 1)} for it in step ${received}`;
    narrator.say(2, `${vote}, but ${whyUncounted(answer)}.`, [received]);
  }
}

function whyUncounted({ response }: VoteResponse): string {
  const ignored = response?.ignored;
  if (ignored !== undefined) {
    return `the candidate ignores the answer in step ${ignored.step}, because ${whyIgnored(ignored)}`;
  }
  return neverArrived(response) ? "the answer never arrived" : "the candidate's recording does not cover the answer";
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
