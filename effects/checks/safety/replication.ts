// The safety rules for appends and acknowledgements (§5.3): two entries with the same index and term are equal and have
// the same predecessor, and a node acknowledges only entries that have reached it.
//
// Each `check…` function takes the `Evidence` so far and one delivered message. It returns the updated evidence, and
// the violations that the message proves. The `record…` and `credit…` functions only update the evidence.
import { type Entry, type EntryId, isConfChange, type NodeId } from "../../../core/entry.ts";
import type { Append, AppendResponse, Header } from "../../../core/message.ts";
import { entryFacts, withEntryFacts } from "./entry_table.ts";
import {
  answeredRequest,
  type CheckResult,
  creditedTerms,
  digestOf,
  type Evidence,
  linkFacts,
  nodeFacts,
  termFacts,
  updateLink,
  updateNode,
  updateTerm,
  withRequest,
} from "./evidence.ts";
import { insert, lookup } from "./int_map.ts";
import { leaderEntry } from "./leader_logs.ts";
import { type FoundViolation, violation } from "./violation.ts";

export function checkAppend(before: Evidence, message: Append): CheckResult {
  const { entries, from, prev, term, to } = message;
  let evidence = recordRequest(before, message);
  let violations = checkEntryOrder(message, evidence.line);
  let last = prev;
  for (const entry of entries) {
    // Term 0 marks a placeholder entry, or a format that does not log the terms of entries.
    if (entry.term === 0 || entry.index === 0) continue;
    const isPreviousKnown = entry.index === last.index + 1 && (last.term > 0 || last.index === 0);
    const [after, found] = checkEntry(evidence, entry, isPreviousKnown ? last.term : null, message);
    evidence = after;
    last = entry;
    if (violations.length === 0) violations = found;
  }

  if (prev.index < nodeFacts(evidence, to, term).minPrevIndex) {
    evidence = updateNode(evidence, to, term, { minPrevIndex: prev.index });
  }
  // An empty append proves less: some implementations take its previous index from the follower's hint.
  if (last === prev) return [evidence, violations];
  if (last.index > termFacts(evidence, term).lastIndex) {
    evidence = updateTerm(evidence, term, { lastIndex: last.index });
  }
  const isDurable = evidence.trustsAppends && !evidence.assumptions.restarted.includes(from);
  return [isDurable ? recordHeld(evidence, from, term, last) : evidence, violations];
}

/** Indexes that jump ahead prove nothing, because the line may have lost an entry. */
function checkEntryOrder({ entries, from, prev }: Append, line: number): readonly FoundViolation[] {
  const at = entries.findIndex(({ index }, i) => i > 0 && index > 0 && index <= entries[i - 1].index);
  if (at < 0) return [];
  const indexes = [entries[at - 1].index, entries[at].index] as const;
  return [violation(line, { kind: "entries-out-of-order", node: from, prevIndex: prev.index, indexes })];
}

/** Compares an entry with its first copy, and records its receiver. `previousTerm` is null if it is unknown. */
function checkEntry(
  evidence: Evidence,
  entry: Entry,
  previousTerm: number | null,
  message: Header,
): CheckResult {
  const { from, to: receiver } = message;
  const { line } = evidence;
  const { index, term } = entry;
  const { base, entries } = termFacts(evidence, term);
  // One log may print a configuration change both as bytes and in words.
  const digest = isConfChange(entry) ? null : digestOf(entry.data);
  const known = entryFacts(entries, index) ?? { line, digest, previousTerm, receivers: [] };
  const hasOtherData = differ(known.digest, digest);
  const violations: FoundViolation[] = [];
  if (hasOtherData || differ(known.previousTerm, previousTerm)) {
    const previousTerms = hasOtherData ? null : [known.previousTerm ?? 0, previousTerm ?? 0] as const;
    const facts = { kind: "entries-differ", node: from, entry: { index, term }, previousTerms } as const;
    violations.push(violation(line, facts, [{ line: known.line, note: "the entry is first sent" }]));
  }

  if (known.receivers.includes(receiver)) return [evidence, violations];
  const startsTerm = known.receivers.length === 0 && previousTerm !== null && previousTerm < term;
  const after = updateTerm(evidence, term, {
    entries: withEntryFacts(entries, index, { ...known, receivers: known.receivers.concat(receiver) }),
    base: startsTerm ? { index: index - 1, term: previousTerm, line } : base,
  });
  return [after, violations];
}

/** Whether two facts are both known, and different. */
export function differ(a: number | null, b: number | null): boolean {
  return a !== null && b !== null && a !== b;
}

/** Records that `to` may hold the leader's log up to `index` without having received it in logged appends. */
export function recordSnapshot(before: Evidence, header: Header, index: number): Evidence {
  const { term, to } = header;
  const evidence = updateNode(recordRequest(before, header), to, term, { gotSnapshot: true });
  return creditEntries(evidence, to, index);
}

/** Exempts the entries of `node` up to `index` from the `false-ack` rule. */
export function creditEntries(evidence: Evidence, node: NodeId, index: number): Evidence {
  const { snapshots } = evidence;
  return { ...evidence, snapshots: insert(snapshots, node, Math.max(index, lookup(snapshots, node) ?? 0)) };
}

function recordRequest(evidence: Evidence, { from, term, to }: Header): Evidence {
  const { appends } = linkFacts(evidence, from, to);
  return updateLink(evidence, from, to, { appends: withRequest(appends, { term, line: evidence.line }) });
}

function recordHeld(evidence: Evidence, node: NodeId, term: number, entry: EntryId): Evidence {
  if (entry.index <= (nodeFacts(evidence, node, term).held?.index ?? 0)) return evidence;
  return updateNode(evidence, node, term, { held: { index: entry.index, term: entry.term, line: evidence.line } });
}

/** Records that the leader of `term` may count `follower` as a replica up to `index`. */
export function creditAck(evidence: Evidence, follower: NodeId, term: number, index: number): Evidence {
  const { acks } = termFacts(evidence, term);
  if (index <= (lookup(acks, follower)?.index ?? 0)) return evidence;
  return updateTerm(evidence, term, { acks: insert(acks, follower, { index, line: evidence.line }) });
}

/** Checks an append response that reports success. */
export function checkAck(before: Evidence, { from, index, term, to }: AppendResponse): CheckResult {
  if (!before.assumptions.complete || index === 0) return [before, []];

  // The response helps its receiver in every term that it could answer. It binds its sender only if that is certain.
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

/** Finds an entry up to `last` that `node` neither received nor wrote. Each entry is examined once per node. */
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
    const checked = Math.max(verified, snapshotIndex, base?.index ?? end.index - 1);
    for (let index = end.index; index > checked; index--) {
      if (!entryFacts(entries, index)?.receivers.includes(node)) return [evidence, { index, term }];
    }
    end = base;
  }
  return [evidence, null];
}
