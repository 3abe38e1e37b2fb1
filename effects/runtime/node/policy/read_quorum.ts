/**
 * When a follower's read request makes the leader's heartbeat round unnecessary.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { voteResult } from "../../../../core/quorum.ts";

/** A follower's statement that it was still in `term` after its reads had started. */
export interface TermWitness {
  readonly id: NodeId;
  readonly term: number;
}

/**
 * Whether the leader and the witness form a quorum in the leader's term, as they do among three voters. A later leader
 * needs the vote of one of them, so none can have committed anything before the witness's reads started. This says
 * nothing about reads on other nodes, which may have started later.
 */
export function confirmsLeader(
  { configuration, id, term }: Pick<Node, "configuration" | "id" | "term">,
  witness: TermWitness,
): boolean {
  return witness.term === term &&
    voteResult(configuration, configuration.members.map((member) => member === id || member === witness.id)) === "won";
}
