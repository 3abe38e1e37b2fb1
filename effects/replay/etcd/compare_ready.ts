/**
 * Compares a recorded `Ready` with the effects accumulated since the previous one. Messages are skipped, because each
 * transition has already compared them.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { HardState, Node } from "../../../core/mod.ts";
import type { Differences } from "./difference.ts";
import { describeEntry, matchesSnapshot, sameEntry, sameNumbers, toRecordedSnapshot } from "./entries.ts";
import { appliableIndex, type PendingReady, toRecordedHardState } from "./pending_ready.ts";
import type { ReadyLine, RecordedHardState, RecordedRawNode } from "./recorded.ts";
import type { RunCache } from "./run_cache.ts";

/** Adds each difference to `found`, then clears the accumulated effects. */
export function compareReady(
  { ready, book }: ReadyLine,
  node: Node,
  pendingReady: PendingReady,
  rawNode: RecordedRawNode | undefined,
  cache: RunCache,
  found: Differences,
): void {
  if (!pendingReady.complete) pendingReady.rebase(node, book);
  if (pendingReady.problem !== undefined) found.add("effects", "consecutive effects", pendingReady.problem);
  compareEntries(ready.entries, node, pendingReady, found);
  compareHardStates("ready.hardState", ready.hardState, pendingReady.changedHardState, found);
  const state: HardState = { term: node.term, vote: node.vote, commit: node.commit };
  if (pendingReady.changedHardState === undefined) compareHardStates("book.hardState", book.hardState, state, found);
  const { snapshot } = pendingReady;
  if (ready.snapshot === undefined || snapshot === undefined) {
    found.same("ready.snapshot", ready.snapshot, snapshot === undefined ? undefined : toRecordedSnapshot(snapshot));
  } else if (!matchesSnapshot(snapshot, ready.snapshot, cache)) {
    found.add("ready.snapshot", ready.snapshot, toRecordedSnapshot(snapshot));
  }
  // etcd's MustSync ignores snapshots, unlike `Persist.sync`.
  found.same("ready.mustSync", ready.mustSync, pendingReady.voted || pendingReady.entries.length > 0);
  compareSoftState(ready.softState, book.softState, node, found);
  compareCommitted(ready.committedEntries, book.applying, node, pendingReady, rawNode, found);
  pendingReady.clear(node);
}

function compareEntries(
  expected: readonly number[] | undefined,
  { log }: Node,
  { entries }: PendingReady,
  found: Differences,
): void {
  const range = entries.length === 0 ? [] : [entries[0].index, entries[entries.length - 1].index];
  if (!sameNumbers(range, expected ?? [])) return found.add("ready.entries", expected, range);
  for (const entry of entries) {
    if (!log.knows(entry.index) || !sameEntry(entry, log.at(entry.index))) {
      return found.add(`ready.entries: index ${entry.index}`, describeEntry(log.at(entry.index)), describeEntry(entry));
    }
  }
}

function compareHardStates(
  field: string,
  expected: RecordedHardState | undefined,
  state: HardState | undefined,
  found: Differences,
): void {
  const got = state === undefined ? undefined : toRecordedHardState(state);
  if (expected === undefined || got === undefined) return found.same(field, expected, got);
  if (expected.term !== got.term || expected.vote !== got.vote || expected.commit !== got.commit) {
    found.add(field, expected, got);
  }
}

function compareSoftState(
  expected: ReadyLine["ready"]["softState"],
  before: ReadyLine["book"]["softState"],
  node: Node,
  found: Differences,
): void {
  const lead = O.isSome(node.lead) ? node.lead.value : 0;
  const changed = before.lead !== lead || before.role !== node.role;
  if (expected === undefined ? changed : expected.lead !== lead || expected.role !== node.role || !changed) {
    found.add("ready.softState", expected, changed ? { lead, role: node.role } : undefined);
  }
}

/**
 * etcd may emit committed entries later than the reducer, but never earlier or out of order. With synchronous writes it
 * also emits unstable entries, so only the reducer's own rule is checked.
 */
function compareCommitted(
  expected: readonly number[] | undefined,
  applying: number,
  node: Node,
  pendingReady: PendingReady,
  rawNode: RecordedRawNode | undefined,
  found: Differences,
): void {
  if (O.isSome(node.pendingSnapshot)) {
    if (rawNode?.asyncStorageWrites && expected !== undefined) {
      found.add("ready.committedEntries", expected, "nothing: a snapshot is being written");
    }
    return;
  }
  const due = Math.max(appliableIndex(node), node.applied);
  if (Math.max(pendingReady.through, node.applied) !== due) {
    found.add("Apply: up to", due, pendingReady.through);
  }
  if (rawNode === undefined || !rawNode.asyncStorageWrites) return;
  const taken = Math.max(pendingReady.applied ?? applying, node.applied);
  if (applying !== taken) found.add("book.applying", applying, taken);
  pendingReady.applied = expected === undefined ? taken : expected[1];
  const paged = rawNode.maxCommittedSizePerReady !== null;
  if (expected === undefined) {
    if (!paged && taken < due) found.add("ready.committedEntries", expected, [taken + 1, due]);
    return;
  }
  const [first, last] = expected;
  if (first !== taken + 1 || last < first || last > due || (!paged && last < due)) {
    found.add("ready.committedEntries", expected, [taken + 1, due]);
  }
}
