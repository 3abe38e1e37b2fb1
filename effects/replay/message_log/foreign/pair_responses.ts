// Finds the request of each response that is logged as a message of its own.
//
// A response in the paper names neither its request nor an index. It is paired by the id that it repeats, by the index
// that it reports, or because only one request on its link is still unanswered.
import type { LazyList } from "../../common/lazy_list.ts";
import { pushTo } from "../../common/push_to.ts";
import { entryOf } from "../../common/entry_of.ts";
import type { LoggedRpc, RpcRequest, RpcResponse } from "../logged_rpc.ts";

/** What is known about the request that a response answers. */
export interface Pairing {
  /** The position of the request, or -1 if several fit. */
  readonly at: number;
  /** For an append, the index that a positive response acknowledges. */
  readonly index: number;
  /** Whether `index` is only an upper bound. */
  readonly isBound: boolean;
}

/** The number of requests on one link that are considered for a response. */
const MAX_CANDIDATES = 64;

/** The last index that a request covers. */
export function endOf(request: RpcRequest): number {
  if (request.type === "Append") return request.prev.index + request.entries.length;
  return request.type === "InstallSnapshot" ? request.snapshot.index : 0;
}

function kindOf({ type }: RpcRequest): RpcResponse["answers"] {
  return type === "RequestVote" ? "vote" : type === "RequestPreVote" ? "preVote" : "append";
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
  const [byId, byTerm] = [new Map<string, Map<string, number[]>>(), new Map<string, number[]>()];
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
  const pairings = new Array<Pairing | undefined>(rpcs.length);
  /** The unanswered requests on each link, for the responses that are sent and for those that arrive. */
  const pending = new Map<string, number[]>();
  const doubted = new Set<string>();
  const pair = ({ from, id, stage, to }: LoggedRpc, response: RpcResponse, at: number): Pairing => {
    const { answers, index, term, verdict } = response;
    const link = `${to} ${from}`;
    // A node that restarts may use an id again.
    const sameId = byId.get(link)?.get(String(id))?.slice(-MAX_CANDIDATES) ?? [];
    const sameTerm = sameId.filter((one) => rpcs.get(one).request?.term === term);
    const known = sameTerm.length > 0 ? sameTerm : sameId;
    const exact = known.findLast((one) => one < at) ?? known.at(0);
    if (exact !== undefined) return { at: exact, index: endAt(exact), isBound: false };
    const open = pending.get(`${link} ${stage}`) ?? [];
    // A voter that still has a leader refuses without adopting the term.
    const fitting = isOrdered
      ? open.filter((one) => {
        const { request } = rpcs.get(one);
        return request !== null && (answers ?? kindOf(request)) === kindOf(request) &&
          (term === 0 || request.term === term || (!verdict && (request.term < term || answers === "vote")));
      })
      : [];
    const reported = index === null || offset === null ? null : Math.max(0, index.value + offset);
    const isReported = reported !== null && (index?.isMatch || ends.get(`${link} ${term}`)?.has(reported));
    const chosen = verdict && isReported ? fitting.filter((one) => endAt(one) === reported) : fitting;
    if (chosen.length > 0) open.splice(open.indexOf(chosen[0]), 1);
    const only = chosen.length === 1 ? chosen[0] : -1;
    if (isReported) return { at: only, index: reported, isBound: false };
    const possible = (chosen.length > 0 ? chosen : byTerm.get(`${link} ${term} append`)?.slice(-MAX_CANDIDATES) ?? [])
      .map(endAt);
    // The oldest request was only assumed to be the answered one, so a doubt lasts for the rest of the term.
    if (new Set(possible).size > 1) doubted.add(`${link} ${term}`);
    const isBound = doubted.has(`${link} ${term}`);
    return { at: isBound ? -1 : only, index: Math.max(0, ...possible), isBound };
  };
  rpcs.forEach((rpc, at) => {
    const { from, request, response, to } = rpc;
    if (request === null && response !== null) pairings[at] = pair(rpc, response, at);
    if (request === null || response !== null || !isListed(rpc)) return;
    for (const key of [`${from} ${to} sent`, `${from} ${to} delivered`]) {
      pushTo(pending, key, at);
      if ((pending.get(key)?.length ?? 0) > MAX_CANDIDATES) pending.get(key)?.shift();
    }
  });
  return pairings;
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
  return 2 * best.fits >= acks ? best.value : isMatch ? usual : null;
}
