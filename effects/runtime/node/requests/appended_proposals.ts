// Tracks proposals whose log position is known. If the entry applied at that index has the same term, it is the
// proposal. If an entry of a later term is applied at or before that index, the proposal was overwritten and is safe to
// retry.
//
// While the guard compares this node's state with its peers' (`reply_check.ts`), the outcomes are held back. So are those that
// a majority has yet to confirm (`result_gate.ts`).
import { type Entry, type EntryId, ORIGIN } from "../../../../core/entry.ts";
import type { ProposeError } from "../contract/raft_node.ts";
import type { EntryOutcome } from "../replica/apply_batch.ts";
import type { HeldReplies } from "../replica/reply_check.ts";
import type { ResultGate } from "../replica/result_gate.ts";
import type { PendingProposal } from "./write_queue.ts";

interface AppendedProposal<Reply> {
  readonly term: number;
  readonly pending: PendingProposal<Reply>;
}

interface HeldOutcome<Reply> {
  readonly pending: PendingProposal<Reply>;
  readonly index: number;
  readonly outcome: EntryOutcome<Reply>;
}

const NONE: readonly never[] = [];

/** Appended proposals that wait to be applied. */
export class AppendedProposals<Reply> implements HeldReplies {
  readonly #replaced: (pending: readonly PendingProposal<Reply>[]) => void;
  /** The last entry that was applied. */
  #last: EntryId = ORIGIN;
  /** Leaders of different terms may have appended proposals at one index. The last of those comes first. */
  readonly #byIndex = new Map<number, readonly AppendedProposal<Reply>[]>();
  /** Outcomes applied while a batch was being forwarded: the leader's response may arrive after the entries. */
  readonly #recent = new Map<number, { readonly term: number; readonly outcome: EntryOutcome<Reply> }>();

  readonly #gate: Pick<ResultGate, "limit">;
  /** The applied proposals whose outcomes must not leave the node yet. */
  #held: HeldOutcome<Reply>[] = [];
  /** Whether the guard holds all outcomes back. */
  #isHolding = false;

  /** `replaced` receives overwritten proposals, in order. */
  constructor(replaced: (pending: readonly PendingProposal<Reply>[]) => void, gate: Pick<ResultGate, "limit">) {
    this.#replaced = replaced;
    this.#gate = gate;
  }

  get isEmpty(): boolean {
    return this.#byIndex.size === 0;
  }

