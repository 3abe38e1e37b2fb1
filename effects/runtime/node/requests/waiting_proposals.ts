// The proposals that wait for another attempt, each with its reason. `core/writes/waiting.ts` decides when they get one.
import type { Proposal } from "../../../../core/entry.ts";
import { awaitsLeader, lacksSpace, type Wait, type WaitReason } from "../../../../core/writes/waiting.ts";

/** The part of a `PendingProposal` that waiting needs. */
interface Retryable {
  readonly order: number;
  readonly proposal: Proposal;
  readonly waiter: { readonly deadline: number; readonly waits: boolean };
  term: number;
  lacksSpaceSince?: number;
}

interface WaitingProposal<Pending> extends Wait {
  readonly pending: Pending;
}

export class WaitingProposals<Pending extends Retryable> {
  /** In the order in which they were proposed. */
  all: readonly WaitingProposal<Pending>[] = [];
  /** The size of the proposals that may be part of the next batch. */
  bytes = 0;
  /** The part of `bytes` that waits for disk space. */
  bytesLackingSpace = 0;

  /** Whether a proposal may be part of the next batch. */
  get hasReady(): boolean {
    return this.all.length > 0 && !this.all.every(awaitsLeader);
  }

  /** Adds proposals that are provably not in the log. */
  add(proposals: readonly Pending[], reason: WaitReason, now: number): void {
    const added = proposals.map((pending): WaitingProposal<Pending> => {
      pending.term = 0;
      if (reason === "space") pending.lacksSpaceSince ??= now;
      const { lacksSpaceSince = null, waiter: { deadline } } = pending;
      return { pending, reason, isPaused: true, lacksSpaceSince, deadline };
    });
    this.#replace([...this.all, ...added].sort((a, b) => a.pending.order - b.pending.order));
  }

  /** Ends the pause of the proposals that wait for `reason`. Returns whether there are any. */
  resume(reason: WaitReason): boolean {
    if (!this.all.some((wait) => wait.reason === reason && wait.isPaused)) return false;
    this.#replace(this.all.map((wait) => wait.reason === reason ? { ...wait, isPaused: false } : wait));
    return true;
  }

  /** Removes the proposals that match, and those that no client waits for. Returns the former. */
  remove(matches: (wait: WaitingProposal<Pending>) => boolean): readonly WaitingProposal<Pending>[] {
    if (this.all.length === 0) return this.all;
    const awaited = this.all.filter(({ pending }) => pending.waiter.waits);
    this.#replace(awaited.filter((wait) => !matches(wait)));
    return awaited.filter(matches);
  }

  #replace(all: readonly WaitingProposal<Pending>[]): void {
    this.all = all;
    this.bytes = sizeOf(all.filter((wait) => !awaitsLeader(wait)));
    this.bytesLackingSpace = sizeOf(all.filter(lacksSpace));
  }
}

function sizeOf(waits: readonly WaitingProposal<Retryable>[]): number {
  return waits.reduce((sum, { pending }) => sum + pending.proposal.data.length, 0);
}
