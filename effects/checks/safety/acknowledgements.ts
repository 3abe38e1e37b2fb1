// The safety rule `false-ack` (§5.3): a follower acknowledges the leader's log only up to entries that have reached it.
// This file also records each acknowledgement in the `Evidence`, because the commit rules count them.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { AppendResponse } from "../../../core/message.ts";
import { entryFacts } from "./entry_table.ts";
import {
  answeredRequest,
  type CheckResult,
  creditedTerms,
  type Evidence,
  linkFacts,
  nodeFacts,
  termFacts,
  updateNode,
  updateTerm,
} from "./evidence.ts";
import { insert, lookup } from "./int_map.ts";
import { leaderEntry } from "./leader_logs.ts";
import { violation } from "./violation.ts";
import { recordHeld } from "./replication.ts";

/** Records that the leader of `term` may count `follower` as a replica up to `index`. */
export function creditAck(evidence: Evidence, follower: NodeId, term: number, index: number): Evidence {
  const { acks } = termFacts(evidence, term);
  if (index <= (lookup(acks, follower)?.index ?? 0)) return evidence;
  return updateTerm(evidence, term, { acks: insert(acks, follower, { index, line: evidence.line }) });
}

/** Checks an append response that reports success. */
export function checkAck(before: Evidence, { from, index, term, to }: AppendResponse): CheckResult {
  if (!before.assumptions.complete || index === 0) return [before, []];

  // A response may not carry the term of its append. To avoid false alarms, the leader may count the response in every
  // term that it could answer, but the follower is checked only if exactly one append fits.
  const { appends } = linkFacts(before, to, from);
  const evidence = creditedTerms(before, appends, term)
    .filter((term) => nodeFacts(before, to, term).hasLed)
    .reduce((evidence, term) => creditAck(evidence, from, term, index), before);
  const request = answeredRequest(evidence, appends, term);
  if (request === undefined) return [evidence, []];
  const { lastIndex, leader } = termFacts(evidence, request.term);
  const acked = leader?.node === to ? leaderEntry(evidence, request.term, Math.min(index, lastIndex)) : null;
  if (acked === null) return [evidence, []];

  const [after, missing] = findUnreceived(evidence, from, acked);
  if (missing === null) return [recordHeld(after, from, request.term, acked), []];
  const sent = entryFacts(termFacts(evidence, missing.term).entries, missing.index);
  const facts = { kind: "false-ack", node: from, term: request.term, leader: to, index, missing } as const;
  const proof = [
    { line: sent?.line ?? 0, note: "the entry is sent to another node" },
    { line: request.line, note: `the leader's latest append to node ${from}` },
  ];
  return [after, [violation(evidence.line, facts, proof)]];
}

/**
 * Finds an entry of the leader's log, up to `last`, that `node` neither received nor wrote. The returned evidence marks
 * the examined entries as `verified`, so that each is examined once per node.
 */
function findUnreceived(evidence: Evidence, node: NodeId, last: EntryId): readonly [Evidence, EntryId | null] {
  const snapshotIndex = lookup(evidence.snapshots, node) ?? 0;
  // Walks backwards through the leader's log, one term at a time.
  for (let end: EntryId | null = last; end !== null && end.term > 0;) {
    const term: number = end.term;
    const { base, entries, hasTwoLeaders, leader } = termFacts(evidence, term);
    if (hasTwoLeaders) break;
    const { hasLed, verified, votesFrom } = nodeFacts(evidence, node, term);
    // A leader whose appends were all lost is visible only through the votes that it received.
    const mayHaveWrittenThem = hasLed || (leader === null && votesFrom.length > 0);
    if (mayHaveWrittenThem || end.index <= verified) break;
    evidence = updateNode(evidence, node, term, { verified: end.index });
    // If the start of the term is unknown, only `end` is certain to belong to it.
    const termStart = base?.index ?? end.index - 1;
    const exemptUpTo = Math.max(verified, snapshotIndex, termStart);
    for (let index = end.index; index > exemptUpTo; index--) {
      if (!entryFacts(entries, index)?.receivers.includes(node)) return [evidence, { index, term }];
    }
    end = base;
  }
  return [evidence, null];
}
