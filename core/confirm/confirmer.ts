// Decides which results may leave a node whose machine hashes the rows that it changes: those that a majority of the voters has
// computed too. It is a fold like the protocol: a shell reports events, and executes the actions in order.
// docs/maintainers/confirmation.md has the terms and the numbered rules.
import type { NodeId } from "../entry.ts";
import { majority } from "../quorum.ts";

/** The running hash after the command at `index`. Equal hashes at one index mean equal changes up to there. */
export interface Result {
  readonly index: number;
  readonly hash: number;
}

export const NO_RESULT: Result = { index: 0, hash: 0 };

/** What a node tells its peers. */
export interface Ballot {
  /** Its latest result. Unless an operator withdraws it, the node votes for no result that contradicts it. */
  readonly vote: Result;
  /** The node's results are confirmed up to this index. */
  readonly confirmed: number;
  /** The latest confirmed result whose hash it knows, which may be older than `confirmed`. */
  readonly proof: Result;
}

export const NO_BALLOT: Ballot = { vote: NO_RESULT, confirmed: 0, proof: NO_RESULT };

/** What a node knows about one peer. */
export interface Peer {
  readonly last: Ballot;
  /** The ballots whose entries this node has yet to apply, the oldest first. */
  readonly pending: readonly Ballot[];
  /** The latest result that both have voted for. */
  readonly agreed: Result;
  /** The first index at which the peer has voted for another hash since then, or 0. */
  readonly differsAt: number;
}

export type Standing =
  /** The replay after a start has yet to reach the stored vote. */
  | "Replaying"
  | "Voting"
  /** The state is wrong, or an operator has given it up. The node keeps its vote until a snapshot has replaced the state. */
  | "Awaiting";

export interface Confirmer extends Ballot {
  readonly id: NodeId;
  readonly standing: Standing;
  readonly peers: ReadonlyMap<NodeId, Peer>;
  /** The index of the last command before the latest change of the voters, or a later one. */
  readonly changedAt: number;
  /** How often this process has computed a wrong result. */
  readonly mistakes: number;
  /** Whether the operator has asked for the awaited snapshot. */
  readonly isRequested: boolean;
}

/** The node as of its applied index. */
export interface View {
  readonly applied: number;
  readonly voters: readonly NodeId[];
  /** The old voters of a joint configuration. */
  readonly outgoing: readonly NodeId[];
  /** The node's hash after an applied entry, or null if it no longer knows that. */
  readonly hashAt: (index: number) => number | null;
  /** Whether another program has written to the state. A wrong result is then no evidence against the node's code. */
  readonly isEdited: boolean;
}

export type ConfirmerEvent =
  /** `result` is that of the last applied command. */
  | { readonly type: "Applied"; readonly result: Result; readonly view: View }
  | { readonly type: "Heard"; readonly from: NodeId; readonly ballot: Ballot; readonly view: View }
  /** A snapshot has replaced the state. `mayCopyFrom` must have allowed it. */
  | { readonly type: "Restored"; readonly result: Result; readonly view: View }
  /** A change of the members is applied. `index` is that of the last command before it. */
  | {
    readonly type: "Reconfigured";
    readonly index: number;
    readonly members: readonly NodeId[];
    readonly hasOtherVoters: boolean;
    readonly view: View;
  }
  /** The operator has chosen the state of `donor`, and `objectionTo` has found nothing against that. */
  | { readonly type: "Requested"; readonly donor: NodeId };

export type ConfirmerAction =
  /** Store the node's ballot, before it or a result leaves the node. */
  | { readonly type: "Store" }
  /** Replace the state, because the majority has had `proof`, as node `by` reports. */
  | { readonly type: "Outvoted"; readonly by: NodeId; readonly proof: Result }
  /** Commit none of the replay, so that the earlier code can still reproduce the vote. */
  | { readonly type: "Unreproduced" };

