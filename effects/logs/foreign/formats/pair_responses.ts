// Finds the request of each response that is logged as a message of its own, for `translate_rpcs.ts`.
//
// A response in the Raft paper names neither its request nor an index, but the checks must know which entries it
// acknowledges. It is paired by the id that it repeats, by the index that it reports, or because only one request on its
// link is still unanswered. Responses may overtake each other, so their order proves nothing.
// `request_index.ts` defines "position" and "link".
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LoggedRpc, RpcRequest, RpcResponse } from "../../events/logged_rpc.ts";
import { endOf, kindOf, linkOfRequest, linkOfResponse, MAX_CANDIDATES, RequestIndex } from "./request_index.ts";

/** The value of `Pairing.at` if no request fits the response, or if several do. */
const UNKNOWN_POSITION = -1;

/** What is known about the request that a response answers. */
export interface Pairing {
  /** The position of the request. Negative if it is unknown. */
  readonly at: number;
  /** For an append, the index that a positive response acknowledges. */
  readonly index: number;
  /** Whether `index` is only an upper bound. */
  readonly isBound: boolean;
  /** Whether the request arrived more than once, so that the response may answer a later copy. */
  readonly hasCopies?: boolean;
  /** Whether the response names neither a request nor an index, and equals an earlier one on its link. */
  readonly isRepeated?: boolean;
  /** Whether the response names a request that the log does not show. */
  readonly isOrphan?: boolean;
}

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

/** The requests on one link that a response may still answer, by their positions. */
interface Pending {
  readonly unanswered: number[];
  /** The requests that were only assumed to be answered, because a response fitted several. */
  assumed: number[];
  /** The contents of the latest responses. */
  readonly responses: string[];
  /** The latest request that was paired with a repeated response, and so may still get its real answer. */
  lastRepeated: number | null;
}

/** Pairs the responses that have no usable id. It must get the requests and responses in the order of the log. */
class ContentMatcher {
  /** Whether some response has arrived more often than its request, which proves that the network duplicates. */
  hasDuplicates = false;
  readonly #requests: RequestIndex;
  /** By `link stage`, because a log may show each response twice: when it is sent, and when it is delivered. */
  readonly #pending = new Map<string, Pending>();
  /** Each `link term` in which a response has fitted requests with different ends. */
  readonly #ambiguous = new Set<string>();

  constructor(requests: RequestIndex) {
    this.#requests = requests;
  }

  /** Prepares another pass over the log. Only `hasDuplicates` is kept. */
  rewind(): void {
    this.#pending.clear();
    this.#ambiguous.clear();
  }

  addRequest(rpc: LoggedRpc, at: number): void {
    for (const stage of ["sent", "delivered"]) pushBounded(this.#pendingOn(linkOfRequest(rpc), stage).unanswered, at);
  }

  pair(rpc: LoggedRpc, response: RpcResponse): Pairing {
    const link = linkOfResponse(rpc);
    const pending = this.#pendingOn(link, rpc.stage);
    const acked = this.#ackedIndexOf(link, response);
    const fits = (position: number): boolean => {
      const request = this.#requests.requestAt(position);
      if (request === null || !mayAnswer(response, request)) return false;
      return !response.verdict || acked === null || endOf(request) === acked;
    };
    const unanswered = pending.unanswered.filter(fits);
    const fitting = [...unanswered, ...pending.assumed.filter(fits)];

    const isRepeated = this.#recordResponse(pending, response);
    const isSurplus = isRepeated || (pending.lastRepeated !== null && fits(pending.lastRepeated));
    this.hasDuplicates ||= this.#requests.isOrdered && isSurplus && fitting.length === 0;
    const mayBeDuplicate = this.hasDuplicates && isRepeated;
    if (unanswered.length > 0 && !mayBeDuplicate) {
      markAnswered(pending, unanswered[0], { isRepeated, isAssumed: fitting.length > 1 });
    }

    const at = fitting.length === 1 && !mayBeDuplicate ? fitting[0] : UNKNOWN_POSITION;
    if (acked !== null) return { at, index: acked, isBound: false };

    const mayAnswerAnyAppend = fitting.length === 0 || (mayBeDuplicate && !answersVote(response));
    const possible = mayAnswerAnyAppend ? [...fitting, ...this.#requests.appendsIn(link, response.term)] : fitting;
    const ends = possible.map((position) => this.#requests.endAt(position));
    // The oldest request was only assumed to be the answered one, so an ambiguity lasts for the rest of the term.
    const key = `${link} ${response.term}`;
    if (new Set(ends).size > 1) this.#ambiguous.add(key);
    const isBound = this.#ambiguous.has(key);
    return { at: isBound ? UNKNOWN_POSITION : at, index: Math.max(0, ...ends), isBound, isRepeated };
  }

  #pendingOn(link: string, stage: string): Pending {
    const create = (): Pending => ({ unanswered: [], assumed: [], responses: [], lastRepeated: null });
    return entryOf(this.#pending, `${link} ${stage}`, create);
  }

  /** The index that the response reports, if its field is named like a match index or some request ends there. */
  #ackedIndexOf(link: string, response: RpcResponse): number | null {
    const reported = this.#requests.reportedIndexOf(response);
    if (reported === null) return null;
    return response.index?.isMatch || this.#requests.hasEnd(link, response.term, reported) ? reported : null;
  }

  /** Remembers the response's content, and returns whether a recent response on its link had the same. */
  #recordResponse({ responses }: Pending, response: RpcResponse): boolean {
    const { answers, term, verdict } = response;
    const content = `${answers} ${term} ${verdict} ${this.#requests.reportedIndexOf(response)}`;
    const isRepeated = responses.includes(content);
    if (!isRepeated) pushBounded(responses, content);
    return isRepeated;
  }
}

function markAnswered(pending: Pending, position: number, response: { isRepeated: boolean; isAssumed: boolean }): void {
  pending.unanswered.splice(pending.unanswered.indexOf(position), 1);
  if (response.isRepeated) pending.lastRepeated = position;
  if (response.isAssumed) pushBounded(pending.assumed, position);
  if (pending.unanswered.length === 0) pending.assumed = [];
}

function answersVote({ answers }: RpcResponse): boolean {
  return answers === "vote" || answers === "preVote";
}

/** Whether the kind and the term of the response fit the request. */
function mayAnswer({ answers, term, verdict }: RpcResponse, request: RpcRequest): boolean {
  if (answers !== null && answers !== kindOf(request)) return false;
  if (term === 0 || term === request.term) return true;
  // A refusal has a higher term if the request is stale, and a lower one if it comes from a voter that still has a leader.
  return !verdict && (request.term < term || answers === "vote");
}

function pushBounded<A>(list: A[], item: A): void {
  list.push(item);
  if (list.length > MAX_CANDIDATES) list.shift();
}
