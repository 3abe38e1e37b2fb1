// Finds the acknowledgements that may be duplicates, although no link has more responses than requests.
//
// If a rejection is lost and an earlier `{term, success}` arrives again, the copy seems to accept the rejected append.
// Doubting every repeated response would hide most bugs in such a log. So a response is doubted only if the log shows
// why a correct follower would have rejected the append, and if that one duplicate explains the follower's whole term.
import type { NodeId } from "../../../../core/entry.ts";
import type { Append, RequestVote } from "../../../../core/message.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import type { LoggedRpc } from "../../events/logged_rpc.ts";
import { endOf, type Pairing } from "./pair_responses.ts";

/** What one follower did in one term. */
interface FollowerTerm {
  /** The highest index of the appends that it could accept. */
  reach: number;
  /** Whether it has moved to a later term. */
  hasLeft: boolean;
  /** The positions of its acknowledgements of appends that it had to reject. */
  readonly suspects: number[];
}

/** Returns positions of responses. One order must hold for all nodes. */
export function hiddenDuplicates(
  rpcs: LazyList<LoggedRpc>,
  pairings: readonly (Pairing | undefined)[],
): ReadonlySet<number> {
  if (!pairings.some((pairing) => pairing?.isRepeated)) return new Set();
  const campaigns = campaignsIn(rpcs);
  const followers = new Map<string, FollowerTerm>();
  /** A lower bound on each node's term. */
  const terms = new Map<NodeId, number>();
  const raise = (node: NodeId, term: number): unknown => terms.set(node, Math.max(term, terms.get(node) ?? 0));
  /** The positions of the appends that a correct follower rejects. */
  const rejected = new Set<number>();
  rpcs.forEach(({ from, request, response, stage, to }, at) => {
    if (stage !== "delivered" || request?.type === "RequestPreVote" || response?.answers === "preVote") return;
    raise(from, (request ?? response)?.term ?? 0);
    const pairing = pairings[at];
    if (pairing !== undefined && response?.verdict && response.answers !== "vote") {
      const sender = followers.get(`${from} ${response.term}`);
      if (rejected.has(pairing.at) || pairing.index > (sender?.reach ?? 0)) sender?.suspects.push(at);
    }
    if (request === null) return;
    raise(to, request.term);
    const follower = entryOf(followers, `${to} ${request.term}`, () => ({ reach: 0, hasLeft: false, suspects: [] }));
    if (request.type === "Append") {
      const lacksPrev = request.prev.term === request.term && request.prev.index > follower.reach;
      follower.hasLeft ||= terms.get(to) !== request.term ||
        hasTimedOut(request, follower.reach, campaigns.get(`${to} ${request.term + 1}`));
      if (lacksPrev || follower.hasLeft) {
        rejected.add(at);
        return;
      }
    }
    follower.reach = Math.max(follower.reach, endOf(request));
  });
  const sole = [...followers.values()].flatMap(({ suspects }) => suspects.length === 1 ? suspects : []);
  return new Set(sole.filter((at) => pairings[at]?.isRepeated));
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
