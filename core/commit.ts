// The leader's commit rule (§5.3, §5.4.2).
import type { Leader } from "./node.ts";
import type { Progress } from "./progress.ts";
import { quorumMatch } from "./quorum.ts";

/**
 * The highest index that a quorum has replicated, if that entry is from the current term; otherwise the current commit
 * index. "Raft never commits log entries from previous terms by counting replicas" (§5.4.2).
 */
export function committedIndex(leader: Leader, progress: readonly Progress[]): number {
  const { configuration, commit, term, log } = leader;
  const index = quorumMatch(configuration, progress, commit);
  return index > commit && term !== 0 && log.matches(index, term) ? index : commit;
}

/** Whether the leader has committed an entry in its term. Until then its commit index may be stale (§8). */
export function hasCommittedInTerm(leader: Leader): boolean {
  return leader.log.termAt(leader.commit) === leader.term;
}
