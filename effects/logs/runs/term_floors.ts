// Tracks which terms the nodes of a run have left behind, for `split_runs.ts`. A node's floor is the lowest term in
// which it could still take part in an election from the initial log. A node that votes or campaigns below its floor
// has forgotten its past, which suggests that a new run has begun.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";

/** The number of nodes that a run must have shown before an unknown node suggests a new, larger cluster. */
const MIN_KNOWN_NODES = 3;

/** The terms that the nodes of the current run have left behind. A node that acts in one of them has forgotten. */
export class TermFloors {
  /** For each node, the lowest term in which it could still campaign with the initial log. */
  readonly #campaigns = new Map<NodeId, number>();
  /** For each node, the lowest term in which it could still vote for a candidate with the initial log. */
  readonly #votes = new Map<NodeId, number>();
  #highestTerm = 0;

  /** Adds a message of an election that has ended. */
  addElectionMessage({ from, term, type }: PeerMessage): void {
    if (!type.includes("PreVote")) raise(this.#votes, from, term + 1);
  }

  /** Adds a message that is not part of an election. */
  addReplicationMessage(message: PeerMessage, initialIndex: number): void {
    this.#highestTerm = Math.max(this.#highestTerm, message.term);
    const hasEntries = message.type === "AppendResponse" && O.isNone(message.hint) && message.index > initialIndex;
    raise(this.#campaigns, message.from, hasEntries ? Infinity : message.term + 1);
    if (hasEntries) raise(this.#votes, message.from, Infinity);
  }

  hasVoterForgotten({ from, term }: PeerMessage): boolean {
    return term < (this.#votes.get(from) ?? 0);
  }

  hasCandidateForgotten({ term, to }: PeerMessage): boolean {
    return term < (this.#campaigns.get(to) ?? 0);
  }

  /** A larger cluster has nodes that the earlier one lacked. In a vote with such a node, only the other can forget. */
  suggestsLargerCluster(vote: PeerMessage): boolean {
    if (this.#campaigns.size < MIN_KNOWN_NODES) return false;
    const candidateFloor = this.#campaigns.get(vote.to);
    if (candidateFloor === undefined) return this.hasVoterForgotten(vote) && vote.term <= this.#highestTerm;
    return !this.#campaigns.has(vote.from) && vote.term + 1 < candidateFloor;
  }
}

function raise(floors: Map<NodeId, number>, node: NodeId, term: number): void {
  floors.set(node, Math.max(term, floors.get(node) ?? 0));
}
