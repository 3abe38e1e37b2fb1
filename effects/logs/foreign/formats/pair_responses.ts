// Finds the request of each response that is logged as a message of its own, for `translate_rpcs.ts`.
//
// A response in the Raft paper names neither its request nor an index, but the checks must know which entries it
// acknowledges. It is paired by the id that it repeats, by the index that it reports, or because only one request on its
// link is still unanswered. Responses may overtake each other, so their order proves nothing.
// `request_index.ts` defines "position" and "link".
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import type { LoggedRpc, RpcResponse } from "../../events/logged_rpc.ts";
import { linkOfResponse, RequestIndex } from "./request_index.ts";
import { answersVote, ContentMatcher, type Pairing, UNKNOWN_POSITION } from "./content_matcher.ts";

/** The pairings, by the position of their response. */
type Pairings = readonly (Pairing | undefined)[];

/**
 * Pairs each response with its request. `isOrdered` means that one order holds for the lines of all nodes, and
 * `usualOffset` is what was added to the indexes of the requests.
 */
export function pairResponses(rpcs: LazyList<LoggedRpc>, isOrdered: boolean, usualOffset: number): Pairings {
  if (rpcs.every(({ request }) => request !== null)) return [];
  const requests = new RequestIndex(rpcs, isOrdered, usualOffset);
  const matcher = new ContentMatcher(requests);
  const pairings = pairAll(requests, matcher);
  if (!matcher.hasDuplicates) return pairings;

  // The responses before the first proven duplicate may be duplicates too.
  matcher.rewind();
  return pairAll(requests, matcher);
}

function pairAll(requests: RequestIndex, matcher: ContentMatcher): Pairings {
  const { isOrdered, rpcs } = requests;
  // In some logs, a response has an id of its own instead of that of its request.
  const echoesIds = rpcs.some((rpc) =>
    rpc.request === null && rpc.id !== undefined && requests.withId(linkOfResponse(rpc), rpc.id).length > 0
  );
  const pairByContent = (rpc: LoggedRpc, response: RpcResponse): Pairing => {
    const pairing = matcher.pair(rpc, response);
    if (!echoesIds || rpc.id === undefined) return pairing;
    const isBound = pairing.isBound || response.index === null;
    return { at: UNKNOWN_POSITION, index: pairing.index, isBound, isOrphan: true };
  };

  const pairings = new Array<Pairing | undefined>(rpcs.length);
  rpcs.forEach((rpc, at) => {
    const { request, response } = rpc;
    if (response === null) {
      if (request !== null && isOrdered && requests.counts(rpc)) matcher.addRequest(rpc, at);
    } else if (request === null) {
      pairings[at] = pairById(requests, rpc, response, at) ?? pairByContent(rpc, response);
    }
  });
  return pairings;
}

/** Pairs the response at position `at` with the latest request that has its id. Null if there is none. */
function pairById(requests: RequestIndex, rpc: LoggedRpc, response: RpcResponse, at: number): Pairing | null {
  const candidates = candidatesById(requests, rpc, response);
  const latest = candidates.findLast((position) => position < at) ?? candidates.at(0);
  if (latest === undefined) return null;

  const request = requests.requestAt(latest);
  const end = requests.endAt(latest);
  const isCopy = (position: number): boolean => {
    const other = requests.requestAt(position);
    return other?.type === request?.type && other?.term === request?.term && requests.endAt(position) === end;
  };
  const mayPrecede = (position: number): boolean => position < at || !requests.isOrdered;
  const copies = candidates.filter((position) => position === latest || (mayPrecede(position) && isCopy(position)));

  // A follower may answer a late append with the end of a longer one that overtook it.
  const match = response.index?.isMatch ? requests.reportedIndexOf(response) ?? 0 : 0;
  const wasOvertaken = match > end && requests.hasEnd(linkOfResponse(rpc), response.term, match, at);
  return { at: copies[0], index: wasOvertaken ? match : end, isBound: false, hasCopies: copies.length > 1 };
}

/**
 * The positions of the requests with the response's id, preferably those of its kind and term. There can be several: a
 * node that restarts may use an id again, and each kind of request may have its own counter.
 */
function candidatesById(requests: RequestIndex, rpc: LoggedRpc, response: RpcResponse): readonly number[] {
  const sameId = requests.withId(linkOfResponse(rpc), String(rpc.id));
  const isVote = answersVote(response);
  const sameKind = sameId.filter((position) =>
    response.answers === null || requests.requestAt(position)?.type.endsWith("Vote") === isVote
  );
  // A bare `success` is only assumed to answer an append, so its id is better evidence than its kind.
  const possible = sameKind.length > 0 || isVote ? sameKind : sameId;
  const sameTerm = possible.filter((position) => requests.requestAt(position)?.term === response.term);
  return sameTerm.length > 0 ? sameTerm : possible;
}
