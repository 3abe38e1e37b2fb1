// Explains leadership changes term by term, for `raftfold explain` and its option `--term`.
//
// A leader is "recorded" if its own recording shows the election, and "inferred" if only its followers name it. The
// recordings may be incomplete, so a sentence claims that there was no leader only if `Leaders.isComplete`.
import { isFit } from "../../../core/campaign.ts";
import { listInWords, nodesInWords } from "../../base/words.ts";
import { many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { isTimerExpired, whyNoCampaign } from "./election_timeout.ts";
import { type Campaign, campaignsOf } from "../timeline/index/elections.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { knownLeaders, leadersOf } from "../timeline/index/leaders.ts";
import { hasStopped } from "../timeline/index/runs.ts";
import { neverArrived } from "../timeline/index/step_contents.ts";
import { formatStartTime, formatStepTime } from "./format_time.ts";
import { narrateTerm } from "./term.ts";

/**
 * Explains every term that had a campaign or a leader. Only the last `limit` are explained in full; the default is all.
 */
export function explainLeadership(timeline: Timeline, limit = Infinity): readonly Sentence[] {
  const narrator = new Narrator();
  summarize(timeline, narrator);
  const groups = groupTerms(timeline);
  const first = Math.max(0, groups.length - limit);
  if (first > 0) {
    const terms = groups.slice(0, first).flat();
    const leaders = knownLeaders(timeline).filter(({ term }) => terms.includes(term)).map(({ node }) => node);
    const ledBy = nodesInWords([...new Set(leaders)].sort((a, b) => a - b));
    const latest = terms[terms.length - 1];
    narrator.say(
      0,
      `${many(terms.length, "earlier term")}, ${terms[0]} to ${latest}, led by ${ledBy} (use --term for details).`,
    );
  }
  for (const terms of groups.slice(first)) {
    if (terms.length === 1) narrateTerm(timeline, terms[0], narrator, limit < Infinity ? "overview" : "full");
    else narrateLeaderlessTerms(timeline, terms, narrator);
  }
  return narrator.sentences;
}

/** Groups consecutive leaderless terms. Each term with a leader is a group of its own. */
function groupTerms(timeline: Timeline): readonly (readonly number[])[] {
  const groups: number[][] = [];
  const ledTerms = new Set(knownLeaders(timeline).map(({ term }) => term));
  for (const term of activeTerms(timeline)) {
    const previous = groups.at(-1);
    const continuesGroup = previous !== undefined && !ledTerms.has(previous[0]) && !ledTerms.has(term);
    if (continuesGroup) previous.push(term);
    else groups.push([term]);
  }
  return groups;
}

function narrateLeaderlessTerms(
  timeline: Timeline,
  terms: readonly number[],
  narrator: Narrator,
): void {
  const first = terms[0];
  const last = terms[terms.length - 1];
  const { isComplete } = leadersOf(timeline);
  const failed = campaignsOf(timeline).filter(({ term }) => terms.includes(term));
  const steps = failed.map(({ step }) => step);
  const from = Math.min(...steps);
  const to = Math.max(...steps);
  narrator.say(0, `Terms ${first} to ${last}`);
  const candidates = nodesInWords([...new Set(failed.map(({ node }) => node))].sort((a, b) => a - b));
  const failures = many(failed.length, "campaign");
  narrator.say(
    1,
    `${isComplete ? "No leader was elected" : "No leader is known"}: ${failures} of ${candidates} ` +
      `failed, from step ${from} to step ${to}${formatStepTime(timeline, to)} (use --term for details).`,
    [from, to],
  );
  narrateFailedRequests(failed, narrator);
}

/** Counts the ways in which the vote requests of these campaigns have failed. */
function narrateFailedRequests(campaigns: readonly Campaign[], narrator: Narrator): void {
  const answers = campaigns.flatMap((campaign) => [campaign, ...campaign.repeats]).flatMap((round) => round.answers);
  const refused = answers.filter(({ granted }) => granted === false).length;
  const undelivered = answers.map(({ request }) => request).filter(neverArrived);
  const toAbsentVoters = undelivered.filter(({ fate }) => fate === "down").length;
  const ignored = answers.filter(({ request }) => request.ignored !== undefined).length;
  const lostAnswers = answers.filter(({ response }) => neverArrived(response)).length;

  const counts = [`${undelivered.length - toAbsentVoters} never arrived`];
  if (toAbsentVoters > 0) counts.push(`${toAbsentVoters} could not arrive while the voter was absent`);
  if (ignored > 0) counts.push(`${ignored} arrived and ${ignored === 1 ? "was" : "were"} ignored`);
  counts.push(
    `${refused} ${refused === 1 ? "was" : "were"} refused`,
    `and ${many(lostAnswers, "answer")} never arrived`,
  );
  narrator.say(1, `Of ${many(answers.length, "vote request")}, ${counts.join(", ")}.`);
}

/** The terms with a campaign or a leader, in order. */
export function activeTerms(timeline: Timeline): readonly number[] {
  const terms = [...campaignsOf(timeline), ...knownLeaders(timeline)].map(({ term }) => term);
  return [...new Set(terms)].sort((a, b) => a - b);
}

/** Explains the campaigns, votes and leader of one term. */
export function explainTerm(timeline: Timeline, term: number): readonly Sentence[] {
  const narrator = new Narrator();
  if (activeTerms(timeline).includes(term)) narrateTerm(timeline, term, narrator, "full");
  else {
    const terms = activeTerms(timeline);
    const known = terms.length === 0 ? "no term" : `terms ${listInWords(terms)}`;
    narrator.say(0, `No node campaigned for or led term ${term} in these recordings. They contain ${known}.`);
  }
  return narrator.sentences;
}

function summarize(
  timeline: Timeline,
  narrator: Narrator,
): void {
  const { inferred, leaderships } = leadersOf(timeline);
  const campaigns = campaignsOf(timeline);
  const unrecorded = inferred.filter(({ step }) => step !== null).length;
  // A host that steps an old state may make its node win the same election twice.
  const won = leaderships.filter(({ from }) => from !== null).map(({ node, run, term }) =>
    `${node} ${run.run} ${term}`
  );
  const changes = new Set(won).size + unrecorded;
  const winners = many(changes, "leader was", "leaders were");
  const startTime = formatStartTime(timeline);
  narrator.say(
    0,
    `${many(timeline.length, "step")} of ${nodesInWords(timeline.nodes)}${startTime}: ${winners} elected, in ` +
      `${many(campaigns.filter(({ preVote }) => !preVote).length + unrecorded, "election")}.`,
  );
  narrateFinalLeader(timeline, narrator);
}

function narrateFinalLeader(timeline: Timeline, narrator: Narrator): void {
  const { inferred, isComplete, leaderships } = leadersOf(timeline);
  // After a gap in its recording, a leader has a second leadership of the same term.
  const last = leaderships.toSorted((a, b) => a.term - b.term || Number(a.until === null) - Number(b.until === null))
    .at(-1);
  const [latest] = inferred.toSorted((a, b) => b.term - a.term);
  if (latest !== undefined && latest.term > (last?.term ?? 0)) {
    return narrator.say(0, `The last known leader is node ${latest.node}, in term ${latest.term}.`);
  }
  const nobody = isComplete ? "nobody" : "no recorded node";
  const leads = last !== undefined && last.until === null;
  narrator.say(0, leads ? `At the end node ${last.node} leads, in term ${last.term}.` : `At the end ${nobody} leads.`);
  if (!leads) narrateHeldBack(timeline, narrator);
}

/** Reports the running voters that would have campaigned by the end, had no rule prevented it. */
function narrateHeldBack(timeline: Timeline, narrator: Narrator): void {
  for (const run of timeline.runs) {
    if (run.first === 0 || hasStopped(timeline, run)) continue;
    const state = timeline.after(run.last);
    const why = isTimerExpired(state) || !isFit(state) ? whyNoCampaign(state) : null;
    if (why !== null) narrator.say(1, `Node ${run.node} does not campaign, because ${why}.`, [run.last]);
  }
}
