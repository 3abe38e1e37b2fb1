// Finds out why connected nodes elect no leader, from the vote requests and responses of a `HealthyPeriod`.
//
// Each finder looks for one pattern, such as a candidate that never raises its term, or a voter that withholds a vote that it is
// free to give. It returns facts and the log lines that show them. `hints/kinds.ts` turns the facts into words and causes.
// `campaigns.ts` explains how messages are ordered in time.
import { highest, isFromLeader } from "../../../checks/mod.ts";
import type { FoundHint, HintFacts } from "../../../logs/mod.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { findIn, firstTimeoutOf, type HealthyPeriod, MIN_REPEATS, withFacts } from "./healthy_period.ts";
import { type Campaign, campaignsIn, grantsOf, highestTermHeard, intervalsOf, isRegular } from "./campaigns.ts";
import { findWithheldVote } from "./withheld_votes.ts";
import { findPassiveNodes } from "./passive_nodes.ts";

/** A mistake in one handler comes first, because the others may only show its effects. */
export function findElectionStall(period: HealthyPeriod): FoundHint | null {
  const campaigns = campaignsIn(period);
  const found = findIn(period, campaigns.flat());
  return findFixedTerm(period) ??
    withFacts(found, "votes-without-leader", () => factsOfWins(period.run, campaigns)) ??
    findWithheldVote(period, campaigns) ?? findStaleCandidate(campaigns) ?? findPassiveNodes(period) ??
    withFacts(found, "split-votes", () => factsOfTimeouts(period.run, campaigns));
}

/** A candidate that asks for votes in the same term again and again. */
function findFixedTerm({ nodes, requests }: HealthyPeriod): FoundHint | null {
  const votes = requests.filter(({ type }) => type === "RequestVote");
  for (const node of nodes) {
    const ofNode = votes.filter(({ from }) => from === node);
    if (ofNode.length < MIN_REPEATS * nodes.length || ofNode.some(({ term }) => term !== ofNode[0].term)) continue;
    return {
      facts: { kind: "term-not-raised", node, voter: ofNode[0].to, term: ofNode[0].term },
      quotes: [[lineOf(ofNode.at(0)), "one request"], [lineOf(ofNode.at(-1)), "a later one"]],
    };
  }
  return null;
}

/** Details about candidates that have received a majority of votes, and still did not lead. */
function factsOfWins(run: ObservedRun, campaigns: readonly Campaign[]): Partial<HintFacts<"votes-without-leader">> {
  const won = campaigns.filter((campaign) => grantsOf(campaign).length + 1 >= run.majority);
  const votes = won.flatMap(grantsOf).filter(({ type }) => type === "RequestVote");
  return {
    hasOtherTerm: votes.length > 0 && votes.every(({ response, term }) => response?.term !== term),
    staysCandidate: won.some(([{ from, sentBy, term, type }]) => {
      const next = campaigns.find(([request]) => request.from === from && request.sentBy > sentBy)?.[0];
      const isPromoted = type === "RequestPreVote" && next?.type === "RequestVote";
      return next !== undefined && !isPromoted && highestTermHeard(run, from, next.sentBy) <= term;
    }),
    hasHadLeader: run.requests.some(isFromLeader),
  };
}

/** A candidate that does not adopt the higher term of a refusal. */
function findStaleCandidate(campaigns: readonly Campaign[]): FoundHint | null {
  const found = campaigns.flatMap((campaign, i): readonly FoundHint[] => {
    const next = campaigns.slice(i + 1).find(([request]) => request.from === campaign[0].from)?.[0];
    if (next === undefined) return [];
    // After a refusal in some term, a correct node campaigns in a later one. A pre-vote may still ask for that term.
    const minIgnoredTerm = next.type === "RequestPreVote" ? next.term + 1 : next.term;
    const refusal = campaign.map(({ response }) => response).find((response) =>
      response !== null && response.at < next.sentBy && !response.isPositive && response.term >= minIgnoredTerm
    );
    if (!refusal) return [];
    return [{
      facts: { kind: "stale-candidate", node: next.from, term: next.term, higherTerm: refusal.term },
      quotes: [[lineOf(refusal), "the response"], [lineOf(next), "its next campaign"]],
    }];
  });
  return found.length >= MIN_REPEATS ? found[found.length - 1] : null;
}

function factsOfTimeouts(run: ObservedRun, campaigns: readonly Campaign[]): Partial<HintFacts<"split-votes">> {
  const intervals = intervalsOf(campaigns);
  return {
    isRegular: intervals.every((ofNode) => isRegular(ofNode, run.cluster.settings.tickMs)),
    isHasty: MIN_REPEATS * highest(intervals.flat()) < firstTimeoutOf(run),
  };
}
