// The safety rules for appends (§5.3): an append lists its entries in order, and two entries with the same index and
// term are equal and have the same predecessor. `acknowledgements.ts` checks the responses.
//
// Each `check…` function takes the `Evidence` so far and one delivered message. It returns the updated evidence, and
// the violations that the message proves. The `record…` and `credit…` functions only update the evidence.
import { type Entry, type EntryId, isConfChange, type NodeId } from "../../../core/entry.ts";
import type { Append, Header } from "../../../core/message.ts";
import { entryFacts, withEntryFacts } from "./entry_table.ts";
import {
  type CheckResult,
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
import { type FoundViolation, violation } from "./violation.ts";

/** Checks an append, and reports at most one violation. */
export function checkAppend(before: Evidence, message: Append): CheckResult {
  let evidence = recordRequest(before, message);
  let violations = checkEntryOrder(message, evidence.line);
  let previous = message.prev;
  for (const entry of message.entries) {
    // Term 0 marks a placeholder entry, or a format that does not log the terms of entries.
    if (entry.term === 0 || entry.index === 0) continue;
    const [after, found] = checkEntry(evidence, entry, termBefore(entry, previous), message);
    evidence = after;
    previous = entry;
    if (violations.length === 0) violations = found;
  }
  evidence = recordPrevIndex(evidence, message);
  // An empty append proves less: some implementations take its previous index from the follower's hint.
  const isEmpty = previous === message.prev;
  return [isEmpty ? evidence : recordLeaderEntry(evidence, message, previous), violations];
}

/** The term of the entry before `entry`, or null if `previous` is not that entry or its term was not logged. */
function termBefore(entry: EntryId, previous: EntryId): number | null {
  const hasTerm = previous.term > 0 || previous.index === 0;
  return entry.index === previous.index + 1 && hasTerm ? previous.term : null;
}

/** Records that the append may have overwritten its receiver's log after `prev`. */
function recordPrevIndex(evidence: Evidence, { prev, term, to }: Append): Evidence {
  if (prev.index >= nodeFacts(evidence, to, term).minPrevIndex) return evidence;
  return updateNode(evidence, to, term, { minPrevIndex: prev.index });
}

/** Records that the leader's log reaches `last`, and that the leader has stored it, unless a restart may have lost it. */
function recordLeaderEntry(before: Evidence, { from, term }: Append, last: EntryId): Evidence {
  const isLonger = last.index > termFacts(before, term).lastIndex;
  const evidence = isLonger ? updateTerm(before, term, { lastIndex: last.index }) : before;
  const isDurable = evidence.trustsAppends && !evidence.assumptions.restarted.includes(from);
  return isDurable ? recordHeld(evidence, from, term, last) : evidence;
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
  // The first entry of a term reveals the term's `base`, the entry after which its leader began to append.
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

/** Records that the log of `node` contained `entry` during `term`. */
export function recordHeld(evidence: Evidence, node: NodeId, term: number, entry: EntryId): Evidence {
  if (entry.index <= (nodeFacts(evidence, node, term).held?.index ?? 0)) return evidence;
  return updateNode(evidence, node, term, { held: { index: entry.index, term: entry.term, line: evidence.line } });
}
