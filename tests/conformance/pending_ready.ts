// Accumulates a node's `Persist` and `Apply` effects between two recorded `Ready`s.
import * as O from "fp-ts/lib/Option.js";
import { idOrNone } from "../../core/entry.ts";
import type { Apply, Entry, HardState, Node, Outbox, Persist, Snapshot } from "../../core/mod.ts";
import { isEqual } from "../../effects/describe/difference.ts";
import type { Differences } from "./difference.ts";
import { describeEntry, toRecordedHardState, toRecordedId, toRecordedSnapshot } from "./entries.ts";
import type { ReadyLine, RecordedBookkeeping, RecordedRawNode } from "./recorded.ts";
import type { RecordedLogDelta } from "./recorded_state.ts";

/** The mutable sum of a node's effects since the last `Ready`. */
export class PendingReady {
  /** Entries to write, without gaps. */
  entries: Entry[] = [];
  /** The last hard state to write, if there is one. */
  hardState: HardState | undefined;
  /** The snapshot to write, if there is one. */
  snapshot: Snapshot | undefined;
  /** The last hard state that the host received, if known. */
  taken: HardState | undefined;
  /** The last index emitted in an `Apply`. */
  through: number;
  /** The last committed index that the recorded host has received, if known. */
  applied: number | undefined;
  /** Whether every effect since the last `Ready` was seen. If not, `rebase` must run first. */
  complete: boolean;
  /** Describes the first inconsistent effect, if any. */
  problem: string | undefined;

  /** `complete` is true for a newly started node. */
  constructor(node: Node, complete: boolean) {
    this.through = complete ? node.applied : appliableIndex(node);
    this.applied = complete ? node.applied : undefined;
    this.taken = complete ? hardStateOf(node) : undefined;
    this.complete = complete;
  }

  /** Adds the effects of the step that produced `after`. */
  add(after: Node, outbox: Outbox): void {
    for (let i = 0; i < outbox.length; i++) {
      const effect = outbox[i];
      switch (effect.type) {
        case "Persist":
          this.#persist(effect);
          break;
        case "Apply":
          this.#apply(after, effect);
          break;
        case "RestoreSnapshot":
          this.through = effect.snapshot.index;
          break;
      }
    }
    this.#forgetWritten(after);
  }

  /** Accounts for a direct change to the node's state, which must be persisted too. */
  poked(before: Node, after: Node, log: RecordedLogDelta = {}): void {
    if (!isEqual(hardStateOf(before), hardStateOf(after))) this.hardState = hardStateOf(after);
    const { first, last } = after.log;
    if (log.from !== undefined) this.#write(after.log.slice(Math.max(log.from, first), last.index));
    if (log.pendingSnapshot !== undefined) this.snapshot = O.toUndefined(after.pendingSnapshot);
    this.through = Math.max(this.through, appliableIndex(after));
    this.#forgetWritten(after);
  }

  /** Rebuilds the pending work from etcd's recorded bookkeeping, after effects were missed. */
  rebase(node: Node, book: RecordedBookkeeping): void {
    const { log } = node;
    const from = Math.max(book.inProgress + 1, log.first);
    this.entries = from > log.last.index ? [] : [...log.slice(from, log.last.index)];
    this.snapshot = book.snapshotInProgress ? undefined : O.toUndefined(node.pendingSnapshot);
    const { term, vote, commit } = book.hardState;
    this.taken = { term, vote: idOrNone(vote), commit };
    this.hardState = hardStateOf(node);
    this.through = appliableIndex(node);
    this.applied = undefined;
    this.problem = undefined;
    this.complete = true;
  }

  /** The hard state to write, unless it equals the one that the host already has. */
  get changedHardState(): HardState | undefined {
    const { hardState, taken } = this;
    if (hardState === undefined || taken === undefined) return hardState;
    return this.voted || hardState.commit !== taken.commit ? hardState : undefined;
  }

  /** Whether the term or vote differs from the host's. */
  get voted(): boolean {
    const { hardState, taken } = this;
    if (hardState === undefined) return false;
    return taken === undefined || hardState.term !== taken.term ||
      toRecordedId(hardState.vote) !== toRecordedId(taken.vote);
  }

