// Finds the responses to pre-votes in a log where only the requests say that they are pre-votes.
//
// Such an implementation answers both kinds of request with `{term, voteGranted}`. A node may grant any number of
// pre-votes in a term, so taking them for votes would accuse it of voting twice. This file tracks the open requests on
// each link (from one node to another), and marks every response that a pre-vote could explain.
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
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

/**
 * Marks each response that may answer a pre-vote as such. If it may also answer a real request, it gets `mayVoteIn`.
 * `isOrdered` means that one order holds for all nodes.
 */
export function withPreVotesMarked(rpcs: LazyList<LoggedRpc>, isOrdered: boolean): LazyList<LoggedRpc> {
  const hasPreVotes = rpcs.some(({ request }) => request?.type === "RequestPreVote");
  if (!hasPreVotes || rpcs.some(({ response }) => response?.answers === "preVote")) return rpcs;

  const open = new OpenRequests({
    isOrdered,
    echoesTerms: grantsEchoTerms(rpcs),
    isCountable: !hasDuplicates(rpcs, isOrdered),
  });
  // Without an order, a response may answer any request of its link.
  if (!isOrdered) rpcs.filter(isVoteRequest).forEach((rpc) => open.add(rpc));

  const mayVoteInAt = new Map<number, readonly number[]>();
  rpcs.forEach((rpc, position) => {
    if (isOrdered && isVoteRequest(rpc)) open.add(rpc);
    const terms = rpc.response !== null && isVoteResponse(rpc) ? open.answer(rpc, rpc.response) : null;
    if (terms !== null) mayVoteInAt.set(position, terms);
  });

  return rpcs.map((rpc, position) => {
    const { response } = rpc;
    const mayVoteIn = mayVoteInAt.get(position);
    return response && mayVoteIn ? { ...rpc, response: { ...response, answers: "preVote", mayVoteIn } } : rpc;
  });
}

interface LogTraits {
  readonly isOrdered: boolean;
  /** Whether a grant always has the term of its request. Otherwise it may have the voter's lower term. */
  readonly echoesTerms: boolean;
  /** Whether each request has at most one response, so that counting shows when all are answered. */
  readonly isCountable: boolean;
}

class OpenRequests {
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

    if (isCountable) link.unanswered--;
    if (isCountable && link.unanswered === 0) {
      link.preVotes = [];
      link.votes = [];
    }
    if (preVotes.length === 0) return null;
    if (!verdict) return votes.includes(term) ? null : [];

    // One pre-vote explains only one grant. The oldest is used up, because it could explain the fewest others.
    const usesUpPreVote = isCountable && (echoesTerms || (isOrdered && votes.length === 0));
    if (usesUpPreVote && link.unanswered !== 0) {
      const oldest = preVotes.reduce((a, b) => Math.min(a, b));
      link.preVotes.splice(link.preVotes.indexOf(oldest), 1);
    }
    return isOrdered ? votes : votes.filter((requested) => requested === term);
  }
}

function newLink(): Link {
  return { preVotes: [], votes: [], unanswered: 0 };
}

function grantsEchoTerms(rpcs: LazyList<LoggedRpc>): boolean {
  const requests = new Set(rpcs.filter(isVoteRequest).map(({ from, request, to }) => `${from} ${to} ${request?.term}`));
  return rpcs.filter(isVoteResponse).every(({ from, response, to }) =>
    !response?.verdict || requests.has(`${to} ${from} ${response.term}`)
  );
}

function isVoteRequest({ request, response, stage }: LoggedRpc): boolean {
  return request !== null && "last" in request && response === null && stage === "delivered";
}

function isVoteResponse({ request, response }: LoggedRpc): boolean {
  return request === null && response?.answers === "vote";
}

/** Whether some link delivers more responses than requests. Counting them then proves nothing. */
function hasDuplicates(rpcs: LazyList<LoggedRpc>, isOrdered: boolean): boolean {
  const open = new Map<string, number>();
  for (const { from, request, stage, to } of rpcs) {
    if (stage !== "delivered") continue;
    const key = request === null ? `${to} ${from}` : `${from} ${to}`;
    const count = (open.get(key) ?? 0) + (request === null ? -1 : 1);
    if (count < 0 && isOrdered) return true;
    open.set(key, count);
  }
  return [...open.values()].some((count) => count < 0);
}
