// Finds out why connected nodes elect no leader, from the vote requests and responses of a `HealthyPeriod`.
//
// Each finder looks for one pattern, such as a candidate that never raises its term, or a voter that withholds a vote that it is
// free to give. It returns facts and the log lines that show them. `hints/kinds.ts` turns the facts into words and causes.
import type { EntryId } from "../../../../core/entry.ts";
import {
  hasArrived,
  highest,
  isCampaign,
  isFromLeader,
  isNewer,
  isReplication,
  type Transit,
} from "../../../checks/mod.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import type { FoundHint, HintFacts } from "../../../logs/mod.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { findIn, firstTimeoutOf, type HealthyPeriod, MIN_REPEATS, withFacts } from "./healthy_period.ts";

/** A node that does not campaign within this many election timeouts never will. */
const MIN_PASSIVE_TIMEOUTS = 10;
/** Only the latest campaigns are searched, because each needs a pass over the run. */
const MAX_CAMPAIGNS = 40;

/** The requests of one candidate in one round. */
type Campaign = readonly Transit[];

/** A mistake in one handler comes first, because the others may only show its effects. */
export function findElectionStall(period: HealthyPeriod): FoundHint | null {
  const campaigns = campaignsIn(period);
  const found = findIn(period, campaigns.flat());
  return findFixedTerm(period) ??
    withFacts(found, "votes-without-leader", () => factsOfWins(period.run, campaigns)) ??
    findWithheldVote(period, campaigns) ?? findStaleCandidate(campaigns) ?? findPassiveNodes(period) ??
    withFacts(found, "split-votes", () => factsOfTimeouts(period.run, campaigns));
}

/** The latest campaigns. A round ends when the candidate changes its term, or asks a voter again. */
function campaignsIn({ requests }: HealthyPeriod): readonly Campaign[] {
  const campaigns: Transit[][] = [];
  const latest = new Map<number, Transit[]>();
  for (const request of requests.filter(isCampaign)) {
    const round = latest.get(request.from) ?? [];
    const continues = round.length > 0 &&
      round.every(({ term, to, type }) => type === request.type && term === request.term && to !== request.to);
    if (continues) round.push(request);
    else {
      const newRound = [request];
      campaigns.push(newRound);
      latest.set(request.from, newRound);
    }
  }
  // The run may have ended before the responses to each node's last campaign.
  return campaigns.filter((round) => latest.get(round[0].from) !== round).slice(-MAX_CAMPAIGNS);
}

function grantsOf(campaign: Campaign): readonly Transit[] {
  return campaign.filter(({ response }) => response?.isPositive && hasArrived(response));
}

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

function factsOfWins(run: ObservedRun, campaigns: readonly Campaign[]): Partial<HintFacts<"votes-without-leader">> {
  const won = campaigns.filter((campaign) => grantsOf(campaign).length + 1 >= run.majority);
  const votes = won.flatMap(grantsOf).filter(({ type }) => type === "RequestVote");
  return {
    hasOtherTerm: votes.length > 0 && votes.every(({ response, term }) => response?.term !== term),
    staysCandidate: won.some(([{ from, sentBy, term, type }]) => {
      const next = campaigns.find(([request]) => request.from === from && request.sentBy > sentBy)?.[0];
      const isPromoted = type === "RequestPreVote" && next?.type === "RequestVote";
      return next !== undefined && !isPromoted && termsReaching(run, from, next.sentBy) <= term;
    }),
    hasHadLeader: run.requests.some(isFromLeader),
  };
}

/** The highest term of the messages that have reached the node before a position. Pre-votes carry a future one. */
function termsReaching({ requests, responses }: ObservedRun, node: number, before: number): number {
  const real = [
    ...requests.filter(({ to, type }) => to === node && type !== "RequestPreVote"),
    ...responses.filter(({ isPositive, request, to }) =>
      to === node && !(isPositive && request?.type === "RequestPreVote")
    ),
  ];
  return highest(real.map(({ at, term }) => at < before ? term : 0));
}

interface Vote {
  readonly term: number;
  readonly candidate: number;
  readonly at: number;
}

/** By voter, the votes that the run shows. Asking for votes is a vote for oneself. */
function votesIn({ requests }: ObservedRun): ReadonlyMap<number, readonly Vote[]> {
  const votes = new Map<number, Vote[]>();
  for (const { from: candidate, response, sentBy, term, to, type } of requests) {
    if (type !== "RequestVote") continue;
    pushTo(votes, candidate, { term, candidate, at: sentBy });
    if (response?.isPositive) pushTo(votes, to, { term, candidate, at: response.sentBy });
  }
  return votes;
}