export type ConfirmerStep = readonly [Confirmer, readonly ConfirmerAction[]];

/** A node that lags keeps this many ballots of each peer. A further one replaces the latest, so the oldest are reached. */
const MAX_PENDING = 16;

const STORE: ConfirmerAction = { type: "Store" };
const STORING: readonly ConfirmerAction[] = [STORE];
const NO_ACTIONS: readonly ConfirmerAction[] = [];

/** The ballot is that of the last run, or `NO_BALLOT`. `applied` is the index of the state from which the node starts. */
export function startConfirmer(id: NodeId, { confirmed, proof, vote }: Ballot, applied: number): Confirmer {
  return {
    id,
    vote,
    confirmed,
    proof,
    standing: "Replaying",
    peers: new Map(),
    changedAt: applied,
    mistakes: 0,
    isRequested: false,
  };
}

export function stepConfirmer(confirmer: Confirmer, event: ConfirmerEvent): ConfirmerStep {
  switch (event.type) {
    case "Applied":
      return afterApplying(confirmer, event.result, event.view);
    case "Heard":
      return review(withBallot(confirmer, event.from, event.ballot), event.view);
    case "Restored":
      return voteFor(afterCopying(confirmer, event.result), event.result, event.view);
    case "Reconfigured": {
      const peers = new Map([...confirmer.peers].filter(([id]) => event.members.includes(id)));
      const changedAt = event.hasOtherVoters ? event.index : confirmer.changedAt;
      return review({ ...confirmer, changedAt, peers }, event.view);
    }
    case "Requested": {
      const vote = mustWithdraw(confirmer, event.donor) ? NO_RESULT : confirmer.vote;
      return [{ ...confirmer, standing: "Awaiting", vote, isRequested: true }, NO_ACTIONS];
    }
  }
}

function afterApplying(confirmer: Confirmer, result: Result, view: View): ConfirmerStep {
  const { standing, vote } = confirmer;
  if (standing === "Awaiting" || view.applied < vote.index) return [confirmer, NO_ACTIONS];
  if (standing === "Voting") {
    return result.index > vote.index ? voteFor(confirmer, result, view) : review(confirmer, view);
  }
  // A state that is already past the vote has either computed it, or is a copy that was allowed to replace it.
  const isReproduced = vote.index === 0 || (view.hashAt(vote.index) ?? vote.hash) === vote.hash;
  if (isReproduced) return voteFor(confirmer, result, view);
  return [afterMistake(confirmer, view), [{ type: "Unreproduced" }]];
}

function voteFor(confirmer: Confirmer, vote: Result, view: View): ConfirmerStep {
  const [reviewed, actions] = review({ ...confirmer, standing: "Voting", vote }, view);
  return [reviewed, actions.length > 0 ? actions : STORING];
}

function afterMistake(confirmer: Confirmer, { isEdited }: View): Confirmer {
  return { ...confirmer, standing: "Awaiting", mistakes: confirmer.mistakes + (isEdited ? 0 : 1) };
}

/** Nothing that was known about the old state holds for the copy, so the peers' last ballots are compared again. */
function afterCopying(confirmer: Confirmer, { index }: Result): Confirmer {
  const peers = [...confirmer.peers].map(([id, { last }]): readonly [NodeId, Peer] => [id, newPeer(last)]);
  return { ...confirmer, confirmed: 0, proof: NO_RESULT, peers: new Map(peers), changedAt: index, isRequested: false };
}

function newPeer(ballot: Ballot): Peer {
  return { last: ballot, pending: [ballot], agreed: NO_RESULT, differsAt: 0 };
}

function withBallot(confirmer: Confirmer, from: NodeId, ballot: Ballot): Confirmer {
  const known = confirmer.peers.get(from);
  const peer = known === undefined
    ? newPeer(ballot)
    : { ...known, last: ballot, pending: [...known.pending.slice(0, MAX_PENDING - 1), ballot] };
  return { ...confirmer, peers: new Map(confirmer.peers).set(from, peer) };
}

