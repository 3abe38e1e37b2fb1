// Finds the request of each response that is logged as a message of its own.
//
// A response in the paper names neither its request nor an index. It is paired by the id that it repeats, by the index
// that it reports, or because only one request on its link is still unanswered. Responses may overtake each
// other, so their order proves nothing.
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LoggedRpc, RpcRequest, RpcResponse } from "../../events/logged_rpc.ts";

/** What is known about the request that a response answers. */
export interface Pairing {
  /** The position of the request, or -1 if several fit. */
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

/** The requests on one link that a response may answer, by their positions. */
interface Pending {
  readonly open: number[];
  /** The requests that were only assumed to be answered, because a response fitted several. */
  assumed: number[];
  /** The contents of the latest responses. */
  readonly answers: string[];
  /** The latest request that was paired with a repeated response, and so may still get its real answer. */
  lastRepeated: number | null;
}

/** The number of requests on one link that are considered for a response. */
const MAX_CANDIDATES = 64;

/** The last index that a request covers. */
export function endOf(request: RpcRequest): number {
  if (request.type === "Append") return request.prev.index + request.entries.length;
  return request.type === "InstallSnapshot" ? request.snapshot.index : 0;
}

function kindOf({ type }: RpcRequest): RpcResponse["answers"] {
  if (type === "RequestVote") return "vote";
  return type === "RequestPreVote" ? "preVote" : "append";
}

/**
 * Returns the pairings by the position of their response. `isOrdered` means that one order holds for all nodes, and
 * `usualOffset` is what was added to the indexes of the requests.
 */
export function pairResponses(
  rpcs: LazyList<LoggedRpc>,
  isOrdered: boolean,
  usualOffset: number,
): readonly (Pairing | undefined)[] {
  if (rpcs.every(({ request }) => request !== null)) return [];
  const byId = new Map<string, Map<string, number[]>>();
  const byTerm = new Map<string, number[]>();
  const hasDeliveries = rpcs.some(({ request, stage }) => request !== null && stage === "delivered");
  const isListed = ({ stage }: LoggedRpc): boolean => stage === "delivered" || !hasDeliveries;
  /** For each link and term, the position of the first request with each end. */
  const ends = new Map<string, Map<number, number>>();
  rpcs.forEach((rpc, at) => {
    const { from, id, request, to } = rpc;
    if (request === null || !isListed(rpc)) return;
    if (id !== undefined) pushTo(entryOf(byId, `${from} ${to}`, () => new Map()), id, at);
    const key = `${from} ${to} ${request.term}`;
    pushTo(byTerm, `${key} ${kindOf(request)}`, at);
    const known = ends.get(key) ?? new Map<number, number>();
    ends.set(key, known.set(endOf(request), known.get(endOf(request)) ?? (isOrdered ? at : -1)));
  });
  const offset = ackOffset(rpcs, ends, usualOffset);
  const endAt = (at: number): number => {
    const { request } = rpcs.get(at);
    return request === null ? 0 : endOf(request);
  };
  const reportedIn = ({ index }: RpcResponse): number | null =>
    index === null || offset === null ? null : Math.max(0, index.value + offset);

  const pairById = ({ from, id, to }: LoggedRpc, response: RpcResponse, at: number): Pairing | null => {
    const termAt = (one: number): number | undefined => rpcs.get(one).request?.term;
    const typeAt = (one: number): string | undefined => rpcs.get(one).request?.type;
    const isVote = response.answers === "vote" || response.answers === "preVote";
    // A node that restarts may use an id again, and each kind of request may have its own counter.
    const sameId = byId.get(`${to} ${from}`)?.get(String(id))?.slice(-MAX_CANDIDATES) ?? [];
    const sameKind = sameId.filter((one) => response.answers === null || typeAt(one)?.endsWith("Vote") === isVote);
    // A bare `success` is only assumed to answer an append, so its id counts for more.
    const possible = sameKind.length > 0 || isVote ? sameKind : sameId;
    const sameTerm = possible.filter((one) => termAt(one) === response.term);
    const known = sameTerm.length > 0 ? sameTerm : possible;
    const latest = known.findLast((one) => one < at) ?? known.at(0);
    if (latest === undefined) return null;
    const end = endAt(latest);
    const copies = known.filter((one) =>
      one === latest ||
      ((one < at || !isOrdered) && typeAt(one) === typeAt(latest) && termAt(one) === termAt(latest) &&
        endAt(one) === end)
    );
    // A follower may answer a late append with the end of a longer one that overtook it.
    const match = response.index?.isMatch ? reportedIn(response) ?? 0 : 0;
    const wasOvertaken = match > end && (ends.get(`${to} ${from} ${response.term}`)?.get(match) ?? at) < at;
    return { at: copies[0], index: wasOvertaken ? match : end, isBound: false, hasCopies: copies.length > 1 };
  };

  /** By link, for the responses that are sent and for those that arrive. */
  const pending = new Map<string, Pending>();
  const pendingOn = (key: string): Pending =>
    entryOf(pending, key, () => ({ open: [], assumed: [], answers: [], lastRepeated: null }));
  const doubted = new Set<string>();
  /** Whether some response has arrived more often than its request. */
  let hasDuplicates = false;
  const pairByContent = ({ from, stage, to }: LoggedRpc, response: RpcResponse): Pairing => {
    const { answers, index, term, verdict } = response;
    const link = `${to} ${from}`;
    const requests = pendingOn(`${link} ${stage}`);
    const reported = reportedIn(response);
    const isReported = reported !== null && (index?.isMatch || ends.get(`${link} ${term}`)?.has(reported));
    const fits = (one: number): boolean => {
      const { request } = rpcs.get(one);
      return request !== null && mayAnswer(response, request) &&
        (!verdict || !isReported || endOf(request) === reported);
    };
    const open = requests.open.filter(fits);
    const fitting = [...open, ...requests.assumed.filter(fits)];
    const content = `${answers} ${term} ${verdict} ${reported}`;
    const isRepeated = requests.answers.includes(content);
    if (!isRepeated) pushBounded(requests.answers, content);
    const isSurplus = isRepeated || (requests.lastRepeated !== null && fits(requests.lastRepeated));
    hasDuplicates ||= isOrdered && isSurplus && fitting.length === 0;
    const mayBeDuplicate = hasDuplicates && isRepeated;
    if (open.length > 0 && !mayBeDuplicate) {
      requests.open.splice(requests.open.indexOf(open[0]), 1);
      if (isRepeated) requests.lastRepeated = open[0];
      if (fitting.length > 1) pushBounded(requests.assumed, open[0]);
      if (requests.open.length === 0) requests.assumed = [];
    }
    const only = fitting.length === 1 && !mayBeDuplicate ? fitting[0] : -1;
    if (isReported) return { at: only, index: reported, isBound: false };
    const isKnown = fitting.length > 0 && !(mayBeDuplicate && answers !== "vote" && answers !== "preVote");
    const others = isKnown ? [] : byTerm.get(`${link} ${term} append`)?.slice(-MAX_CANDIDATES) ?? [];
    const possible = [...fitting, ...others].map(endAt);
    // The oldest request was only assumed to be the answered one, so a doubt lasts for the rest of the term.
    if (new Set(possible).size > 1) doubted.add(`${link} ${term}`);
    const isBound = doubted.has(`${link} ${term}`);
    return { at: isBound ? -1 : only, index: Math.max(0, ...possible), isBound, isRepeated };
  };

  // In some logs, each response has an id of its own.
  const echoesIds = rpcs.some(({ from, id, request, to }) =>
    request === null && id !== undefined && byId.get(`${to} ${from}`)?.has(id) === true
  );
  const pairWithoutId = (rpc: LoggedRpc, response: RpcResponse): Pairing => {
    const pairing = pairByContent(rpc, response);
    if (!echoesIds || rpc.id === undefined) return pairing;
    return { at: -1, index: pairing.index, isBound: pairing.isBound || response.index === null, isOrphan: true };
  };

  const pairings = new Array<Pairing | undefined>(rpcs.length);
  const pairAll = (): void => {
    pending.clear();
    doubted.clear();
    rpcs.forEach((rpc, at) => {
      const { from, request, response, to } = rpc;
      if (request === null && response !== null) {
        pairings[at] = pairById(rpc, response, at) ?? pairWithoutId(rpc, response);
      }
      if (request === null || response !== null || !isListed(rpc) || !isOrdered) return;
      for (const stage of ["sent", "delivered"]) pushBounded(pendingOn(`${from} ${to} ${stage}`).open, at);
    });
  };
  pairAll();
  // The responses before the first proven duplicate may be duplicates too.
  if (hasDuplicates) pairAll();
  return pairings;
}

function mayAnswer({ answers, term, verdict }: RpcResponse, request: RpcRequest): boolean {
  // A voter that still has a leader refuses without adopting the term.
  return (answers ?? kindOf(request)) === kindOf(request) &&
    (term === 0 || request.term === term || (!verdict && (request.term < term || answers === "vote")));
}

function pushBounded<A>(list: A[], item: A): void {
  list.push(item);
  if (list.length > MAX_CANDIDATES) list.shift();
}

/** What to add to a reported index to get the end of an append. Null if the field means something else. */
function ackOffset(
  rpcs: LazyList<LoggedRpc>,
  ends: ReadonlyMap<string, ReadonlyMap<number, number>>,
  usual: number,
): number | null {
  const offsets = [usual, usual - 1, usual + 1].map((value) => ({ value, fits: 0 }));
  let acks = 0;
  let isMatch: boolean | undefined;
  rpcs.forEach(({ from, request, response, to }, at) => {
    if (request !== null || !response?.verdict || response.index === null) return;
    const known = ends.get(`${to} ${from} ${response.term}`);
    for (const offset of offsets) if ((known?.get(response.index.value + offset.value) ?? at) < at) offset.fits++;
    acks++;
    isMatch ??= response.index.isMatch;
  });
  const best = offsets.reduce((best, offset) => offset.fits > best.fits ? offset : best);
  if (2 * best.fits >= acks) return best.value;
  return isMatch ? usual : null;
}
