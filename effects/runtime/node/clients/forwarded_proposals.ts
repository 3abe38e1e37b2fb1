/**
 * Tracks proposals forwarded to a leader that may never answer, because it is partitioned or paused.
 *
 * The log reveals their outcome. Terms never decrease along a log, so once an entry of a later term commits, a proposal
 * that has not appeared never will and is safe to retry.
 *
 * @module
 */
import type { Bytes, Entry, NodeId } from "../../../../core/entry.ts";
import { equalBytes } from "../../bytes.ts";
import type { PendingProposal } from "./appended_proposals.ts";

/** Proposals submitted together, in one term. */
export type Batch<Reply> = readonly PendingProposal<Reply>[];

/** The forwarded batches that await a response. */
export class ForwardedProposals<Reply> {
  readonly #leaders = new Map<Batch<Reply>, NodeId>();
  /** The entries committed since the oldest batch was sent. */
  #committed: (readonly Entry[])[] = [];
  /** Whether a snapshot skipped entries that belong in `#committed`. */
  #isIncomplete = false;

  get size(): number {
    return this.#leaders.size;
  }

  /** The batches in flight, oldest first. */
  get batches(): readonly Batch<Reply>[] {
    return [...this.#leaders.keys()];
  }

  add(batch: Batch<Reply>, leader: NodeId): void {
    this.#leaders.set(batch, leader);
  }

  /** Stops tracking a batch. Returns false if it was already settled. */
  delete(batch: Batch<Reply>): boolean {
    const wasOpen = this.#leaders.delete(batch);
    if (this.#leaders.size === 0) {
      this.#committed = [];
      this.#isIncomplete = false;
    }
    return wasOpen;
  }

  /** Whether a client still waits for a batch sent to `leader`. */
  hasBatchFor(leader: NodeId): boolean {
    for (const [batch, to] of this.#leaders) if (to === leader && isAwaited(batch)) return true;
    return false;
  }

  /** Whether a client still waits for a batch sent before `term`. */
  hasUnresolvedBefore(term: number): boolean {
    for (const batch of this.#leaders.keys()) if (batch[0].term < term && isAwaited(batch)) return true;
    return false;
  }

  /** Records committed entries. Returns the batches of earlier terms, which can no longer commit. */
  committed(entries: readonly Entry[]): readonly Batch<Reply>[] {
    if (this.#leaders.size === 0 || entries.length === 0) return [];
    this.#committed.push(entries);
    return this.#before(entries[entries.length - 1].term);
  }

  /** Like `committed`, for a snapshot whose last entry has `term`. */
  skipped(term: number): readonly Batch<Reply>[] {
    this.#isIncomplete ||= this.#leaders.size > 0;
    return this.#before(term);
  }

  /** Whether part of a batch may be in the log. A match is not proof: another client may have sent the same bytes. */
  mayBeAppended(batch: Batch<Reply>): boolean {
    const { term } = batch[0];
    return this.#isIncomplete ||
      this.#committed.some((entries) =>
        entries.some((entry) => entry.term === term && batch.some(({ proposal }) => mayHold(entry.data, proposal.data)))
      );
  }

  #before(term: number): readonly Batch<Reply>[] {
    return this.batches.filter((batch) => batch[0].term < term);
  }
}

function isAwaited(batch: Batch<unknown>): boolean {
  return batch.some(({ waiter }) => waiter.waits);
}

/** A leader may prefix a proposal with a timestamp, or replace an undecodable one with an empty entry. */
function mayHold(entry: Bytes, proposal: Bytes): boolean {
  const before = entry.length - proposal.length;
  return entry.length === 0 || (before >= 0 && equalBytes(entry.subarray(before), proposal));
}
