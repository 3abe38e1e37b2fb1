// Handles untyped responses: those that say only `{term, success}`, and not whether they answer a vote or an append.
//
// Such a response is normally paired with the open request on its link. But if an append was not recognized, its
// response would be paired with an earlier vote request, and the follower would seem to have voted. This file marks the
// responses for which that may have happened, so that they cannot prove a second vote.
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import type { LoggedRpc, RpcResponse } from "../../events/logged_rpc.ts";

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
  let lastUnreadableAt = -Infinity;
  for (let at = 0; at < rpcs.length; at++) {
    const rpc = rpcs.get(at);
    if (followsUnreadable.has(at)) lastUnreadableAt = at;
    if (rpc.stage !== "delivered") continue;

    const link = entryOf(links, linkKeyOf(rpc), () => new Link());
    const isSurplus = link.add(rpc, at);
    const vote = link.voteRequestFor(rpc);
    if (vote !== null && (isSurplus || lastUnreadableAt > vote.at)) doubtful.set(at, vote.term);
  }
  return doubtful;
}

/** A request and its response have the same key. */
function linkKeyOf({ from, request, to }: LoggedRpc): string {
  return request === null ? `${to} ${from}` : `${from} ${to}`;
}

interface VoteRequest {
  readonly term: number;
  /** Its position among the RPCs. */
  readonly at: number;
}

/** The delivered requests from one node to another. */
class Link {
  #unanswered = 0;
  #latestVote: VoteRequest | null = null;
  /** The terms that have a recognized append, with which a response can be paired correctly. */
  readonly #appendTerms = new Set<number>();

  /** Counts the RPC at position `at`. Returns whether it is a response for which no request is left. */
  add({ request, response }: LoggedRpc, at: number): boolean {
    if (request !== null) {
      this.#unanswered++;
      if (!("last" in request)) this.#appendTerms.add(request.term);
      if (request.type === "RequestVote") this.#latestVote = { term: request.term, at };
    }
    if (response === null) return false;
    if (this.#unanswered === 0) return true;
    this.#unanswered--;
    return false;
  }

  /** The vote request with which an untyped response would be paired, or null. A response with an id names its request. */
  voteRequestFor(rpc: LoggedRpc): VoteRequest | null {
    const vote = this.#latestVote;
    if (vote === null || !isUntypedSuccess(rpc) || rpc.id !== undefined) return null;
    return vote.term === rpc.response?.term && !this.#appendTerms.has(vote.term) ? vote : null;
  }
}
