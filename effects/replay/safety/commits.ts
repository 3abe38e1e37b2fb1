/**
 * The safety rules for a leader's commit index (§5.3, §5.4.2).
 *
 * @module
 */
import type { Append, Heartbeat } from "../../../core/message.ts";
import { type CheckResult, type Evidence, quorumSize, type TermFacts, termFacts, updateTerm } from "./evidence.ts";
import { descending } from "./int_map.ts";
import { type ProofLine, violation } from "./rules.ts";

/** A commit index must be justified in the leader's term or, because a new leader inherits it, in an earlier one. */
export function checkCommit(before: Evidence, { commit, from, term }: Append | Heartbeat): CheckResult {
  const quorum = quorumSize(before);
  const current = termFacts(before, term);
  if (quorum === null || commit <= current.commit || current.leader?.node !== from) return [before, []];
  const evidence = updateTerm(before, term, { commit });
  let replicatedIn: TermFacts | null = null;
  for (const [, facts] of descending(before.terms, term)) {
    if (facts.commit >= commit) return [evidence, []];
    const replicated = majorityIndex(facts, quorum);
    if (replicated < commit) continue;
    if (replicated > (facts.base?.index ?? 0)) return [evidence, []];
    replicatedIn ??= facts;
  }
  const claim = `leader ${from} of term ${term} announces commit index ${commit}`;
  const found = replicatedIn?.base
    ? violation(
      "commit-of-older-term",
      evidence.line,
      `${claim}, but a majority has acknowledged only entries of earlier terms`,
      [
        {
          line: replicatedIn.base.line,
          note: `the leader's own entries start at index ${replicatedIn.base.index + 1}`,
        },
        ...ackLines(replicatedIn),
      ],
    )
    : violation(
      "commit-without-majority",
      evidence.line,
      `${claim}, but no leader has received acknowledgements of that index from a majority (${quorum} nodes, itself included)`,
      [
        { line: current.leader.line, note: `node ${from} acts as leader` },
        ...ackLines(current),
      ],
    );
  return [evidence, [found]];
}

/** The highest index that a majority acknowledged. The leader is assumed to hold every entry. */
function majorityIndex({ acks }: TermFacts, quorum: number): number {
  return Array.from(descending(acks), ([, { index }]) => index).sort((a, b) => b - a)[quorum - 2] ?? 0;
}

function ackLines({ acks }: TermFacts): readonly ProofLine[] {
  return Array.from(
    descending(acks),
    ([node, { index, line }]) => ({ line, note: `node ${node} acknowledges up to index ${index}` }),
  );
}
