// Campaigns (§5.2): how a node tries to become leader. A campaign starts when
//
// - the election timer expires (`timeout.ts`);
// - the host sends `Campaign` (`follower.ts`, `candidate.ts`);
// - the leader sends `TimeoutNow`, in a transfer or when it nominates a successor (`transfer.ts`);
// - the leader has closed its connection, all members are connected at the start, or a response has deposed this node.
//   `early_election.ts` decides that, and a report, a tick or `Applied` starts it (`facts.ts`, `timeout.ts`, `durable.ts`);
// - a node with a long election timeout has known no leader for about a second (`leaderless.ts`).
//
// A pre-vote that is won becomes an election (`candidate.ts`). `checkEligible` below lists what prevents a campaign.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import { isVoter } from "./configuration.ts";
import { isInEarlyElection } from "./early_election.ts";
import { type Entry, isConfChange, type NodeId } from "./entry.ts";
import { E, O, pipe } from "./fp_ts.ts";
import { type Handled, noEffects, persistThen } from "./handled.ts";
import { isPromised } from "./lease.ts";
import type { PeerMessage } from "./message.ts";
import type { Candidate, Follower, Node, PreCandidate } from "./node.ts";
import { becomeCandidate, becomeFollower, becomePreCandidate } from "./roles.ts";
import { durableEnd, requestPreVote, type WhyUnsupported, whyUnsupported } from "./vote.ts";

/** How a campaign starts: with a pre-vote, with an election, or with an election requested by the leader. */
export type CampaignKind = "preVote" | "election" | "transfer";

/** Why a node does not campaign. */
export type WhyNot =
  | { readonly type: "AlreadyLeader" }
  | { readonly type: "NotAVoter" }
  | { readonly type: "SnapshotPending"; readonly index: number }
  | { readonly type: "UnappliedConfChange"; readonly index: number }
  | { readonly type: "Promised" }
  | { readonly type: "Stalled" }
  | WhyBarred;

/** Why the facts that the host has reported keep a node from becoming leader. */
export type WhyBarred = { readonly type: "Corrupt" } | WhyUnsupported;

/** Starts a campaign if the node is eligible, and otherwise does nothing. */
export function stepCampaign(node: Node, kind: CampaignKind): Handled {
  return pipe(
    campaign(node, kind),
    E.match(
      () => noEffects(node),
      (candidate) => candidate.role === "preCandidate" ? requestPreVotes(candidate) : requestVotes(candidate, kind),
    ),
  );
}

/** Starts a follower's pre-vote if it need not wait for its election timer. */
export function campaignEarly(node: Node): Handled {
  return node.role === "follower" && isInEarlyElection(node) ? stepCampaign(node, "preVote") : noEffects(node);
}

/** The kind of campaign to start when no leadership transfer is involved. */
export function defaultCampaign(node: Node): CampaignKind {
  return node.options.preVote ? "preVote" : "election";
}

/**
 * Turns `node` into a candidate or pre-candidate, or returns the reason why it is not eligible. Without
 * `kind`, the node is the one that `step` returns for `Campaign`.
 *
 * @category Reducer
 */
export function campaign(
  node: Node,
  kind: CampaignKind = defaultCampaign(node),
): Either<WhyNot, PreCandidate | Candidate> {
  return pipe(
    checkEligible(node, kind),
    E.map((eligible) => kind === "preVote" ? becomePreCandidate(eligible) : becomeCandidate(eligible)),
  );
}

/** Whether `node` is a voter with no snapshot waiting to be written. */
export function isPromotable(node: Node): boolean {
  return O.isNone(node.pendingSnapshot) && isVoter(node.configuration, node.id);
}

/** Whether the node's state is intact, and its log has every entry that it may have acknowledged. */
export function isFit({ election: { lost, status } }: Node): boolean {
  return !status.corrupt && O.isNone(lost);
}

/**
 * Why the node must not become leader of `term`. The voters cannot enforce this: after losing its log, a node may fall
 * back to an old configuration in which it is the only voter.
 */
export function whyBarred(node: Node, term: number): Option<WhyBarred> {
  if (node.election.status.corrupt) return O.some({ type: "Corrupt" });
  return whyUnsupported(node, term, durableEnd(node));
}

/** Ends a campaign that a new fact rules out. The votes that are still in flight then count for nothing. */
export function withdrawIfBarred(node: Node): Node {
  if (node.role === "follower" || node.role === "leader") return node;
  const term = node.role === "preCandidate" ? node.term + 1 : node.term;
  return O.isSome(whyBarred(node, term)) ? becomeFollower(node, node.term, O.none) : node;
}

/**
 * Votes for the candidate itself and requests the other votes, once its term and log are durable. If requests left
 * earlier, a crash could lose the log that the votes were granted for, and they could elect a shorter one (thesis §3.8).
 */
export function requestVotes(candidate: Candidate, kind: CampaignKind): Handled {
  const { id: from, term, log: { last }, configuration } = candidate;
  const transfer = kind === "transfer";
  // A node can be removed between its pre-vote and its election.
  const ownVote: PeerMessage[] = isVoter(configuration, from)
    ? [{ type: "RequestVoteResponse", from, to: from, term, granted: true }]
    : [];
  const requests = otherVoters(candidate).map((to): PeerMessage => ({
    type: "RequestVote",
    from,
    to,
    term,
    last,
    transfer,
  }));
  const persist = persistThen(candidate, null);
  return [candidate, [{ ...persist, then: [...ownVote, ...requests, ...persist.then] }]];
}

/** A pre-vote is not binding, so its requests need not wait for the disk. */
function requestPreVotes(candidate: PreCandidate): Handled {
  const { id: from } = candidate;
  const term = candidate.term + 1;
  return [candidate, [
    persistThen(candidate, { type: "RequestPreVoteResponse", from, to: from, term, granted: true }),
    ...otherVoters(candidate).map((to) => requestPreVote(candidate, to)),
  ]];
}

function otherVoters({ id, configuration }: Node): readonly NodeId[] {
  return configuration.members.filter((member) => member !== id && isVoter(configuration, member));
}

function checkEligible(node: Node, kind: CampaignKind): Either<WhyNot, Follower | PreCandidate | Candidate> {
  if (node.role === "leader") return E.left({ type: "AlreadyLeader" });
  if (!isVoter(node.configuration, node.id)) return E.left({ type: "NotAVoter" });
  if (O.isSome(node.pendingSnapshot)) {
    return E.left({ type: "SnapshotPending", index: node.pendingSnapshot.value.index });
  }
  const barred = whyBarred(node, node.term + 1);
  if (O.isSome(barred)) return E.left(barred.value);
  if (kind !== "transfer" && isPromised(node)) return E.left({ type: "Promised" }); // a candidate votes for itself
  if (kind === "transfer" && node.election.status.stalled) return E.left({ type: "Stalled" });
  return pipe(
    unappliedConfChange(node),
    O.matchW(() => E.right(node), ({ index }) => E.left<WhyNot>({ type: "UnappliedConfChange", index })),
  );
}

// With a committed but unapplied change, the node would count votes against an outdated quorum (§6).
function unappliedConfChange({ log, applied, commit }: Node): Option<Entry> {
  return O.fromNullable(log.slice(applied + 1, commit).find(isConfChange));
}