/** Compares the ballots whose entries are applied, and then counts the votes. */
function review(confirmer: Confirmer, view: View): ConfirmerStep {
  if (confirmer.standing !== "Voting") return [confirmer, NO_ACTIONS];
  const isDue = ({ vote }: Ballot): boolean => vote.index <= view.applied;
  let reviewed = confirmer;
  for (const [id, known] of confirmer.peers) {
    if (!known.pending.some(isDue)) continue;
    let peer: Peer = { ...known, pending: known.pending.filter((ballot) => !isDue(ballot)) };
    for (const ballot of known.pending.filter(isDue)) {
      if (differs(ballot.proof, view)) return outvoted(reviewed, id, ballot.proof, view);
      peer = afterComparing(peer, ballot.vote, view);
      reviewed = withPeersProof(reviewed, ballot, view);
    }
    reviewed = { ...reviewed, peers: new Map(reviewed.peers).set(id, peer) };
  }
  const counted = withProof(reviewed, resultOfMajority(reviewed, view));
  return [counted, counted.confirmed > confirmer.confirmed ? STORING : NO_ACTIONS];
}

function matches({ hash, index }: Result, view: View): boolean {
  return view.hashAt(index) === hash;
}

function differs({ hash, index }: Result, view: View): boolean {
  return index > 0 && (view.hashAt(index) ?? hash) !== hash;
}

function afterComparing(peer: Peer, vote: Result, view: View): Peer {
  if (differs(vote, view)) return { ...peer, differsAt: peer.differsAt || vote.index };
  return matches(vote, view) ? { ...peer, agreed: later(peer.agreed, vote), differsAt: 0 } : peer;
}

/** A peer with this node's hash has the same history, so what it knows about that holds here too, however old it is. */
function withPeersProof(confirmer: Confirmer, { confirmed, proof, vote }: Ballot, view: View): Confirmer {
  if (!matches(vote, view)) return matches(proof, view) ? withProof(confirmer, proof) : confirmer;
  const shared = Math.min(confirmed, vote.index);
  return withProof(shared > confirmer.confirmed ? { ...confirmer, confirmed: shared } : confirmer, proof);
}

function withProof(confirmer: Confirmer, proof: Result): Confirmer {
  if (proof.index <= confirmer.proof.index) return confirmer;
  return { ...confirmer, proof, confirmed: Math.max(confirmer.confirmed, proof.index) };
}

/** No majority can have the node's own vote any more. It votes for the proof instead, so that only that binds its donor. */
function outvoted(confirmer: Confirmer, by: NodeId, proof: Result, view: View): ConfirmerStep {
  return [{ ...afterMistake(confirmer, view), vote: proof }, [STORE, { type: "Outvoted", by, proof }]];
}

/** The latest result that a majority of the voters shares with this node, and in a joint configuration also of the old ones. */
function resultOfMajority(confirmer: Confirmer, { outgoing, voters }: View): Result {
  const result = sharedBy(confirmer, voters);
  if (outgoing.length === 0) return result;
  const ofOutgoing = sharedBy(confirmer, outgoing);
  return ofOutgoing.index < result.index ? ofOutgoing : result;
}

function sharedBy({ id, peers, vote }: Confirmer, voters: readonly NodeId[]): Result {
  const results = voters.map((voter) => voter === id ? vote : peers.get(voter)?.agreed ?? NO_RESULT);
  return results.toSorted((a, b) => b.index - a.index).at(majority(voters.length) - 1) ?? NO_RESULT;
}

function later(one: Result, other: Result): Result {
  return other.index > one.index ? other : one;
}

/**
 * Whether a snapshot of `donor` may replace this node's state. The node's vote may be part of a majority that the donor does not
 * know of, so the donor's results must be confirmed up to there.
 */
