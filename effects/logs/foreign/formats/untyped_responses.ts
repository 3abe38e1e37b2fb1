// Handles untyped responses: those that say only `{term, success}`, and not whether they answer a vote or an append.
//
// Such a response is normally paired with the open request on its link. But if an append was not recognized, its
// response would be paired with an earlier vote request, and the follower would seem to have voted. This file marks the
// responses for which that may have happened, so that they cannot prove a second vote.
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import type { LoggedRpc, RpcResponse } from "../../events/logged_rpc.ts";

/** The requests on one link. */
interface Link {
  /** The number of requests, minus that of responses. */
  unanswered: number;
  /** The term and position of the latest vote request. */
  vote: { readonly term: number; readonly at: number } | null;
}

/**
 * `isOrdered` means that the RPCs of all nodes are in their true order. `followsUnreadable` computes the positions of
 * the RPCs that come directly after an unreadable line.
 */
export function withUntypedMarked(
  rpcs: LazyList<LoggedRpc>,
  isOrdered: boolean,
  followsUnreadable: () => ReadonlySet<number>,
): LazyList<LoggedRpc> {
  if (!rpcs.some(isUntypedSuccess)) return rpcs;
  // If the log's votes are recognizable, every untyped response answers an append.
  if (rpcs.some(({ response }) => response?.answers === "vote")) {
    return rpcs.map((rpc) => isUntypedSuccess(rpc) ? marked(rpc, { answers: "append" }) : rpc);
  }
  const doubtful = isOrdered ? doubtfulVotes(rpcs, followsUnreadable()) : new Map<number, number>();
  return rpcs.map((rpc, at) => {
    const term = doubtful.get(at);
    // Like a possible pre-vote, it helps the candidate to a majority and does not bind the voter.
    return term === undefined ? rpc : marked(rpc, { answers: "preVote", mayVoteIn: [term] });
  });
}

function isUntypedSuccess({ request, response }: LoggedRpc): boolean {
  return request === null && response?.answers === null && response.verdict !== false;
}

function marked(rpc: LoggedRpc, mark: Partial<RpcResponse>): LoggedRpc {
  return { ...rpc, response: rpc.response && { ...rpc.response, ...mark } };
}

/** By position, the terms of the responses whose vote request is already answered, or precedes an unreadable line. */
function doubtfulVotes(rpcs: LazyList<LoggedRpc>, followsUnreadable: ReadonlySet<number>): ReadonlyMap<number, number> {
  const doubtful = new Map<number, number>();
  const links = new Map<string, Link>();
  // `sender receiver term` of the recognized appends, with which a response can be paired correctly.
  const appended = new Set<string>();
  let lastUnreadableAt = -1;
  rpcs.forEach((rpc, at) => {
    const { from, id, request, response, stage, to } = rpc;
    if (followsUnreadable.has(at)) lastUnreadableAt = at;
    if (stage !== "delivered") return;

    const key = request === null ? `${to} ${from}` : `${from} ${to}`;
    const link = entryOf(links, key, () => ({ unanswered: 0, vote: null }));
    link.unanswered += Number(request !== null) - Number(response !== null);
    const isSurplus = link.unanswered < 0;
    if (isSurplus) link.unanswered = 0;
    if (request !== null && !("last" in request)) appended.add(`${key} ${request.term}`);
    if (request?.type === "RequestVote") link.vote = { term: request.term, at };

    // A response with an id names its request.
    if (!isUntypedSuccess(rpc) || id !== undefined) return;
    const { vote } = link;
    if (vote === null || vote.term !== response?.term || appended.has(`${key} ${vote.term}`)) return;
    if (isSurplus || lastUnreadableAt > vote.at) doubtful.set(at, vote.term);
  });
  return doubtful;
}