/** The last entry of the latest append or snapshot that the node has accepted. Null if the run does not give its term. */
function acceptedBy({ requests }: ObservedRun, node: number): EntryId | null {
  const accepted = requests.filter((request) =>
    request.to === node && isReplication(request) && request.response?.isPositive
  );
  const term = highest(accepted.map(({ term }) => term));
  const ends = accepted.filter((request) => request.term === term).map(({ end }) => end);
  const end = ends.reduce((a, b) => b.index > a.index ? b : a, { index: 0, term: 0 });
  return end.index > 0 && end.term === 0 ? null : end;
}

/** Without a leader no log changes, so a voter's own requests show its log. Null if the run does not show it. */
function logOf({ requests, run }: HealthyPeriod, node: number): EntryId | null {
  const ofNode = requests.findLast((request) => request.from === node && isCampaign(request));
  if (ofNode !== undefined) return ofNode.position;
  return run.requests.some(isFromLeader) ? null : { index: -Infinity, term: -Infinity };
}

function findWithheldVote(period: HealthyPeriod, campaigns: readonly Campaign[]): FoundHint | null {
  const { nodes, run } = period;
  const votes = votesIn(run);
  const votesOf = (voter: number): readonly Vote[] => votes.get(voter) ?? [];
  /** Whether the voter withholds its vote, although neither a later term nor another vote binds it. */
  const isFree = ({ at, from, response, term, to, type }: Transit): boolean => {
    if (at === Infinity || response?.isPositive || (response?.term ?? 0) > term) return false;
    // A pre-vote asks for the term after the voter's.
    const maxTerm = type === "RequestVote" ? term : term - 1;
    const isBinding = (vote: Vote): boolean =>
      vote.at < (response?.sentBy ?? at) &&
      (vote.term > maxTerm || (vote.term === term && vote.candidate !== from));
    return !votesOf(to).some(isBinding) && termsReaching(run, to, at) <= maxTerm;
  };
  /** Whether the voter shows a lower term than the request's afterwards, in its response or by campaigning in that term. */
  const keepsTerm = ({ response, term, to }: Transit): boolean =>
    (response !== null && response.term > 0 && response.term < term) ||
    votesOf(to).some((vote) => vote.candidate === to && vote.term === term);
  for (const voter of nodes) {
    const log = logOf(period, voter);
    if (log === null) continue;
    const withheld = campaigns.flat().filter((request) =>
      request.to === voter && !isNewer(log, request.position) && isFree(request)
    );
    const last = withheld.at(-1);
    if (last === undefined || withheld.length < MIN_REPEATS) continue;
    const firstLead = run.requests.find(isFromLeader)?.sentBy ?? Infinity;
    const early = run.requests.filter((request) => request.type === last.type && request.sentBy < firstLead);
    const hasNeverVoted = ({ term, to }: Transit): boolean => (votesOf(to).at(0)?.term ?? Infinity) > term;
    const isNewerLog = ({ position }: Transit): boolean => firstLead < Infinity && isNewer(position, log);
    const accepted = acceptedBy(run, last.from);
    const facts: HintFacts = {
      kind: "vote-withheld",
      voter,
      candidate: last.from,
      term: last.term,
      isPreVote: last.type === "RequestPreVote",
      isSilent: withheld.every(({ response }) => response === null),
      hasEverAnswered: run.requests.some((request) => isCampaign(request) && request.response !== null),
      keepsTerm: withheld.some(keepsTerm),
      refusesEqualLog: !withheld.every(isNewerLog),
      refusesNewerLog: withheld.some(isNewerLog),
      understatesLog: accepted !== null && isNewer(accepted, last.position) && run.lastCrashOf(last.from) < 0,
      grantsEqualLog: early.some(({ response }) => response?.isPositive),
      refusesFirstVote: early.some((request) =>
        request.response?.isPositive === false && hasNeverVoted(request) && isFree(request)
      ),
      changesVote: run.requests.some(({ from, response, term, to, type }) =>
        type === "RequestVote" && response?.isPositive &&
        votesOf(to).some((earlier) => earlier.term < term && earlier.candidate !== from)
      ),
      hasHadLeader: firstLead < Infinity,
    };
    const ofNode = period.requests.findLast((request) => request.from === voter && isCampaign(request));
    return {
      facts,
      quotes: [
        [lineOf(last), "the request"],
        [lineOf(last.response), "the refusal"],
        [lineOf(ofNode), `node ${voter} shows its own log`],
      ],
    };
  }
  return null;
}

