// Reconstructs from a run's messages which node has voted for which, for `withheld_votes.ts`. A `Transit` is a message with the
// times of its send (`sentBy`) and its arrival (`at`), which is infinity if it was lost.
import type { Transit } from "../../../checks/mod.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import type { ObservedRun } from "../observed_run.ts";
import { highestTermHeard } from "./campaigns.ts";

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

/** The votes that a run shows. Each method examines what the receiver of a vote request has done with it. */
export class VoteRecord {
  readonly #votes: ReadonlyMap<number, readonly Vote[]>;

  constructor(readonly run: ObservedRun) {
    this.#votes = votesIn(run);
  }

  /** Whether the voter withholds its vote, although neither a later term nor another vote binds it. */
  isWithheldFreely({ at, from, response, term, to, type }: Transit): boolean {
    const hasArrived = at < Infinity;
    const showsLaterTerm = (response?.term ?? 0) > term;
    if (!hasArrived || response?.isPositive || showsLaterTerm) return false;
    // A pre-vote asks for the term after the voter's.
    const maxTerm = type === "RequestVote" ? term : term - 1;
    const earlierVotes = this.#votesOf(to).filter((vote) => vote.at < (response?.sentBy ?? at));
    const isBinding = (vote: Vote): boolean => vote.term > maxTerm || (vote.term === term && vote.candidate !== from);
    return !earlierVotes.some(isBinding) && highestTermHeard(this.run, to, at) <= maxTerm;
  }

  /** Whether the voter shows a lower term than the request's afterwards, in its response or by campaigning in that term. */
  keepsTerm({ response, term, to }: Transit): boolean {
    const answersInLowerTerm = response !== null && response.term > 0 && response.term < term;
    return answersInLowerTerm || this.#votesOf(to).some((vote) => vote.candidate === to && vote.term === term);
  }

  hasNotVotedYet({ term, to }: Transit): boolean {
    return (this.#votesOf(to).at(0)?.term ?? Infinity) > term;
  }

  /** Whether the voter grants this vote after it has voted for another node in an earlier term. */
  isGrantedToNewCandidate({ from, response, term, to, type }: Transit): boolean {
    if (type !== "RequestVote" || !response?.isPositive) return false;
    return this.#votesOf(to).some((earlier) => earlier.term < term && earlier.candidate !== from);
  }

  #votesOf(voter: number): readonly Vote[] {
    return this.#votes.get(voter) ?? [];
  }
}
