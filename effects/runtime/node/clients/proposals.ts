/**
 * Submits queued proposals. This is the only place where writes are batched. While one batch is in flight (uncommitted on
 * a leader, or forwarded by a follower) the next one accumulates, so batches grow with the load and a lone write never
 * waits.
 *
 * A proposal is first queued, where it can still be rejected safely, then submitted, then appended
 * (`appended_proposals.ts`).
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import {
  type Bytes,
  type Entry,
  type EntryId,
  isConfChange,
  type NodeId,
  type Proposal,
  proposal,
} from "../../../../core/entry.ts";
import type { Ticket } from "../../../../core/message.ts";
import type { Appended, Rejected } from "../../../../core/outbox.ts";
import type { Clock } from "../../clock/clock.ts";
import type { NodeTracer } from "../../telemetry/trace.ts";
import type { Engine } from "../engine.ts";
import { leaderOf } from "../leader/leader_of.ts";
import type { Stamping } from "../leader/stamping.ts";
import type { EntryOutcome } from "../machine/entry_outcome.ts";
import type { ProposalRejected, ProposeError, RequestOptions, WhyRejected } from "../raft_node.ts";
import { AppendedProposals, type AppendResult, type PendingProposal } from "./appended_proposals.ts";
import { BatchWindow } from "./batch_window.ts";
import { type Batch, ForwardedProposals } from "./forwarded_proposals.ts";
import type { ProposalQueue, ReplyOf } from "./proposal_queue.ts";

export interface ProposalParts<Reply> {
  readonly engine: Engine;
  readonly queue: Omit<ProposalQueue<never, Reply>, "addCommand">;
  /** Sends proposals to a remote leader. None means no response: they may have been appended. */
  readonly forward: (leader: NodeId, proposals: readonly Proposal[]) => Promise<Option<AppendResult>>;
  /** Makes an entry's data unique in the log. Returns null while a member cannot read tags. */
  readonly tag: (data: Bytes) => Bytes | null;
  /** Whether the leader of `term` still leads well after `time`, which rules out a crash at that time. */
  readonly hasOutlived: (term: number, time: number) => boolean;
  readonly clock: Pick<Clock, "after" | "now">;
  readonly ticket: () => Ticket;
  readonly stamping: Pick<Stamping, "stamp" | "rejected">;
  readonly rejected: (reason: WhyRejected) => ProposalRejected;

  /** Whether this leader should keep accumulating its own clients' proposals for now. */
  readonly holdBack: () => boolean;

  readonly tracer?: NodeTracer;
}

/** One node's share of a leader's batch. */
interface Submission {
  readonly entries: readonly Proposal[];
  readonly term: number;
  readonly report: (result: AppendResult) => void;
}

/** The proposals of this node's clients. */
export class Proposals<Reply> {
  readonly #parts: ProposalParts<Reply>;
  readonly #appended: AppendedProposals<Reply>;
  readonly #window: BatchWindow;

  /** Followers' batches that wait to join this leader's next one. */
  readonly #received: Submission[] = [];
  /** Proposals rejected for a transient reason, to be retried on the next tick. */
  #retrying: PendingProposal<Reply>[] = [];
  /** Callbacks for batches that the reducer has yet to append or reject. */
  readonly #appendCallbacks = new Map<Ticket, (result: AppendResult) => void>();
  readonly #forwarded = new ForwardedProposals<Reply>();

  /** The latest proposal that may be in the newest leader's log. */
  #lastAppended = { term: 0, order: 0 };

  #closed = false;