  /** Resets after a `Ready`. */
  clear(node: Node): void {
    this.taken = hardStateOf(node);
    if (this.entries.length > 0) this.entries = [];
    this.hardState = undefined;
    this.snapshot = undefined;
    this.problem = undefined;
  }

  #persist({ hardState, entries, snapshot }: Persist): void {
    if (O.isSome(hardState)) this.hardState = hardState.value;
    if (O.isSome(snapshot)) {
      this.snapshot = snapshot.value;
      this.entries = [];
    }
    if (entries.length > 0) this.#write(entries);
  }

  #write(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const kept = this.entries.length === 0 ? 0 : entries[0].index - this.entries[0].index;
    if (kept > this.entries.length) this.problem ??= `a Persist leaves a gap before index ${entries[0].index}`;
    this.entries.length = Math.min(Math.max(kept, 0), this.entries.length);
    for (let i = 0; i < entries.length; i++) this.entries.push(entries[i]);
  }

  #apply(after: Node, { entries }: Apply): void {
    const { log, pendingSnapshot } = after;
    if (O.isSome(pendingSnapshot)) this.problem ??= "an Apply comes while a snapshot is being written";
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i];
      if (entry.index !== ++this.through) {
        this.problem ??= `an Apply has index ${entry.index}, expected ${this.through}`;
        this.through = entry.index;
      } else if (!log.knows(entry.index) || !isEqual(entry, log.at(entry.index))) {
        this.problem ??= `the entry applied at index ${entry.index} differs from the log`;
      }
    }
    if (this.through > appliableIndex(after)) {
      this.problem ??= `an Apply includes index ${this.through}, which is not yet committed and durable`;
    }
  }

  /** Drops pending writes that the host has already reported as durable. */
  #forgetWritten({ stable, pendingSnapshot }: Node): void {
    const { entries } = this;
    if (entries.length > 0 && entries[0].index <= stable) entries.splice(0, stable - entries[0].index + 1);
    if (this.snapshot !== undefined && O.isNone(pendingSnapshot)) this.snapshot = undefined;
  }
}

/** The last index that is both committed and durable, or the index of a pending snapshot. */
function appliableIndex({ pendingSnapshot, commit, stable }: Node): number {
  return O.isSome(pendingSnapshot) ? pendingSnapshot.value.index : Math.min(commit, stable);
}

function hardStateOf({ term, vote, commit }: Node): HardState {
  return { term, vote, commit };
}

// ---- Compare ready ----
// Compares a recorded `Ready` with the effects accumulated since the previous one. Messages are skipped, because each
// transition has already compared them.

/** Adds each difference to `found`, then clears the accumulated effects. */
export function compareReady(
  { ready, book }: ReadyLine,
  node: Node,
  pendingReady: PendingReady,
  rawNode: RecordedRawNode | undefined,
  found: Differences,
): void {
  if (!pendingReady.complete) pendingReady.rebase(node, book);
  if (pendingReady.problem !== undefined) found.add("effects", "consecutive effects", pendingReady.problem);
  compareEntries(ready.entries, node, pendingReady, found);
  const { changedHardState, snapshot } = pendingReady;
  found.same("ready.hardState", ready.hardState, changedHardState && toRecordedHardState(changedHardState));
  if (changedHardState === undefined) found.same("book.hardState", book.hardState, toRecordedHardState(node));
  found.same("ready.snapshot", ready.snapshot, snapshot && toRecordedSnapshot(snapshot));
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
  if (!found.same("ready.entries", expected ?? [], range)) return;
  for (const entry of entries) {
    if (!log.knows(entry.index) || !isEqual(entry, log.at(entry.index))) {
      return found.add(`ready.entries: index ${entry.index}`, describeEntry(log.at(entry.index)), describeEntry(entry));
    }
  }
}

function compareSoftState(
  expected: ReadyLine["ready"]["softState"],
  before: ReadyLine["book"]["softState"],
  node: Node,
  found: Differences,
): void {
  const state = { lead: toRecordedId(node.lead), role: node.role };
  found.same("ready.softState", expected, isEqual(before, state) ? undefined : state);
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