  /**
   * Whether a client waits for a proposal appended before `term`. Its outcome is known once the first entry of `term`
   * is applied.
   */
  hasUnresolvedBefore(term: number): boolean {
    if (this.#byIndex.size === 0 || this.#last.term === term) return false;
    for (const [latest] of this.#byIndex.values()) if (latest.pending.waiter.waits) return latest.term < term;
    return false;
  }

  /** Records the position at which a leader appended a proposal. */
  add(pending: PendingProposal<Reply>, index: number, term: number): void {
    pending.trace?.appended(index, term);
    const recent = this.#recent.get(index);
    if (recent?.term === term) return this.#resolve(pending, index, recent.outcome);
    const isOverwritten = recent !== undefined || (this.#last.term > term && this.#last.index < index);
    if (isOverwritten) return this.#replaced([pending]);
    const earlier = this.#byIndex.get(index);
    this.#byIndex.set(index, earlier === undefined ? [{ term, pending }] : [{ term, pending }, ...earlier]);
  }

  /** Marks the traces of these entries as committed. */
  committed(entries: readonly Entry[]): void {
    for (const { index } of entries) {
      for (const { pending } of this.#at(index)) pending.trace?.committed();
    }
  }

  /** Resolves the proposal at `id`, and reports proposals that the entry overwrote. */
  applied(id: EntryId, outcome: EntryOutcome<Reply>): void {
    const isFirstOfTerm = id.term !== this.#last.term;
    this.#last = id;
    if (this.#byIndex.size === 0) return;
    const replaced = isFirstOfTerm ? this.#takeReplaced(id) : [];
    const proposals = this.#at(id.index);
    this.#byIndex.delete(id.index);
    for (const { pending, term } of proposals) {
      if (term === id.term) this.#resolve(pending, id.index, outcome);
      else replaced.push(pending);
    }
    if (replaced.length > 0) this.#replaced(replaced);
  }

  hold(): void {
    this.#isHolding = true;
  }

  release(failure: string | null): void {
    this.#isHolding = false;
    if (failure === null) this.releaseConfirmed();
    else this.#failHeld(failure);
  }

  releaseConfirmed(): void {
    if (this.#held.length === 0 || this.#isHolding) return;
    for (const { index, outcome, pending } of this.#held.splice(0)) this.#resolve(pending, index, outcome);
  }

  failUnconfirmed(failure: string): void {
    this.#recent.clear(); // They may come from a wrong state, and must not pass once another one is confirmed.
    this.#failHeld(failure);
  }

  #failHeld(message: string): void {
    for (const { index, pending } of this.#held.splice(0)) pending.waiter.reject({ type: "Unknown", message, index });
  }

  #resolve(pending: PendingProposal<Reply>, index: number, outcome: EntryOutcome<Reply>): void {
    // A change of the members does not depend on the rows, and may be what lets a majority confirm them.
    const isConfirmed = index <= this.#gate.limit || outcome.type === "Reconfigured";
    if (isConfirmed && !this.#isHolding) pending.waiter.resolve(outcome);
    else this.#held.push({ pending, index, outcome });
  }

  /** Keeps an outcome in case a forwarded proposal turns out to have this position. */
  remember(id: EntryId, outcome: EntryOutcome<Reply>): void {
    this.#recent.set(id.index, { term: id.term, outcome });
  }

  /** Discards the kept outcomes. Call when no forwarded batch is in flight. */
  forgetRecent(): void {
    this.#recent.clear();
  }

  /** Fails the proposals covered by an installed snapshot, since their outcomes are unknown. */
  snapshotRestored(last: EntryId): void {
    for (const at of this.#byIndex.keys()) {
      if (at > last.index) continue;
      const error: ProposeError = { type: "Unknown", message: "A snapshot took the place of the entry.", index: at };
      for (const { pending } of this.#at(at)) pending.waiter.reject(error);
      this.#byIndex.delete(at);
    }
    this.#last = last;
    const replaced = this.#takeReplaced(last);
    if (replaced.length > 0) this.#replaced(replaced);
  }

  /** Times out overdue proposals and drops abandoned ones. */
  expire(now: number): void {
    for (const { index, pending } of this.#held) timeOutIfDue(pending, index, now);
    this.#held = this.#held.filter(({ pending }) => pending.waiter.waits);
    for (const [index, proposals] of this.#byIndex) {
      for (const { pending } of proposals) timeOutIfDue(pending, index, now);
      if (!proposals.some(({ pending }) => pending.waiter.waits)) this.#byIndex.delete(index);
    }
  }

  close(message: string): void {
    this.release(message);
    for (const index of this.#byIndex.keys()) {
      for (const { pending } of this.#at(index)) pending.waiter.reject({ type: "Unknown", message, index });
    }
    this.#byIndex.clear();
  }

  #at(index: number): readonly AppendedProposal<Reply>[] {
    return this.#byIndex.get(index) ?? NONE;
  }

  /** Removes proposals of earlier terms at or after `first`, since terms never decrease along a log. */
  #takeReplaced(first: EntryId): PendingProposal<Reply>[] {
    const replaced: PendingProposal<Reply>[] = [];
    for (const [index, proposals] of this.#byIndex) {
      if (index < first.index) continue;
      for (const { pending, term } of proposals) if (term < first.term) replaced.push(pending);
      const remaining = proposals.filter(({ term }) => term >= first.term);
      if (remaining.length === 0) this.#byIndex.delete(index);
      else this.#byIndex.set(index, remaining);
    }
    return replaced;
  }
}

function timeOutIfDue<Reply>({ waiter }: PendingProposal<Reply>, index: number, now: number): void {
  if (waiter.deadline <= now) waiter.reject({ type: "Timeout", index });
}
