// Tracks proposals forwarded to a leader that may never answer, because it has crashed, is partitioned or is paused.
//
// The log reveals their outcome. A batch starts with a unique tag, so a committed entry with that tag gives the batch's
// position. Terms never decrease along a log, so once an entry of a later term commits, a batch that has not appeared
// never will and is safe to retry.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, Entry, NodeId } from "../../../../core/entry.ts";
import { equalBytes } from "../../../base/bytes.ts";
import type { AppendResult } from "../state/engine.ts";
import type { PendingProposal } from "./write_queue.ts";

/** Proposals submitted together, in one term. */
export type Batch<Reply> = readonly PendingProposal<Reply>[];

export interface Forward {
  readonly leader: NodeId;
  /** The first entry as it was sent, or null while a member cannot read tags. */
  readonly tagged: Bytes | null;
  /** When the request was last sent. */
  sentAt: number;
  /** When the request ended without a response, or `Infinity`. */
  failedAt: number;
  /** Whether to search the log for the batch, because no response is expected. */
  isUnanswered: boolean;
  /** Repeats the request with the same id. A rejection of the copy proves nothing about the original. */
  readonly resend: () => void;
}

/** The forwarded batches whose outcome is not known yet. */
export class ForwardedProposals<Reply> {
  readonly #forwards = new Map<Batch<Reply>, Forward>();
  /** The entries committed since the oldest batch was sent. */
  #committed: (readonly Entry[])[] = [];
  /** The term of the latest of those entries, or of a snapshot. */
  #committedTerm = 0;
  /** Whether a snapshot skipped entries that belong in `#committed`. */
  #isIncomplete = false;

  get size(): number {
    return this.#forwards.size;
  }

  /** The batches in flight, oldest first. */
  get batches(): readonly Batch<Reply>[] {
    return [...this.#forwards.keys()];
  }

  add(batch: Batch<Reply>, request: Omit<Forward, "failedAt" | "isUnanswered">): void {
    this.#forwards.set(batch, { ...request, failedAt: Infinity, isUnanswered: false });
  }

  /** Repeats the awaited requests of `term` that were lost. Returns the batches that can be settled instead. */
  resend(term: number, now: number, isLost: (forward: Forward) => boolean): readonly Batch<Reply>[] {
    const found: Batch<Reply>[] = [];
    for (const [batch, forward] of this.#forwards) {
      if (forward.tagged === null || batch[0].term !== term || !isLost(forward) || !isAwaited(batch)) continue;
      forward.sentAt = now;
      forward.isUnanswered = true;
      if (this.#find(batch, this.#committed) === undefined) forward.resend();
      else found.push(batch);
    }
    return found;
  }

  /** Stops tracking a batch. Returns false if it was already settled. */
  delete(batch: Batch<Reply>): boolean {
    const wasOpen = this.#forwards.delete(batch);
    if (this.#forwards.size === 0) {
      this.#committed = [];
      this.#isIncomplete = false;
    }
    return wasOpen;
  }

  /** Whether a client still waits for a batch sent to `leader`. */
  hasBatchFor(leader: NodeId): boolean {
    for (const [batch, forward] of this.#forwards) if (forward.leader === leader && isAwaited(batch)) return true;
    return false;
  }

  /** Whether a client still waits for a batch sent before `term`. */
  hasUnresolvedBefore(term: number): boolean {
    for (const batch of this.#forwards.keys()) if (batch[0].term < term && isAwaited(batch)) return true;
    return false;
  }

  /** Records that no response will arrive. Returns the batches that can be settled now. */
  unanswered(batch: Batch<Reply>, now: number): readonly Batch<Reply>[] {
    const forward = this.#forwards.get(batch);
    if (forward === undefined) return [];
    forward.failedAt = now;
    forward.isUnanswered = true;
    return forward.tagged === null || this.#find(batch, this.#committed) !== undefined ? [batch] : [];
  }

  /** Records committed entries. Returns the batches that can be settled now. */
  committed(entries: readonly Entry[]): readonly Batch<Reply>[] {
    if (this.#forwards.size === 0 || entries.length === 0) return [];
    this.#committed.push(entries);
    const term = entries[entries.length - 1].term;
    this.#committedTerm = term;
    return this.#filter((batch, { isUnanswered }) =>
      batch[0].term < term || (isUnanswered && this.#find(batch, [entries]) !== undefined)
    );
  }

  /** Like `committed`, for a snapshot whose last entry has `term`. */
  skipped(term: number): readonly Batch<Reply>[] {
    this.#isIncomplete ||= this.#forwards.size > 0;
    this.#committedTerm = term;
    return this.#filter((batch) => batch[0].term < term);
  }

  /**
   * The unanswered batches that are no longer worth waiting for: their clients have left, or their leader has outlived
   * the failed request, so that no later term will settle them.
   */
  abandoned(hasOutlived: (term: number, failedAt: number) => boolean): readonly Batch<Reply>[] {
    return this.#filter((batch, { failedAt }) =>
      failedAt < Infinity && (!isAwaited(batch) || hasOutlived(batch[0].term, failedAt))
    );
  }

  /** What the committed log proves about a batch. None means that it may or may not be appended. */
  outcomeOf(batch: Batch<Reply>): Option<AppendResult> {
    const first = this.#find(batch, this.#committed);
    if (first !== undefined) return O.some(E.right({ index: first.index, term: first.term }));
    return batch[0].term < this.#committedTerm && !this.#mayBeCommitted(batch) ? O.some(E.left("Replaced")) : O.none;
  }

  /** The entry among `groups` that carries the batch's tag. */
  #find(batch: Batch<Reply>, groups: readonly (readonly Entry[])[]): Entry | undefined {
    const tagged = this.#forwards.get(batch)?.tagged ?? null;
    if (tagged === null) return undefined;
    return groups.flat().find(({ data, term }) => term === batch[0].term && containsProposal(data, tagged));
  }

  /**
   * Whether the batch may be committed although its tag was not found. There are three cases: a snapshot skipped
   * entries; the leader replaced an undecodable proposal, and its tag, with an `empty` entry (a leader's no-op has
   * another type); or the batch had no tag and an entry has the same bytes, which another client may also have sent.
   */
  #mayBeCommitted(batch: Batch<Reply>): boolean {
    const untagged = this.#forwards.get(batch)?.tagged === null ? batch : [];
    const mayMatch = ({ data, term, type }: Entry): boolean =>
      term === batch[0].term &&
      (type === "empty" || untagged.some(({ proposal }) => containsProposal(data, proposal.data)));
    return this.#isIncomplete || this.#committed.some((entries) => entries.some(mayMatch));
  }

  #filter(predicate: (batch: Batch<Reply>, forward: Forward) => boolean): readonly Batch<Reply>[] {
    const found: Batch<Reply>[] = [];
    for (const [batch, forward] of this.#forwards) if (predicate(batch, forward)) found.push(batch);
    return found;
  }
}

function isAwaited(batch: Batch<unknown>): boolean {
  return batch.some(({ waiter }) => waiter.waits);
}

/** A leader may prefix a proposal with a timestamp. */
function containsProposal(entry: Bytes, proposal: Bytes): boolean {
  const before = entry.length - proposal.length;
  return before >= 0 && equalBytes(entry.subarray(before), proposal);
}
