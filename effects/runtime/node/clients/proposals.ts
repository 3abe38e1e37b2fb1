/**
 * The proposal queue, which is the only place where writes are batched. While one batch is in flight (being fsynced on
 * a leader, or forwarded by a follower) the next one accumulates, so batches grow with the load and no timer delays
 * them.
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
import { type Bytes, type Entry, type EntryId, type NodeId, type Proposal, proposal } from "../../../../core/entry.ts";
import type { Ticket } from "../../../../core/message.ts";
import type { Appended, Rejected } from "../../../../core/outbox.ts";
import type { Clock } from "../../clock/clock.ts";
import type { NodeTracer, ProposalTrace } from "../../telemetry/trace.ts";
import type { Engine } from "../engine.ts";
import { leaderOf } from "../leader/leader_of.ts";
import type { EntryOutcome } from "../machine/entry_outcome.ts";
import type { ProposalRejected, ProposeError, RequestOptions, WhyRejected } from "../raft_node.ts";
import { type Batch, ForwardedProposals } from "./forwarded_proposals.ts";
import type { Gathering } from "./gathering.ts";
import { LandedProposals, type PendingProposal } from "./landed_proposals.ts";
import { deadlineOf, Waiter } from "./waiter.ts";

/** The position of a batch's first entry, or why the batch was not appended. */
export type Landing = Either<WhyRejected, EntryId>;

/** Derives a client's result from an entry's outcome. */
export type ReplyOf<Reply, A> = (outcome: EntryOutcome<Reply>) => Either<ProposeError, A>;

export interface ProposalParts {
  readonly engine: Engine;
  readonly clock: Pick<Clock, "now">;
  /** Sends proposals to a remote leader. None means no response: they may have been appended. */
  readonly forward: (leader: NodeId, proposals: readonly Proposal[]) => Promise<Option<Landing>>;
  readonly ticket: () => Ticket;
  /** Adds a timestamp to entries that this leader is about to append. */
  readonly stamp: (entries: readonly Proposal[]) => readonly Proposal[];
  readonly rejected: (reason: WhyRejected) => ProposalRejected;
  /** Called with every error returned to a client. */
  readonly failed?: (error: ProposeError) => void;
  /** Whether this leader should keep accumulating proposals for now. */
  readonly holdBack: () => boolean;
  readonly gathering: Pick<Gathering, "isComplete" | "lacks">;
  readonly tracer?: NodeTracer;
  readonly mostWaiting: number;
  /** The maximum total size of queued proposals. */
  readonly mostBytes: number;
  readonly timeoutMs: number;
}

/** The proposals of this node's clients. */
export class Proposals<Reply> {
  readonly #parts: ProposalParts;
  readonly #landed: LandedProposals<Reply>;
  #gathered: PendingProposal<Reply>[] = [];
  #gatheredBytes = 0;
  /** Proposals rejected for a transient reason, to be retried on the next tick. */
  #retrying: PendingProposal<Reply>[] = [];
  /** Callbacks for batches that the reducer has yet to append or reject. */
  readonly #landings = new Map<Ticket, (landing: Landing) => void>();
  readonly #forwarded = new ForwardedProposals<Reply>();
  #made = 0;
  /** The latest proposal that may be in the newest leader's log. */
  #lastLanded = { term: 0, order: 0 };
  #waiting = 0;
  #closed = false;

