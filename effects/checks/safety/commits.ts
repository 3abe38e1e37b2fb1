// The safety rules for a leader's commit index (§5.3, §5.4.2).
//
// A leader may announce a commit index only if a majority has acknowledged it, up to an entry of the leader's own term.
// A new leader inherits the commit index, so the acknowledgements may also have reached the leader of an earlier term.
import type { NodeId } from "../../../core/entry.ts";
import type { Append, Heartbeat } from "../../../core/message.ts";
import {
  type CheckResult,
  countsIn,
  type Evidence,
  majorityIndex,
  nodeFacts,
  type Observed,
  quorumSize,
  type TermFacts,
  termFacts,
  updateTerm,
  type VoterSet,
  voterSets,
  votersLine,
} from "./evidence.ts";
import { descending } from "./int_map.ts";
import type { ProofLine } from "./rules.ts";
import { type FoundViolation, violation } from "./violation.ts";

/** A leader's announcement of a commit index. */
type Announcement = Append | Heartbeat;

/** A term in which a majority acknowledged the index, but no entry after `base`, where that term's own entries begin. */
interface OlderEntries {
  readonly facts: TermFacts;
  readonly base: Observed<{ readonly index: number }>;
}

/** Searches the leader's term and all earlier ones for acknowledgements that justify its commit index. */
export function checkCommit(before: Evidence, message: Announcement): CheckResult {
  const { commit, from, term } = message;
  const current = termFacts(before, term);
  if (commit <= current.commit || current.leader?.node !== from) return [before, []];
  const lastIndex = Math.max(current.lastIndex, commit);
  const sets = voterSets(before, { kind: "commit", leader: from, term, lastIndex });
  if (sets.length === 0) return [before, []];

  const evidence = updateTerm(before, term, { commit });
  const support = findSupport(before, message, sets);
  if (support === "justified") return [evidence, []];
  const found = support === "none"
    ? commitWithoutMajority(evidence.line, message, current, sets[0])
    : commitOfOlderTerm(evidence.line, message, support);
  return [evidence, [found]];
}

/** What the acknowledgements say about a commit index. `sets` are the possible voters of the announcing leader. */
function findSupport(
  evidence: Evidence,
  { commit, term }: Announcement,
  sets: readonly VoterSet[],
): "justified" | "none" | OlderEntries {
  let older: OlderEntries | null = null;
  for (const [earlier, facts] of descending(evidence.terms, term)) {
    const wasCheckedBefore = facts.commit >= commit;
    if (wasCheckedBefore) return "justified";
    const leader = facts.leader?.node ?? 0;
    const replicated = earlier === term
      ? replicatedIndex(sets, facts, leader, Infinity)
      : replicatedInEarlierTerm(evidence, earlier, term);
    if (replicated < commit) continue;

    const base = facts.base ?? nodeFacts(evidence, leader, earlier).shortestLog;
    const mayReachOwnEntry = base === null || facts.hasTwoLeaders || replicated > base.index;
    if (mayReachOwnEntry) return "justified";
    older ??= { facts, base };
  }
  return older ?? "none";
}

/** The leader of the `earlier` term is assumed to hold every entry, except those that the `current` leader created. */
function replicatedInEarlierTerm(evidence: Evidence, earlier: number, current: number): number {
  const facts = termFacts(evidence, earlier);
  const leader = facts.leader?.node ?? 0;
  const leaderIndex = Math.max(facts.lastIndex, termFacts(evidence, current).base?.index ?? Infinity);
  const sets = voterSets(evidence, { kind: "commit", leader, term: earlier, lastIndex: facts.lastIndex });
  return replicatedIndex(sets, facts, leader, leaderIndex);
}

/** The highest index that a majority of any of the sets holds, according to one term's acknowledgements. */
function replicatedIndex(sets: readonly VoterSet[], { acks }: TermFacts, leader: NodeId, leaderIndex: number): number {
  const followers = Array.from(descending(acks), ([node, { index }]) => [node, index] as const);
  return Math.max(0, ...sets.map((set) => majorityIndex(set, [[leader, leaderIndex], ...followers])));
}

function commitWithoutMajority(line: number, message: Announcement, facts: TermFacts, set: VoterSet): FoundViolation {
  const { commit, from: node, term } = message;
  const voters = countsIn(set, node) ? null : set.voters;
  return violation(line, { kind: "commit-without-majority", node, term, commit, quorum: quorumSize(set), voters }, [
    { line: facts.leader?.line ?? 0, note: `node ${node} acts as leader` },
    ...ackLines(facts),
    votersLine(set),
  ]);
}

function commitOfOlderTerm(line: number, message: Announcement, { base, facts }: OlderEntries): FoundViolation {
  const { commit, from: node, term } = message;
  return violation(line, { kind: "commit-of-older-term", node, term, commit }, [
    { line: base.line, note: `the leader's own entries start at index ${base.index + 1}` },
    ...ackLines(facts),
  ]);
}

function ackLines({ acks }: TermFacts): readonly ProofLine[] {
  return Array.from(
    descending(acks),
    ([node, { index, line }]) => ({ line, note: `node ${node} acknowledges up to index ${index}` }),
  );
}
