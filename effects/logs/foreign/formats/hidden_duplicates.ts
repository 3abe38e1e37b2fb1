// Finds the acknowledgements that may be network duplicates, although no link has more responses than requests.
//
// Suppose a follower accepts append A and rejects append B. The rejection is lost, and A's `{term, success: true}`
// arrives twice. The copy is paired with B, so the follower seems to have accepted entries that it had to reject.
//
// Doubting every repeated response would hide most bugs in such a log. So a response is doubted only if the log shows
// why a correct follower would have rejected the append, and if that one duplicate explains the follower's whole term.
import type { NodeId } from "../../../../core/entry.ts";
import type { Append, RequestVote } from "../../../../core/message.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import type { LoggedRpc, RpcRequest } from "../../events/logged_rpc.ts";
import type { Pairing } from "./content_matcher.ts";
import { endOf } from "./request_index.ts";

/** What one follower did in one term. */
interface FollowerTerm {
  /** The highest index of the appends that it could accept. */
  reach: number;
  /** Whether it has moved to a later term. */
  hasLeft: boolean;
  /** The positions of its acknowledgements of appends that it had to reject. */
  readonly suspects: number[];
}

/**
 * Returns the positions in `rpcs` of the doubted responses. `pairings` has the request of each response. The RPCs of all
 * nodes must be in their true order.
 */
export function hiddenDuplicates(
  rpcs: LazyList<LoggedRpc>,
  pairings: readonly (Pairing | undefined)[],
): ReadonlySet<number> {
  if (!pairings.some((pairing) => pairing?.isRepeated)) return new Set();
  const model = new FollowerModel(campaignsIn(rpcs));
  rpcs.forEach((rpc, position) => model.take(rpc, position, pairings[position]));
  return new Set(model.soleSuspects().filter((position) => pairings[position]?.isRepeated));
}

/** Follows what correct followers would have done with the delivered requests. */
class FollowerModel {
  /** By `node term`. */
  readonly #followers = new Map<string, FollowerTerm>();
  /** A lower bound on each node's term. */
  readonly #terms = new Map<NodeId, number>();
  /** The positions of the appends that a correct follower rejects. */
  readonly #rejected = new Set<number>();
  readonly #campaigns: ReadonlyMap<string, RequestVote>;

  constructor(campaigns: ReadonlyMap<string, RequestVote>) {
    this.#campaigns = campaigns;
  }

  take({ from, request, response, stage, to }: LoggedRpc, position: number, pairing: Pairing | undefined): void {
    const isPreVote = request?.type === "RequestPreVote" || response?.answers === "preVote";
    if (stage !== "delivered" || isPreVote) return;
    this.#raiseTerm(from, (request ?? response)?.term ?? 0);

    if (pairing !== undefined && response?.verdict && response.answers !== "vote") {
      const follower = this.#followers.get(`${from} ${response.term}`);
      const isSuspect = this.#rejected.has(pairing.at) || pairing.index > (follower?.reach ?? 0);
      if (isSuspect) follower?.suspects.push(position);
    }
    if (request !== null) this.#takeRequest(to, request, position);
  }

  /** The suspect of each follower's term that has exactly one. */
  soleSuspects(): readonly number[] {
    return [...this.#followers.values()].flatMap(({ suspects }) => suspects.length === 1 ? suspects : []);
  }

  #takeRequest(node: NodeId, request: RpcRequest, position: number): void {
    const { term } = request;
    this.#raiseTerm(node, term);
    const follower = entryOf(this.#followers, `${node} ${term}`, () => ({ reach: 0, hasLeft: false, suspects: [] }));
    if (request.type === "Append") {
      const lacksPrev = request.prev.term === term && request.prev.index > follower.reach;
      const nextCampaign = this.#campaigns.get(`${node} ${term + 1}`);
      follower.hasLeft ||= this.#terms.get(node) !== term || hasTimedOut(request, follower.reach, nextCampaign);
      if (lacksPrev || follower.hasLeft) {
        this.#rejected.add(position);
        return;
      }
    }
    follower.reach = Math.max(follower.reach, endOf(request));
  }

  #raiseTerm(node: NodeId, term: number): void {
    this.#terms.set(node, Math.max(term, this.#terms.get(node) ?? 0));
  }
}

/** The vote requests by candidate and term. */
function campaignsIn(rpcs: LazyList<LoggedRpc>): ReadonlyMap<string, RequestVote> {
  const campaigns = new Map<string, RequestVote>();
  for (const { request } of rpcs) {
    if (request?.type === "RequestVote") campaigns.set(`${request.from} ${request.term}`, request);
  }
  return campaigns;
}

/** Whether the follower campaigns in the next term with the log that it had before this append. */
function hasTimedOut(append: Append, reach: number, campaign: RequestVote | undefined): boolean {
  if (campaign === undefined || campaign.last.index < reach) return false;
  const { last } = campaign;
  return last.index < endOf(append) || last.term < (append.entries.at(-1)?.term ?? 0);
}
