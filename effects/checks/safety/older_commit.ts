// Proves from messages alone that a leader has committed an entry of an earlier term by counting its replicas (§5.4.2).
// `commit_proof.ts` collects the facts about each leader.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import { majorityIndex, type Observed } from "./evidence.ts";
import { describePosition } from "./leader_logs.ts";
import { type FoundViolation, violation } from "./violation.ts";

/** What the messages of one term show about its leader. */
export interface Leader {
  readonly node: NodeId;
  readonly term: number;
  /** The highest entry that it has shown. */
  last: Observed<EntryId> | null;
  /** The highest entry of an earlier term that it has shown. */
  inherited: Observed<EntryId> | null;
  /** The lowest commit index that it had as leader. A heartbeat does not count, because it may announce less. */
  firstCommit: Observed<{ readonly index: number }> | null;
  /** The highest commit index that it has announced. */
  commit: number;
  readonly acks: Map<NodeId, Observed<{ readonly index: number }>>;
}

/** The violation if the leader announces `commit` on `line`, although a majority has only entries of earlier terms. */
export function findCommitOfOlderTerm(
  leader: Leader,
  commit: number,
  voters: readonly NodeId[],
  line: number,
): FoundViolation | null {
  const { acks, firstCommit, inherited, node, term } = leader;
  if (inherited === null || firstCommit === null) return null;
  // While a node leads, only acknowledgements raise its commit index.
  if (commit <= firstCommit.index) return null;
  const held = [...acks].map(([id, { index }]) => [id, index] as const);
  const replicated = majorityIndex({ voters }, [[node, Infinity], ...held]);
  if (replicated < commit || replicated > inherited.index) return null;

  const proof = [{ line: firstCommit.line, note: `the leader's commit index is ${firstCommit.index}` }];
  if (inherited.line !== firstCommit.line) {
    proof.push({ line: inherited.line, note: `its log has ${describePosition(inherited)}` });
  }
  for (const [id, ack] of acks) {
    proof.push({ line: ack.line, note: `node ${id} acknowledges up to index ${ack.index}` });
  }
  return violation(line, { kind: "commit-of-older-term", node, term, commit }, proof);
}