  constructor(parts: ProposalParts<Reply>) {
    this.#parts = parts;
    this.#window = new BatchWindow(parts.engine, parts.clock);
    this.#appended = new AppendedProposals((replaced) => {
      this.#scheduleRetry(replaced, "Replaced");
      this.requeueRetries();
    });
  }

  get size(): number {
    return this.#parts.queue.pendingCount;
  }

  /** Whether anything waits to be submitted. */
  get hasQueued(): boolean {
    return !this.#parts.queue.isEmpty || this.#received.length > 0;
  }

  /** Proposes one normal entry. */
  propose<A>(data: Bytes, options: RequestOptions, replyOf: ReplyOf<Reply, A>): Promise<Either<ProposeError, A>> {
    return this.enqueue(proposal(data), options, replyOf);
  }

  enqueue<A>(entry: Proposal, options: RequestOptions, replyOf: ReplyOf<Reply, A>): Promise<Either<ProposeError, A>> {
    return this.#parts.queue.add(entry, options, replyOf);
  }

  /** Appends the runtime's own entries on this leader, bypassing the queue. */
  append(entries: readonly Proposal[]): Promise<AppendResult> {
    return new Promise((resolve) => this.#appendHere(entries, resolve));
  }

  /** Adds entries that a follower forwarded in `term` to this leader's next batch. */
  receive(entries: readonly Proposal[], term: number): Promise<AppendResult> {
    if (this.#closed) return Promise.resolve(E.left("SteppedDown"));
    this.#parts.engine.wake();
    return new Promise((report) => this.#received.push({ entries, term, report }));
  }

  /** Submits the next batch, if a leader can take it. */
  flush(): void {
    const { engine: { node }, holdBack, queue } = this.#parts;
    if (!this.hasQueued) return;
    if (node.role === "leader" && this.#window.isClosed()) return;
    const submissions = this.#received.splice(0);
    const leader = this.#maySubmitQueue(node.term) ? O.toNullable(leaderOf(node)) : null;
    if (leader !== null && leader !== node.id) {
      // Only one batch is in flight, so that batches cannot be reordered.
      if (!this.#forwarded.hasBatchFor(leader)) void this.#forward(leader, this.#takeForwardable());
    } else if (leader !== null && node.role === "leader" && !holdBack()) {
      const batch = queue.take(node.term);
      const report = (result: AppendResult): void => this.#settle(batch, O.some(result));
      if (batch.length > 0) {
        submissions.push({ entries: batch.map(({ proposal }) => proposal), term: node.term, report });
      }
    }
    this.#appendTogether(submissions, node.term);
  }

  /** Handles the reducer's `Appended` effect. */
  appended({ ticket, first }: Appended): void {
    this.#window.appended();
    this.#report(ticket, E.right({ index: first, term: this.#parts.engine.node.term }));
  }

  /** Handles a `Rejected` effect. Returns whether its ticket belongs to a proposal. */
  reject({ ticket, reason }: Rejected): boolean {
    return O.isSome(ticket) && this.#report(ticket.value, E.left(reason));
  }

  /** Call with newly committed entries, before they are applied. */
  committed(entries: readonly Entry[]): void {
    if (this.#parts.tracer !== undefined) this.#appended.committed(entries);
    this.#settleFromLog(this.#forwarded.committed(entries));
    if (this.hasQueued && this.#parts.engine.node.role === "leader") this.#parts.engine.wake();
  }

  /** Call when a snapshot is about to replace entries that this node has not seen. */
  skipped({ term }: EntryId): void {
    this.#settleFromLog(this.#forwarded.skipped(term));
  }

  /** Call after each entry is applied. */
  applied(id: EntryId, outcome: EntryOutcome<Reply>): void {
    if (this.#forwarded.size > 0) this.#appended.remember(id, outcome);
    this.#appended.applied(id, outcome);
  }

  /** Call after a snapshot that ends at `last` has been restored. */
  snapshotRestored(last: EntryId): void {
    this.#appended.snapshotRestored(last);
  }

  /** Moves proposals that await a retry to the front of the queue. */
  requeueRetries(): void {
    if (this.#retrying.length === 0) return;
    this.#parts.queue.putBack(this.#retrying);
    this.#retrying = [];
    this.#parts.engine.wake();
  }

  /** Fails overdue proposals. */
  expire(now: number): void {
    this.requeueRetries();
    const { engine, queue } = this.#parts;
    const late = ({ waiter }: PendingProposal<Reply>): boolean => waiter.waits && waiter.deadline <= now;
    if (!queue.isEmpty) {
      const lead = leaderOf(engine.node);
      // Report `NoLeader` only if the proposals were not simply queued behind another batch.
      const isReached = O.isSome(lead) && (lead.value === engine.node.id || this.#forwarded.hasBatchFor(lead.value));
      queue.expire(now, isReached ? "Aborted" : "NoLeader");
    }
    this.#appended.expire(now);
    for (const batch of this.#forwarded.batches) {
      for (const pending of batch) if (late(pending)) pending.waiter.reject({ type: "Timeout" });
    }
    this.#settleFromLog(this.#forwarded.abandoned(this.#parts.hasOutlived));
  }

  /** Rejects queued proposals, and fails submitted ones with an unknown outcome. */
  close(message: string): void {
    this.#closed = true;
    this.#window.stop();
    this.requeueRetries();
    this.#parts.queue.close();
    for (const { report } of this.#received.splice(0)) report(E.left("SteppedDown"));
    for (const { waiter } of this.#forwarded.batches.flat()) waiter.reject({ type: "Unknown", message });
    this.#appended.close(message);
    for (const report of [...this.#appendCallbacks.values()]) report(E.left("Aborted"));
  }

  /** Retries go first to keep each client's writes in order, and proposals to an earlier leader may still need one. */
  #maySubmitQueue(term: number): boolean {
    return !this.#parts.queue.isEmpty && this.#retrying.length === 0 && !this.#appended.hasUnresolvedBefore(term) &&
      !this.#forwarded.hasUnresolvedBefore(term);
  }

  #appendTogether(submissions: readonly Submission[], currentTerm: number): void {
    // A delayed batch must not be appended after writes that its client has since sent to another leader.
    for (const { report, term } of submissions) if (term !== currentTerm) report(E.left("SteppedDown"));
    const current = submissions.filter(({ term }) => term === currentTerm);
    if (current.length === 0) return;
    this.#appendHere(
      current.length === 1 ? current[0].entries : current.flatMap(({ entries }) => entries),
      (result) => {
        let offset = 0;
        for (const { entries, report } of current) {
          report(E.isLeft(result) ? result : E.right({ index: result.right.index + offset, term: result.right.term }));
          offset += entries.length;
        }
      },
    );
  }

  #appendHere(entries: readonly Proposal[], report: (result: AppendResult) => void): void {
    const ticket = this.#parts.ticket();
    this.#appendCallbacks.set(ticket, report);
    this.#parts.engine.deliver({ type: "Propose", ticket, entries: this.#parts.stamping.stamp(entries) });
  }

  #report(ticket: Ticket, result: AppendResult): boolean {
    const report = this.#appendCallbacks.get(ticket);
    if (report === undefined) return false;
    this.#appendCallbacks.delete(ticket);
    if (E.isLeft(result)) this.#parts.stamping.rejected();
    report(result);
    return true;
  }

  /** Rejects configuration changes, because only the leader that validated one may append it. */
  #takeForwardable(): Batch<Reply> {
    const { engine, queue, rejected } = this.#parts;
    const taken = queue.take(engine.node.term, MAX_FORWARDED_BYTES);
    for (const { proposal, waiter } of taken) if (isConfChange(proposal)) waiter.reject(rejected("SteppedDown"));
    return taken.filter(({ proposal }) => !isConfChange(proposal));
  }

  async #forward(leader: NodeId, batch: readonly PendingProposal<Reply>[]): Promise<void> {
    if (batch.length === 0) return;
    const { clock, engine, forward, tag, tracer } = this.#parts;
    const entries = batch.map((pending) => pending.proposal);
    const tagged = tag(entries[0].data);
    if (tagged !== null) entries[0] = proposal(tagged);
    this.#forwarded.add(batch, leader, tagged);
    if (tracer !== undefined) { for (const { trace } of batch) trace?.forwarded(leader); }
    const result = await forward(leader, entries);
    if (O.isNone(result)) return this.#settleFromLog(this.#forwarded.unanswered(batch, clock.now()));
    if (!this.#forwarded.delete(batch)) return; // already settled from the log
    this.#settle(batch, result);
    engine.wake();
  }

  /** Settles batches without a response from their leader. */
  #settleFromLog(batches: readonly Batch<Reply>[]): void {
    if (batches.length === 0) return;
    for (const batch of batches) {
      const result = this.#forwarded.outcomeOf(batch);
      this.#forwarded.delete(batch);
      this.#settle(batch, result);
    }
    this.requeueRetries();
    this.#parts.engine.wake();
  }

  /** Handles the leader's response to a batch, or the lack of one. */
  #settle(batch: Batch<Reply>, result: Option<AppendResult>): void {
    if (O.isNone(result) || E.isRight(result.value)) this.#mayBeAppended(batch[batch.length - 1]);
    if (O.isNone(result)) {
      const error: ProposeError = { type: "Unknown", message: "The leader did not answer." };
      for (const { waiter } of batch) waiter.reject(error);
    } else if (E.isLeft(result.value)) {
      this.#scheduleRetry(batch, result.value.left);
    } else {
      const { index, term } = result.value.right;
      for (let i = 0; i < batch.length; i++) this.#appended.add(batch[i], index + i, term);
    }
    if (this.#forwarded.size === 0) this.#appended.forgetRecent();
  }

  #mayBeAppended({ order, term }: PendingProposal<Reply>): void {
    const last = this.#lastAppended;
    if (term > last.term) this.#lastAppended = { term, order };
    else if (term === last.term && order > last.order) last.order = order;
  }

  /** Schedules a retry if the rejection is transient and no later proposal has overtaken the batch. */
  #scheduleRetry(batch: readonly PendingProposal<Reply>[], reason: WhyRejected): void {
    const isRetryable = RETRYABLE.has(reason) && !this.#closed;
    // Later entries of the same term were overwritten too, so they have not overtaken anything.
    const since = (batch[0]?.term ?? 0) + (reason === "Replaced" ? 1 : 0);
    const others = [this.#lastAppended, ...this.#forwarded.batches.map(([first]) => first)];
    const latestInFlight = Math.max(0, ...others.filter(({ term }) => term >= since).map(({ order }) => order));
    for (const pending of batch) {
      if (!isRetryable || pending.order < latestInFlight) pending.waiter.reject(this.#parts.rejected(reason));
      else if (pending.waiter.waits) {
        pending.term = 0;
        this.#retrying.push(pending);
      }
    }
    this.#retrying.sort((a, b) => a.order - b.order);
  }
}

/** Keeps a forwarded batch well below the transport's message and queue limits. */
const MAX_FORWARDED_BYTES = 4 * 1024 * 1024;

/** Rejections that end with the current election or leadership transfer. */
const RETRYABLE: ReadonlySet<WhyRejected> = new Set([
  "NoLeader",
  "ForwardingDisabled",
  "TransferInProgress",
  "SteppedDown",
  "NotAMember",
  "Replaced",
]);