  constructor(parts: ProposalParts) {
    this.#parts = parts;
    this.#landed = new LandedProposals((replaced) => {
      this.#tryLater(replaced, "Replaced");
      this.tryAgain();
    });
  }

  get size(): number {
    return this.#waiting;
  }

  get hasGathered(): boolean {
    return this.#gathered.length > 0;
  }

  /** Proposes one normal entry. */
  propose<A>(data: Bytes, options: RequestOptions, replyOf: ReplyOf<Reply, A>): Promise<Either<ProposeError, A>> {
    return this.enqueue(proposal(data), options, replyOf);
  }

  enqueue<A>(entry: Proposal, options: RequestOptions, replyOf: ReplyOf<Reply, A>): Promise<Either<ProposeError, A>> {
    const { clock, engine, mostWaiting, mostBytes, rejected, timeoutMs } = this.#parts;
    const failed = entry.type === "normal" ? this.#parts.failed : undefined; // configuration changes are not client writes
    if (this.#closed) return Promise.resolve(E.left(rejected("Aborted")));
    if (this.#waiting >= mostWaiting || this.#gatheredBytes + entry.data.length > mostBytes) {
      const overloaded = rejected("Overloaded");
      failed?.(overloaded);
      return Promise.resolve(E.left(overloaded));
    }
    const waiter = new Waiter<EntryOutcome<Reply>, A>(deadlineOf(clock, options, timeoutMs), replyOf, failed);
    let pending: PendingProposal<Reply> | null = null;
    waiter.abortWith(options, () => pending !== null && pending.term > 0 ? { type: "Timeout" } : rejected("Aborted"));
    if (!waiter.waits) return waiter.answered;
    const trace = this.#parts.tracer?.proposal();
    pending = { order: ++this.#made, proposal: entry, waiter, trace, term: 0 };
    this.#waiting++;
    waiter.whenSettled(() => this.#waiting--);
    if (trace !== undefined) void waiter.answered.then((answer) => conclude(trace, answer));
    this.#gathered.push(pending);
    this.#gatheredBytes += entry.data.length;
    if (!this.#parts.gathering.lacks(this.#gathered.length)) engine.wake();
    return waiter.answered;
  }

  /** Appends entries that a follower forwarded to this leader. */
  append(entries: readonly Proposal[]): Promise<Landing> {
    return new Promise((resolve) => this.#appendHere(entries, resolve));
  }

  /** Submits the next batch, if a leader can take it. */
  flush(): void {
    // Retries go first, to keep each client's writes in order.
    if (this.#gathered.length === 0 || this.#retrying.length > 0) return;
    const { node } = this.#parts.engine;
    // Proposals sent to an earlier leader may still need a retry, so wait for their outcome.
    if (this.#landed.areInDoubt(node.term) || this.#forwarded.areInDoubt(node.term)) return;
    if (node.role === "leader") {
      if (this.#parts.holdBack() || !this.#parts.gathering.isComplete(this.#gathered.length)) return;
      const batch = this.#take();
      if (batch.length > 0) {
        this.#appendHere(batch.map((pending) => pending.proposal), (landing) => this.#settle(batch, O.some(landing)));
      }
    } else {
      const leader = leaderOf(node);
      // Only one batch is in flight, so that batches cannot be reordered.
      if (O.isNone(leader) || leader.value === node.id || this.#forwarded.isAsked(leader.value)) return;
      if (!this.#parts.gathering.isComplete(this.#gathered.length)) return;
      void this.#forward(leader.value, this.#take(MOST_FORWARDED_BYTES));
    }
  }

  /** Handles the reducer's `Appended` effect. */
  appended({ ticket, first }: Appended): void {
    this.#land(ticket, E.right({ index: first, term: this.#parts.engine.node.term }));
  }

  /** Handles a `Rejected` effect. Returns whether its ticket belongs to a proposal. */
  reject({ ticket, reason }: Rejected): boolean {
    return O.isSome(ticket) && this.#land(ticket.value, E.left(reason));
  }

  /** Call with newly committed entries, before they are applied. */
  committed(entries: readonly Entry[]): void {
    if (this.#parts.tracer !== undefined) this.#landed.committed(entries);
    this.#leadersReplaced(this.#forwarded.committed(entries));
  }

  /** Call when a snapshot is about to replace entries that this node has not seen. */
  skipped({ term }: EntryId): void {
    this.#leadersReplaced(this.#forwarded.skipped(term));
  }

  /** Call after each entry is applied. */
  applied(id: EntryId, outcome: EntryOutcome<Reply>): void {
    if (this.#forwarded.size > 0) this.#landed.remember(id, outcome);
    this.#landed.applied(id, outcome);
  }

  /** Call after a snapshot that ends at `last` has been restored. */
  passedOver(last: EntryId): void {
    this.#landed.passedOver(last);
  }

  /** Moves proposals that await a retry to the front of the queue. */
  tryAgain(): void {
    if (this.#retrying.length === 0) return;
    this.#gathered = [...this.#retrying, ...this.#gathered];
    this.#gatheredBytes += bytesOf(this.#retrying);
    this.#retrying = [];
    this.#parts.engine.wake();
  }

  /** Fails overdue proposals. */
  expire(now: number): void {
    this.tryAgain();
    const { engine, rejected } = this.#parts;
    const late = ({ waiter }: PendingProposal<Reply>): boolean => waiter.waits && waiter.deadline <= now;
    if (this.#gathered.some(late)) {
      const lead = leaderOf(engine.node);
      // Report `NoLeader` only if the proposals were not simply queued behind another batch.
      const isReached = O.isSome(lead) && (lead.value === engine.node.id || this.#forwarded.isAsked(lead.value));
      const reason = isReached ? "Aborted" : "NoLeader";
      for (const { waiter } of this.#gathered.filter(late)) waiter.reject(rejected(reason));
      this.#gathered = this.#gathered.filter(({ waiter }) => waiter.waits);
      this.#gatheredBytes = bytesOf(this.#gathered);
    }
    this.#landed.expire(now);
    for (const batch of this.#forwarded.batches) {
      for (const pending of batch) if (late(pending)) pending.waiter.reject({ type: "Timeout" });
    }
  }

  /** Rejects queued proposals, and fails submitted ones with an unknown outcome. */
  close(message: string): void {
    this.#closed = true;
    const gathered = [...this.#retrying, ...this.#gathered];
    this.#gathered = [];
    this.#retrying = [];
    for (const { waiter } of gathered) waiter.reject(this.#parts.rejected("Aborted"));
    for (const { waiter } of this.#forwarded.batches.flat()) waiter.reject({ type: "Unknown", message });
    this.#landed.close(message);
    for (const land of [...this.#landings.values()]) land(E.left("Aborted"));
  }

  /** Dequeues up to `maxBytes` of proposals, but at least one. */
  #take(mostBytes = Infinity): readonly PendingProposal<Reply>[] {
    const waiting = this.#gathered.filter(({ waiter }) => waiter.waits);
    const count = this.#gatheredBytes <= mostBytes ? waiting.length : countWithin(waiting, mostBytes);
    const batch = waiting.splice(0, count);
    this.#gathered = waiting;
    this.#gatheredBytes = bytesOf(waiting);
    for (const pending of batch) pending.term = this.#parts.engine.node.term;
    return batch;
  }

  #appendHere(entries: readonly Proposal[], land: (landing: Landing) => void): void {
    const ticket = this.#parts.ticket();
    this.#landings.set(ticket, land);
    this.#parts.engine.deliver({ type: "Propose", ticket, entries: this.#parts.stamp(entries) });
  }

  #land(ticket: Ticket, landing: Landing): boolean {
    const land = this.#landings.get(ticket);
    if (land === undefined) return false;
    this.#landings.delete(ticket);
    land(landing);
    return true;
  }

  async #forward(leader: NodeId, batch: readonly PendingProposal<Reply>[]): Promise<void> {
    if (batch.length === 0) return;
    this.#forwarded.add(batch, leader);
    if (this.#parts.tracer !== undefined) { for (const { trace } of batch) trace?.forwarded(leader); }
    const landing = await this.#parts.forward(leader, batch.map((pending) => pending.proposal));
    if (!this.#forwarded.delete(batch)) return; // already settled from the log
    this.#settle(batch, landing);
    this.#parts.engine.wake();
  }

  /** Settles batches whose leader was deposed and may never respond. */
  #leadersReplaced(batches: readonly Batch<Reply>[]): void {
    for (const batch of batches) {
      const landing: Option<Landing> = this.#forwarded.mayHaveLanded(batch) ? O.none : O.some(E.left("Replaced"));
      this.#forwarded.delete(batch);
      this.#settle(batch, landing);
    }
    if (batches.length > 0) this.tryAgain();
  }

  /** Handles the leader's response to a batch, or the lack of one. */
  #settle(batch: Batch<Reply>, landing: Option<Landing>): void {
    if (O.isNone(landing) || E.isRight(landing.value)) this.#mayHaveLanded(batch[batch.length - 1]);
    if (O.isNone(landing)) {
      const error: ProposeError = { type: "Unknown", message: "The leader did not answer." };
      for (const { waiter } of batch) waiter.reject(error);
    } else if (E.isLeft(landing.value)) {
      this.#tryLater(batch, landing.value.left);
    } else {
      const { index, term } = landing.value.right;
      for (let i = 0; i < batch.length; i++) this.#landed.add(batch[i], index + i, term);
    }
    if (this.#forwarded.size === 0) this.#landed.forgetRecent();
  }

  #mayHaveLanded({ order, term }: PendingProposal<Reply>): void {
    const last = this.#lastLanded;
    if (term > last.term) this.#lastLanded = { term, order };
    else if (term === last.term && order > last.order) last.order = order;
  }

  /** Schedules a retry if the rejection is transient and no later proposal has overtaken the batch. */
  #tryLater(batch: readonly PendingProposal<Reply>[], reason: WhyRejected): void {
    const isRetryable = RETRYABLE.has(reason) && !this.#closed;
    // Later entries of the same term were overwritten too, so they have not overtaken anything.
    const since = (batch[0]?.term ?? 0) + (reason === "Replaced" ? 1 : 0);
    const others = [this.#lastLanded, ...this.#forwarded.batches.map(([first]) => first)];
    const underWay = Math.max(0, ...others.filter(({ term }) => term >= since).map(({ order }) => order));
    for (const pending of batch) {
      if (!isRetryable || pending.order < underWay) pending.waiter.reject(this.#parts.rejected(reason));
      else if (pending.waiter.waits) {
        pending.term = 0;
        this.#retrying.push(pending);
      }
    }
    this.#retrying.sort((a, b) => a.order - b.order);
  }
}

/** Keeps a forwarded batch well below the transport's message and queue limits. */
const MOST_FORWARDED_BYTES = 4 * 1024 * 1024;

function bytesOf(pending: readonly PendingProposal<unknown>[]): number {
  return pending.reduce((sum, { proposal }) => sum + proposal.data.length, 0);
}

/** The length of the longest prefix within `maxBytes`, but at least 1. */
function countWithin(waiting: readonly PendingProposal<unknown>[], mostBytes: number): number {
  let bytes = 0;
  const end = waiting.findIndex(({ proposal }, i) => (bytes += proposal.data.length) > mostBytes && i > 0);
  return end < 0 ? waiting.length : end;
}

/** Rejections that end with the current election or leadership transfer. */
const RETRYABLE: ReadonlySet<WhyRejected> = new Set([
  "NoLeader",
  "ForwardingDisabled",
  "TransferInProgress",
  "SteppedDown",
  "NotAMember",
  "Replaced",
]);

function conclude(trace: ProposalTrace, answer: Either<ProposeError, unknown>): void {
  if (E.isRight(answer)) trace.applied();
  else trace.failed(answer.left.type === "Rejected" ? answer.left.reason : answer.left.type);
}
