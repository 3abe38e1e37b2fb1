// Pairs a response that has no usable id with its request, by kind, term and reported index. `pair_responses.ts` is the
// caller.
//
// A link is the direction from one node to another, and a position is an index into the list of a test's RPCs.
// Responses may overtake each other, so a pairing is certain only if exactly one pending request on the link fits.
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LoggedRpc, RpcRequest, RpcResponse } from "../../events/logged_rpc.ts";
import { endOf, kindOf, linkOfRequest, linkOfResponse, MAX_CANDIDATES, type RequestIndex } from "./request_index.ts";

/** The value of `Pairing.at` if no request fits the response, or if several do. */
export const UNKNOWN_POSITION = -1;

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

/** How a response relates to the pending requests of its link. */
interface Match {
  /** The positions of the requests that it may answer. */
  readonly fitting: readonly number[];
  /** Whether a recent response on the link had the same content. */
  readonly isRepeated: boolean;
  /** Whether it is repeated in a network that is known to duplicate messages. */
  readonly mayBeDuplicate: boolean;
}

/** Pairs the responses that have no usable id. It must get the requests and responses in the order of the log. */
export class ContentMatcher {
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
    const acked = this.#ackedIndexOf(link, response);
    const match = this.#match(this.#pendingOn(link, rpc.stage), response, acked);
    const at = match.fitting.length === 1 && !match.mayBeDuplicate ? match.fitting[0] : UNKNOWN_POSITION;
    if (acked !== null) return { at, index: acked, isBound: false };

    // The response has no usable index, so it acknowledges at most the longest request that it may answer.
    const ends = this.#possibleRequests(link, response, match).map((position) => this.#requests.endAt(position));
    // The oldest request was only assumed to be the answered one, so an ambiguity lasts for the rest of the term.
    const key = `${link} ${response.term}`;
    if (new Set(ends).size > 1) this.#ambiguous.add(key);
    const isBound = this.#ambiguous.has(key);
    return { at: isBound ? UNKNOWN_POSITION : at, index: Math.max(0, ...ends), isBound, isRepeated: match.isRepeated };
  }

  /** Finds the pending requests that fit the response, and marks the oldest unanswered one as answered. */
  #match(pending: Pending, response: RpcResponse, acked: number | null): Match {
    const fits = (position: number): boolean => mayAnswer(response, acked, this.#requests.requestAt(position));
    const unanswered = pending.unanswered.filter(fits);
    const fitting = [...unanswered, ...pending.assumed.filter(fits)];

    const isRepeated = this.#recordResponse(pending, response);
    const isSecondAnswer = isRepeated || (pending.lastRepeated !== null && fits(pending.lastRepeated));
    if (this.#requests.isOrdered && isSecondAnswer && fitting.length === 0) this.hasDuplicates = true;
    const mayBeDuplicate = this.hasDuplicates && isRepeated;
    if (unanswered.length > 0 && !mayBeDuplicate) {
      markAnswered(pending, unanswered[0], { isRepeated, isAssumed: fitting.length > 1 });
    }
    return { fitting, isRepeated, mayBeDuplicate };
  }

  /** A response that fits no pending request, or that may be a duplicate, may answer any append of its term. */
  #possibleRequests(link: string, response: RpcResponse, { fitting, mayBeDuplicate }: Match): readonly number[] {
    const mayAnswerAnyAppend = fitting.length === 0 || (mayBeDuplicate && !answersVote(response));
    return mayAnswerAnyAppend ? [...fitting, ...this.#requests.appendsIn(link, response.term)] : fitting;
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

export function answersVote({ answers }: RpcResponse): boolean {
  return answers === "vote" || answers === "preVote";
}

/** Whether the kind, the term and the acknowledged index of the response fit the request. */
function mayAnswer({ answers, term, verdict }: RpcResponse, acked: number | null, request: RpcRequest | null): boolean {
  if (request === null) return false;
  if (answers !== null && answers !== kindOf(request)) return false;
  if (verdict && acked !== null && acked !== endOf(request)) return false;
  if (term === 0 || term === request.term) return true;
  // A refusal has a higher term if the request is stale, and a lower one if it comes from a voter that still has a leader.
  return !verdict && (request.term < term || answers === "vote");
}

function pushBounded<A>(list: A[], item: A): void {
  list.push(item);
  if (list.length > MAX_CANDIDATES) list.shift();
}