export function mayCopyFrom({ peers, vote }: Confirmer, donor: NodeId): boolean {
  return vote.index <= (peers.get(donor)?.last.confirmed ?? 0);
}

/** A member's answer to a node that is about to be repaired. */
export type Statement = Pick<Confirmer, "confirmed" | "standing" | "vote">;

/** Why the operator's choice of a donor could contradict a result that has left the cluster, or could never finish. */
export type Objection =
  | { readonly type: "Silent"; readonly member: NodeId }
  /** The donor has no valid state itself. */
  | { readonly type: "Unfit"; readonly member: NodeId }
  /** The member has yet to compute the results that differ, and may decide between them. */
  | { readonly type: "Undecided"; readonly member: NodeId }
  /** The member has confirmed more than the donor. `isFit` says whether it can be the donor instead. */
  | { readonly type: "Behind"; readonly member: NodeId; readonly isFit: boolean };

/** `statements` has the present one of each other member, or null for a member that has not answered. */
export function objectionTo(
  confirmer: Confirmer,
  donor: NodeId,
  statements: ReadonlyMap<NodeId, Statement | null>,
): Objection | null {
  const ofDonor = statements.get(donor) ?? null;
  if (ofDonor === null) return { type: "Silent", member: donor };
  if (ofDonor.standing !== "Voting") return { type: "Unfit", member: donor };
  if (!mustWithdraw(confirmer, donor)) return null;
  // Any member may have counted this node's vote, and have answered a client.
  let behind: Objection | null = null;
  let furthest = ofDonor;
  for (const [member, statement] of new Map(statements).set(confirmer.id, confirmer)) {
    if (statement === null) return { type: "Silent", member };
    const { confirmed, standing, vote } = statement;
    const isFit = standing === "Voting";
    if (standing === "Replaying" || (isFit && vote.index < confirmer.vote.index)) return { type: "Undecided", member };
    if (confirmed > furthest.confirmed || (confirmed === furthest.confirmed && behind !== null && isFit)) {
      behind = { type: "Behind", member, isFit };
      furthest = statement;
    }
  }
  return behind;
}

/** The vote can stay if the donor has confirmed that far, or will do so because it agrees. */
function mustWithdraw(confirmer: Confirmer, donor: NodeId): boolean {
  // An earlier request has withdrawn the vote, which some member may have counted.
  if (confirmer.isRequested && confirmer.vote.index === 0) return true;
  const agrees = confirmer.standing === "Voting" && confirmer.peers.get(donor)?.differsAt === 0;
  return !agrees && !mayCopyFrom(confirmer, donor);
}

/**
 * Whether a leader may propose that `voters` become the voters. The majorities before and after one change overlap, but not those
 * two changes apart. So a majority of the new voters must first share the confirmed results up to the previous change, and also
 * those up to `index`.
 */
export function mayChangeVoters(confirmer: Confirmer, voters: readonly NodeId[], index: number): boolean {
  const needed = Math.min(Math.max(confirmer.changedAt, index), confirmer.vote.index);
  return confirmer.standing === "Voting" && confirmer.confirmed >= needed &&
    sharedBy(confirmer, voters).index >= needed;
}

/** The voters that have another hash for a result that no majority has confirmed. */
export function contenders({ confirmed, peers, standing }: Confirmer, voters: readonly NodeId[]): readonly NodeId[] {
  return standing === "Voting" ? voters.filter((id) => (peers.get(id)?.differsAt ?? 0) > confirmed) : [];
}

/** A node that has made a mistake fails its readiness check until it is restarted. */
export function haltsDeploy({ mistakes }: Confirmer): boolean {
  return mistakes > 0;
}

/** After its second mistake, a node asks for no further repair unless the operator does, because it would differ again. */
export function hasGivenUp({ isRequested, mistakes, standing }: Confirmer): boolean {
  return standing === "Awaiting" && mistakes > 1 && !isRequested;
}
