// An index of the requests in a log of RPCs, in which `pair_responses.ts` looks up those that a response may answer.
//
// A "position" is an index into the list of RPCs. A "link" is the direction from the sender of a request to its
// receiver, so a response belongs to the link that is opposite to its own direction.
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LoggedRpc, RpcRequest, RpcResponse } from "../../events/logged_rpc.ts";

/** The number of requests on one link that are considered for a response. */
export const MAX_CANDIDATES = 64;

/** The last log index that a request covers. */
export function endOf(request: RpcRequest): number {
  if (request.type === "Append") return request.prev.index + request.entries.length;
  return request.type === "InstallSnapshot" ? request.snapshot.index : 0;
}

/** The kind of response that a request gets. */
export function kindOf({ type }: RpcRequest): RpcResponse["answers"] {
  if (type === "RequestVote") return "vote";
  return type === "RequestPreVote" ? "preVote" : "append";
}

export function linkOfRequest({ from, to }: LoggedRpc): string {
  return `${from} ${to}`;
}

export function linkOfResponse({ from, to }: LoggedRpc): string {
  return `${to} ${from}`;
}

/** The positions of a log's requests, by id, by term and by the last index that they cover. */
export class RequestIndex {
  readonly rpcs: LazyList<LoggedRpc>;
  /** Whether one order holds for the lines of all nodes, so that a response is logged after its request. */
  readonly isOrdered: boolean;
  readonly #hasDeliveries: boolean;
  /** By link and id. */
  readonly #byId = new Map<string, Map<string, number[]>>();
  /** The appends, heartbeats and snapshots, by `link term`. */
  readonly #appends = new Map<string, number[]>();
  /** By `link term` and end, the position of the first request with that end. */
  readonly #firstByEnd = new Map<string, Map<number, number>>();
  /** What to add to the index in a response to get the end of its request. Null if that field means something else. */
  readonly #ackOffset: number | null;

  /** `usualOffset` is what was added to the indexes of the requests when they were read. */
  constructor(rpcs: LazyList<LoggedRpc>, isOrdered: boolean, usualOffset: number) {
    this.rpcs = rpcs;
    this.isOrdered = isOrdered;
    this.#hasDeliveries = rpcs.some(({ request, stage }) => request !== null && stage === "delivered");
    rpcs.forEach((rpc, at) => this.#add(rpc, at));
    this.#ackOffset = this.#inferAckOffset(usualOffset);
  }

  /** Whether the line counts as its request. A log that shows deliveries may also show each request when it is sent. */
  counts({ stage }: LoggedRpc): boolean {
    return stage === "delivered" || !this.#hasDeliveries;
  }

  requestAt(at: number): RpcRequest | null {
    return this.rpcs.get(at).request;
  }

  endAt(at: number): number {
    const request = this.requestAt(at);
    return request === null ? 0 : endOf(request);
  }

  /** The positions of the latest requests with this id. */
  withId(link: string, id: string): readonly number[] {
    return this.#byId.get(link)?.get(id)?.slice(-MAX_CANDIDATES) ?? [];
  }

  /** The positions of the latest requests of the term that are not about votes. */
  appendsIn(link: string, term: number): readonly number[] {
    return this.#appends.get(`${link} ${term}`)?.slice(-MAX_CANDIDATES) ?? [];
  }

  /** Whether some request of the term has this end. With `before`, it must be able to precede that position. */
  hasEnd(link: string, term: number, end: number, before = Infinity): boolean {
    const first = this.#firstByEnd.get(`${link} ${term}`)?.get(end);
    return first !== undefined && (!this.isOrdered || first < before);
  }

  /** The index that a response reports, counted like the ends of requests. Null if it reports none. */
  reportedIndexOf({ index }: RpcResponse): number | null {
    return index === null || this.#ackOffset === null ? null : Math.max(0, index.value + this.#ackOffset);
  }

  #add(rpc: LoggedRpc, at: number): void {
    const { id, request } = rpc;
    if (request === null || !this.counts(rpc)) return;
    const link = linkOfRequest(rpc);
    if (id !== undefined) pushTo(entryOf(this.#byId, link, () => new Map()), id, at);

    const key = `${link} ${request.term}`;
    if (kindOf(request) === "append") pushTo(this.#appends, key, at);
    entryOf(entryOf(this.#firstByEnd, key, () => new Map()), endOf(request), () => at);
  }

  /** Some programs report the next index instead of the last one. The offset must fit half of the acknowledgements. */
  #inferAckOffset(usual: number): number | null {
    const offsets = [usual, usual - 1, usual + 1].map((value) => ({ value, fits: 0 }));
    let acks = 0;
    let isNamedMatch: boolean | undefined;
    this.rpcs.forEach((rpc, at) => {
      const { request, response } = rpc;
      if (request !== null || !response?.verdict || response.index === null) return;
      for (const offset of offsets) {
        if (this.hasEnd(linkOfResponse(rpc), response.term, response.index.value + offset.value, at)) offset.fits++;
      }
      acks++;
      isNamedMatch ??= response.index.isMatch;
    });

    const best = offsets.reduce((best, offset) => offset.fits > best.fits ? offset : best);
    if (2 * best.fits >= acks) return best.value;
    return isNamedMatch ? usual : null;
  }
}