function findStaleCandidate(campaigns: readonly Campaign[]): FoundHint | null {
  const found = campaigns.flatMap((campaign, i): readonly FoundHint[] => {
    const next = campaigns.find(([request], j) => j > i && request.from === campaign[0].from)?.[0];
    const refusal = campaign.map(({ response }) => response).find((response) =>
      next !== undefined && response !== null && response.at < next.sentBy && !response.isPositive &&
      response.term >= next.term + Number(next.type === "RequestPreVote")
    );
    if (next === undefined || !refusal) return [];
    return [{
      facts: { kind: "stale-candidate", node: next.from, term: next.term, higherTerm: refusal.term },
      quotes: [[lineOf(refusal), "the response"], [lineOf(next), "its next campaign"]],
    }];
  });
  return found.length >= MIN_REPEATS ? found[found.length - 1] : null;
}

/** The nodes whose timers nothing resets, and that still do not campaign. */
function passiveNodesIn({ endMs, nodes, requests, run, startMs }: HealthyPeriod): readonly number[] {
  if (endMs - startMs < MIN_PASSIVE_TIMEOUTS * Math.max(run.cluster.settings.electionMs, firstTimeoutOf(run))) {
    return [];
  }
  return nodes.filter((node) =>
    !requests.some(({ from, response, to, type }) =>
      from === node || (to === node && type === "RequestVote" && response?.isPositive)
    )
  );
}

function findPassiveNodes(period: HealthyPeriod): FoundHint | null {
  const { endMs, requests, run, startMs } = period;
  const nodes = passiveNodesIn(period);
  if (nodes.length === 0) return null;
  const received = requests.filter(({ to }) => nodes.includes(to));
  const lastRequests = nodes.map((node) =>
    run.requests.findLast(({ from, sentBy }) => from === node && sentBy > run.lastCrashOf(node))
  );
  const roles = nodes.map((node, i) => {
    const last = lastRequests[i];
    if (last === undefined) return run.lastCrashOf(node) < 0 ? "follower" : "restarted";
    const hasLeader = run.requests.some((request) =>
      request.to === node && isFromLeader(request) && request.term >= last.term && hasArrived(request) &&
      request.at > last.sentBy
    );
    if (hasLeader || termsReaching(run, node, Infinity) > last.term) return "deposed";
    return isCampaign(last) ? "candidate" : "leader";
  });
  const isUnresponsive = received.length >= MIN_REPEATS && received.every(({ response }) => response === null);
  const refusesVotes = received.length >= MIN_REPEATS && !isUnresponsive;
  // Where timeouts vary, some wait for the next request is longer than the timeout that the previous one has started.
  const hasLongGaps =
    !intervalsOf(campaignsIn(period)).every((ofNode) => isRegular(ofNode, run.cluster.settings.tickMs)) &&
    nodes.some((node) => {
      const times = received.filter(({ to }) => to === node).map(({ sentMs }) => sentMs);
      return times.filter((at, i) => at - times[i - 1] > firstTimeoutOf(run)).length >= MIN_REPEATS;
    });
  return {
    facts: {
      kind: "no-campaign",
      nodes,
      ms: Math.round(endMs - startMs),
      roles,
      refusesVotes,
      isUnresponsive,
      hasLongGaps,
    },
    quotes: [
      [lineOf(received.at(-1)?.response), "a refusal"],
      ...lastRequests.map((last, i) => [lineOf(last), `one of the last requests of node ${nodes[i]}`] as const),
    ],
  };
}

/** For each node, the times between its campaigns for real votes. */
function intervalsOf(campaigns: readonly Campaign[]): readonly (readonly number[])[] {
  const times = new Map<number, number[]>();
  for (const [{ from, sentMs, type }] of campaigns) if (type === "RequestVote") pushTo(times, from, sentMs);
  return [...times.values()].map((ofNode) => ofNode.slice(1).map((at, i) => at - ofNode[i]));
}

/** Whether the intervals differ by no more than the rounding of a timer. */
function isRegular(intervals: readonly number[], tickMs: number): boolean {
  return intervals.length >= MIN_REPEATS && Math.max(...intervals) - Math.min(...intervals) <= tickMs;
}

function factsOfTimeouts(run: ObservedRun, campaigns: readonly Campaign[]): Partial<HintFacts<"split-votes">> {
  const intervals = intervalsOf(campaigns);
  return {
    isRegular: intervals.every((ofNode) => isRegular(ofNode, run.cluster.settings.tickMs)),
    isHasty: MIN_REPEATS * highest(intervals.flat()) < firstTimeoutOf(run),
  };
}
