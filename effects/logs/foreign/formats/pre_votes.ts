// Finds the responses to pre-votes in a log where only the requests say that they are pre-votes.
//
// Such an implementation answers both kinds of request with `{term, voteGranted}`. A node may grant any number of
// pre-votes in a term, so taking them for votes would accuse it of voting twice. This file marks every response
// that an open pre-vote request on its link (from one node to another) could explain.
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import type { LoggedRpc } from "../../events/logged_rpc.ts";
import { OpenRequests } from "./open_vote_requests.ts";

/**
 * Marks each response that may answer a pre-vote as such. If it may also answer a real request, it gets `mayVoteIn`.
 * `isOrdered` means that one order holds for all nodes.
 */
export function withPreVotesMarked(rpcs: LazyList<LoggedRpc>, isOrdered: boolean): LazyList<LoggedRpc> {
  const hasPreVotes = rpcs.some(({ request }) => request?.type === "RequestPreVote");
  if (!hasPreVotes || rpcs.some(({ response }) => response?.answers === "preVote")) return rpcs;

  const mayVoteInAt = findPreVoteResponses(rpcs, isOrdered);
  return rpcs.map((rpc, position) => {
    const { response } = rpc;
    const mayVoteIn = mayVoteInAt.get(position);
    return response && mayVoteIn ? { ...rpc, response: { ...response, answers: "preVote", mayVoteIn } } : rpc;
  });
}

/** By position, the responses that may answer a pre-vote, each with the terms of the real requests that also fit it. */
function findPreVoteResponses(rpcs: LazyList<LoggedRpc>, isOrdered: boolean): ReadonlyMap<number, readonly number[]> {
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
  return mayVoteInAt;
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
