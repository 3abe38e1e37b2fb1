// A node's priority, and the option `stallProbation`, which suspends it.
import type { ElectionState, Node } from "./node.ts";
import type { Options } from "./options.ts";

/**
 * A store's processes may or may not have the job, during a rollout or for good. Priorities make leadership follow the
 * job, even if the leader runs a release of raftfold that knows nothing of it.
 */
export const JOB_PRIORITY_BONUS = 1_000_000_000;

/** How long after a stall a node's priority does not count. */
const PROBATION_MS = 60_000;

/** The priority that counts for the node, and that its host announces to peers: `priority`, or 0 on probation. */
export function claimedPriority({ election }: Node, priority: number = election.status.priority): number {
  return election.probationMs === undefined ? priority : 0;
}

/** Restarts the probation of a stalled node. For any other node, subtracts `ms` from it. */
export function ageProbation(election: ElectionState, { stallProbation }: Options, ms: number): ElectionState {
  if (stallProbation === true && election.status.stalled) return { ...election, probationMs: PROBATION_MS };
  if (election.probationMs === undefined) return election;
  const { probationMs, ...others } = election;
  return probationMs > ms ? { ...others, probationMs: probationMs - ms } : others;
}
