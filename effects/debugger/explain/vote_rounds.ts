// Explains how each voter answered a campaign. A round is one broadcast of the request, and a pre-vote may have several.
import { groupBy } from "../../base/group_by.ts";
import { capital, nodesInWords } from "../../base/words.ts";
import { many, whyIgnored } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeAbsence, whyNotReceived } from "./describe_delivery.ts";
import type { Campaign, VoteResponse, VoteRound } from "../timeline/index/elections.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { neverArrived } from "../timeline/index/step_contents.ts";
import { formatStepTime } from "./format_time.ts";

/** An overview of all terms leaves out repetitions and the voters' reasons. `--term` asks for the full detail. */
export type Detail = "overview" | "full";

/** If a pre-vote's result changed more often than this, the overview shows only the first and the latest results. */
const MAX_RESULTS = 4;

interface Round extends VoteRound {
  readonly preVote: boolean;
}

/** Reports the answers to the first round, and to each later round that had another result than the one before it. */
export function narrateRounds(timeline: Timeline, campaign: Campaign, narrator: Narrator, detail: Detail): void {
  const all = groupByResult([campaign, ...campaign.repeats]);
  const omittedCount = detail === "overview" ? Math.max(0, all.length - MAX_RESULTS) : 0;
  const omitted = all.slice(1, 1 + omittedCount).flat();
  const groups = all.toSpliced(1, omittedCount);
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

/** Groups consecutive rounds that had the same result. */
function groupByResult(rounds: readonly VoteRound[]): readonly (readonly VoteRound[])[] {
  const groups: VoteRound[][] = [];
  for (const round of rounds) {
    const group = groups.at(-1);
    if (group !== undefined && resultOf(round) === resultOf(group[0])) group.push(round);
    else groups.push([round]);
  }
  return groups;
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
