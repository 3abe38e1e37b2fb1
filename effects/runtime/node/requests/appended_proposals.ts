// Tracks proposals whose log position is known. If the entry applied at that index has the same term, it is the
// proposal. If an entry of a later term is applied at or before that index, the proposal was overwritten and is safe to
// retry.
import { type Entry, type EntryId, ORIGIN } from "../../../../core/entry.ts";
import type { ProposeError } from "../contract/raft_node.ts";
import type { EntryOutcome } from "../replica/apply_batch.ts";
import type { HeldReplies } from "../replica/reply_check.ts";
import type { PendingProposal } from "./write_queue.ts";

interface AppendedProposal<Reply> {
  readonly term: number;
  readonly pending: PendingProposal<Reply>;
  /** A proposal appended at the same index in another term. */
  readonly other: AppendedProposal<Reply> | null;
}

interface HeldOutcome<Reply> {
  readonly pending: PendingProposal<Reply>;
  readonly index: number;
  readonly outcome: EntryOutcome<Reply>;
}

/** Appended proposals that wait to be applied. */
export class AppendedProposals<Reply> implements HeldReplies {
  readonly #replaced: (pending: readonly PendingProposal<Reply>[]) => void;
  /** The last entry that was applied. */
  #last: EntryId = ORIGIN;
  readonly #byIndex = new Map<number, AppendedProposal<Reply>>();
  /** Outcomes applied while a batch was being forwarded: the leader's response may arrive after the entries. */
  readonly #recent = new Map<number, { readonly term: number; readonly outcome: EntryOutcome<Reply> }>();

  /** The applied proposals whose outcomes the guard holds back, or null if it holds none. */
  #held: HeldOutcome<Reply>[] | null = null;

  /** `replaced` receives overwritten proposals, in order. */
  constructor(replaced: (pending: readonly PendingProposal<Reply>[]) => void) {
    this.#replaced = replaced;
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
    for (const appended of this.#byIndex.values()) if (appended.pending.waiter.waits) return appended.term < term;
    return false;
  }

  /** Records the position at which a leader appended a proposal. */
  add(pending: PendingProposal<Reply>, index: number, term: number): void {
    pending.trace?.appended(index, term);
    const recent = this.#recent.get(index);
    if (recent?.term === term) return this.#resolve(pending, index, recent.outcome);
    if (recent !== undefined || (this.#last.term > term && this.#last.index < index)) return this.#replaced([pending]);
    this.#byIndex.set(index, { term, pending, other: this.#byIndex.get(index) ?? null });
  }

  /** Marks the traces of these entries as committed. */
  committed(entries: readonly Entry[]): void {
    for (const { index } of entries) {
      for (const { trace } of this.#at(index)) trace?.committed();
    }
  }

  /** Resolves the proposal at `id`, and reports proposals that the entry overwrote. */
  applied(id: EntryId, outcome: EntryOutcome<Reply>): void {
    const isFirstOfTerm = id.term !== this.#last.term;
    this.#last = id;
    if (this.#byIndex.size === 0) return;
    const replaced = isFirstOfTerm ? this.#takeReplaced(id) : [];
    let appended = this.#byIndex.get(id.index) ?? null;
    if (appended !== null) this.#byIndex.delete(id.index);
    for (; appended !== null; appended = appended.other) {
      if (appended.term === id.term) this.#resolve(appended.pending, id.index, outcome);
      else replaced.push(appended.pending);
    }
    if (replaced.length > 0) this.#replaced(replaced);
  }

  hold(): void {
    this.#held ??= [];
  }

  release(failure: string | null): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const { index, outcome, pending: { waiter } } of held) {
      if (failure === null) waiter.resolve(outcome);
      else waiter.reject({ type: "Unknown", message: failure, index });
    }
  }

  #resolve(pending: PendingProposal<Reply>, index: number, outcome: EntryOutcome<Reply>): void {
    if (this.#held === null) pending.waiter.resolve(outcome);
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
      for (const { waiter } of this.#at(at)) waiter.reject(error);
      this.#byIndex.delete(at);
    }
    this.#last = last;
    const replaced = this.#takeReplaced(last);
    if (replaced.length > 0) this.#replaced(replaced);
  }

  /** Times out overdue proposals and drops abandoned ones. */
  expire(now: number): void {
    for (const { index, pending: { waiter } } of this.#held ?? []) {
      if (waiter.deadline <= now) waiter.reject({ type: "Timeout", index });
    }
    this.#held &&= this.#held.filter(({ pending }) => pending.waiter.waits);
    for (const [index, first] of this.#byIndex) {
      let waits = false;
      for (let appended: AppendedProposal<Reply> | null = first; appended !== null; appended = appended.other) {
        const { waiter } = appended.pending;
        if (waiter.deadline <= now) waiter.reject({ type: "Timeout", index });
        waits ||= waiter.waits;
      }
      if (!waits) this.#byIndex.delete(index);
    }
  }

  close(message: string): void {
    this.release(message);
    for (const index of this.#byIndex.keys()) {
      for (const { waiter } of this.#at(index)) waiter.reject({ type: "Unknown", message, index });
    }
    this.#byIndex.clear();
  }

  #at(index: number): readonly PendingProposal<Reply>[] {
    const all: PendingProposal<Reply>[] = [];
    for (let appended = this.#byIndex.get(index) ?? null; appended !== null; appended = appended.other) {
      all.push(appended.pending);
    }
    return all;
  }

  /** Removes proposals of earlier terms at or after `first`, since terms never decrease along a log. */
  #takeReplaced(first: EntryId): PendingProposal<Reply>[] {
    const replaced: PendingProposal<Reply>[] = [];
    for (const [index, chain] of this.#byIndex) {
      if (index < first.index) continue;
      let left: AppendedProposal<Reply> | null = null;
      for (let appended: AppendedProposal<Reply> | null = chain; appended !== null; appended = appended.other) {
        if (appended.term < first.term) replaced.push(appended.pending);
        else left = { ...appended, other: left };
      }
      if (left === null) this.#byIndex.delete(index);
      else this.#byIndex.set(index, left);
    }
    return replaced;
  }
}
