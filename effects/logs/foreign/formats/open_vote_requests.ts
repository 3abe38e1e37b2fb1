// Tracks the vote and pre-vote requests that may still be unanswered on each link, which is the direction from a
// candidate to a voter. For a response that does not say which kind it answers, this gives the requests that fit.
// `pre_votes.ts` is the caller.
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LoggedRpc, RpcResponse } from "../../events/logged_rpc.ts";

/** The number of requests on one link that are considered for a response. */
const MAX_OPEN = 64;

/** The terms of the requests on one link that may still be unanswered. */
interface Link {
  preVotes: number[];
  votes: number[];
  /** The number of requests, minus that of responses. */
  unanswered: number;
}

interface LogTraits {
  readonly isOrdered: boolean;
  /** Whether a grant always has the term of its request. Otherwise it may have the voter's lower term. */
  readonly echoesTerms: boolean;
  /** Whether each request has at most one response, so that counting shows when all are answered. */
  readonly isCountable: boolean;
}

export class OpenRequests {
  /** By `candidate voter stage`. */
  readonly #links = new Map<string, Link>();
  readonly #traits: LogTraits;

  constructor(traits: LogTraits) {
    this.#traits = traits;
  }

  add({ from, request, to }: LoggedRpc): void {
    // A log may show each response twice, as sent and as delivered.
    for (const key of [`${from} ${to} sent`, `${from} ${to} delivered`]) {
      const link = entryOf(this.#links, key, newLink);
      const terms = request?.type === "RequestVote" ? link.votes : link.preVotes;
      terms.push(request?.term ?? 0);
      if (terms.length > MAX_OPEN && this.#traits.isOrdered) terms.shift();
      link.unanswered++;
    }
  }

  /** Returns null if the response is for a real vote. Otherwise returns the terms of the real votes that also fit it. */
  answer({ from, stage, to }: LoggedRpc, { term, verdict }: RpcResponse): readonly number[] | null {
    const { echoesTerms, isCountable, isOrdered } = this.#traits;
    const link = this.#links.get(`${to} ${from} ${stage}`) ?? newLink();
    const fits = (requested: number): boolean => !verdict || (echoesTerms ? requested === term : requested >= term);
    const preVotes = link.preVotes.filter(fits);
    const votes = link.votes.filter(fits);

    if (isCountable) countResponse(link);
    if (preVotes.length === 0) return null;
    // A refusal binds nobody, so it counts for a real request if there is one.
    if (!verdict) return votes.includes(term) ? null : [];

    const identifiesPreVote = echoesTerms || (isOrdered && votes.length === 0);
    if (isCountable && identifiesPreVote && link.unanswered !== 0) removeOldestPreVote(link, preVotes);
    return isOrdered ? votes : votes.filter((requested) => requested === term);
  }
}

/** Once a link has as many responses as requests, none of its requests is open. */
function countResponse(link: Link): void {
  link.unanswered--;
  if (link.unanswered !== 0) return;
  link.preVotes = [];
  link.votes = [];
}

/** One pre-vote explains only one grant. The oldest of `terms` is used up, because it could explain the fewest others. */
function removeOldestPreVote(link: Link, terms: readonly number[]): void {
  const oldest = terms.reduce((a, b) => Math.min(a, b));
  link.preVotes.splice(link.preVotes.indexOf(oldest), 1);
}

function newLink(): Link {
  return { preVotes: [], votes: [], unanswered: 0 };
}
