// Checks whether a node is caught up and in contact with a quorum.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { RaftNode } from "../node/contract/raft_node.ts";

type AnyNode = RaftNode<never, unknown, never, unknown>;

/** `barrier` is optional because applications may serve their own wrapper of a node. */
export type ProbedNode = Pick<AnyNode, "status"> & Partial<Pick<AnyNode, "barrier">>;

/**
 * Whether the node could serve a linearizable read within `timeoutMs`. Knowing a leader is not enough: a partitioned
 * learner never forgets its leader, and a restarted node learns of one long before it has the data.
 */
export async function isCaughtUp(node: ProbedNode, timeoutMs: number): Promise<boolean> {
  if (node.barrier !== undefined) return E.isRight(await node.barrier({ timeoutMs }));
  const { applied, commit, lead } = node.status();
  return O.isSome(lead) && applied >= commit;
}
