// Finds a voter that keeps refusing or ignoring candidates, although Raft's rules let it vote: the candidate's log is up to
// date, and the voter has neither seen a later term nor voted for another node. It is one of the finders of `elections.ts`.
import type { EntryId } from "../../../../core/entry.ts";
import { highest, isCampaign, isFromLeader, isNewer, isReplication, type Transit } from "../../../checks/mod.ts";
import type { FoundHint, HintFacts } from "../../../logs/mod.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { type HealthyPeriod, MIN_REPEATS } from "./healthy_period.ts";
import type { Campaign } from "./campaigns.ts";
import { VoteRecord } from "./vote_record.ts";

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
  // If no node has ever led, every log is empty, so no candidate's log is older.
  return run.requests.some(isFromLeader) ? null : { index: -Infinity, term: -Infinity };
}

export function findWithheldVote(period: HealthyPeriod, campaigns: readonly Campaign[]): FoundHint | null {
  const { nodes, run } = period;
  const votes = new VoteRecord(run);
  for (const voter of nodes) {
    const log = logOf(period, voter);
    if (log === null) continue;
    const withheld = campaigns.flat().filter((request) =>
      request.to === voter && !isNewer(log, request.position) && votes.isWithheldFreely(request)
    );
    if (withheld.length < MIN_REPEATS) continue;
    const last = withheld[withheld.length - 1];
    const votersRequest = period.requests.findLast((request) => request.from === voter && isCampaign(request));
    return {
      facts: factsOfWithheldVotes(votes, withheld, log),
      quotes: [
        [lineOf(last), "the request"],
        [lineOf(last.response), "the refusal"],
        [lineOf(votersRequest), `node ${voter} shows its own log`],
      ],
    };
  }
  return null;
}

/** The details by which a report chooses among the causes. All `withheld` requests went to one voter, which has `log`. */
function factsOfWithheldVotes(votes: VoteRecord, withheld: readonly Transit[], log: EntryId): HintFacts {
  const { run } = votes;
  const last = withheld[withheld.length - 1];
  const firstLeaderRequest = run.requests.find(isFromLeader);
  const hasHadLeader = firstLeaderRequest !== undefined;
  // Before the first leader, all logs are equal.
  const beforeFirstLeader = run.requests.filter(({ sentBy, type }) =>
    type === last.type && sentBy < (firstLeaderRequest?.sentBy ?? Infinity)
  );
  const hasNewerLog = ({ position }: Transit): boolean => hasHadLeader && isNewer(position, log);
  const accepted = acceptedBy(run, last.from);
  const hasCandidateCrashed = run.lastCrashOf(last.from) >= 0;
  return {
    kind: "vote-withheld",
    voter: last.to,
    candidate: last.from,
    term: last.term,
    isPreVote: last.type === "RequestPreVote",
    isSilent: withheld.every(({ response }) => response === null),
    hasEverAnswered: run.requests.some((request) => isCampaign(request) && request.response !== null),
    keepsTerm: withheld.some((request) => votes.keepsTerm(request)),
    refusesEqualLog: !withheld.every(hasNewerLog),
    refusesNewerLog: withheld.some(hasNewerLog),
    understatesLog: accepted !== null && isNewer(accepted, last.position) && !hasCandidateCrashed,
    grantsEqualLog: beforeFirstLeader.some(({ response }) => response?.isPositive),
    refusesFirstVote: beforeFirstLeader.some((request) =>
      request.response?.isPositive === false && votes.hasNotVotedYet(request) && votes.isWithheldFreely(request)
    ),
    changesVote: run.requests.some((request) => votes.isGrantedToNewCandidate(request)),
    hasHadLeader,
  };
}
