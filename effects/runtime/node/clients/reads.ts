/**
 * The queue of linearizable reads. A batch of reads gets one read index from the leader (`leader/read_rounds.ts`),
 * waits until this node has applied that index, and then queries the local state machine.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Engine } from "../engine.ts";
import type { ExpiryBarrier } from "../leader/expiry_barrier.ts";
import { leaderOf } from "../leader/leader_of.ts";
import type { ReadIndexResult, ReadRounds } from "../leader/read_rounds.ts";
import type { ProposalRejected, ReadError, RequestOptions, WhyRejected } from "../raft_node.ts";
import { type Answer, deadlineOf, Waiter, type Waiting } from "./waiter.ts";

export interface ReadParts {
  readonly engine: Engine;
  readonly clock: Pick<Clock, "now">;
  /** The source of read indexes while this node leads. */
  readonly rounds: Pick<ReadRounds, "request" | "isInFlight" | "fail">;
  /** Requests a read index from a remote leader. */
  readonly ask: (leader: NodeId) => Promise<ReadIndexResult>;
  readonly expiry: Pick<ExpiryBarrier, "applied">;
  readonly rejected: (reason: WhyRejected) => ProposalRejected;
  /** Called with every error returned to a client. */
  readonly failed?: (error: ReadError) => void;
  readonly applied: () => number;
  readonly maxPending: number;
  readonly timeoutMs: () => number;
}

interface ReadBatch {
  readonly waiters: readonly Waiting<void>[];
  readonly leader: NodeId;
  /** The read index, or Infinity until the leader has named it. */
  index: number;
}

export class Reads {
  readonly #parts: ReadParts;
  #queue: Waiting<void>[] = [];
  readonly #batches = new Set<ReadBatch>();
  /** The batch that awaits a remote leader's response. */
  #forwarded: ReadBatch | null = null;
  /** Set after a remote request fails, to delay the retry until the next tick. */
  #isBackingOff = false;
  #isClosed = false;
  #size = 0;
  readonly #settled = (): void => void this.#size--;

  constructor(parts: ReadParts) {
    this.#parts = parts;
  }

  /** The number of pending reads. */
  get size(): number {
    return this.#size;
  }

  get hasQueued(): boolean {
    return this.#queue.length > 0;
  }

  /** Resolves once the local state reflects every write acknowledged before the call. Failures are not journaled. */
  ready(options: RequestOptions): Promise<Either<ReadError, void>> {
    return this.#enqueue(options, () => E.right(undefined));
  }

  /** Like `ready`, but calls `read` at that point and resolves with its result. */
  whenReady<A>(options: RequestOptions, read: () => Answer<A>): Promise<Either<ReadError, A>> {
    return this.#enqueue(options, read, this.#parts.failed);
  }

  /** Requests a read index for the queued reads, unless a request is in flight. */
  flush(): void {
    const { ask, engine: { node }, rounds } = this.#parts;
    if (this.#queue.length === 0 && this.#forwarded === null) return;
    const leader = O.toNullable(leaderOf(node));
    if (leader === null) return;
    // A deposed leader may never respond.
    if (this.#forwarded !== null && this.#forwarded.leader !== leader) {
      this.#settle(this.#forwarded, E.left("SteppedDown"));
    }
    const isLocal = node.role === "leader";
    if (isLocal ? rounds.isInFlight : this.#forwarded !== null || this.#isBackingOff || leader === node.id) return;
    const waiters = this.#queue;
    const batch: ReadBatch = { waiters, leader, index: Infinity };
    this.#queue = [];
    this.#batches.add(batch);
    if (isLocal) {
      const prepare = (): void => waiters.forEach((waiter) => waiter.prepare());
      return rounds.request({ settle: (result) => this.#settle(batch, result), prepare, count: waiters.length });
    }
    this.#forwarded = batch;
    void ask(leader).then((result) => {
      if (this.#forwarded !== batch) return;
      this.#isBackingOff = E.isLeft(result);
      this.#settle(batch, result);
    });
  }

  /** Call between apply batches. */
  applied(index: number): void {
    this.#parts.expiry.applied();
    this.#serveUpTo(index);
  }

  #serveUpTo(index: number): void {
    for (const batch of this.#batches) {
      if (batch.index > index) continue;
      this.#batches.delete(batch);
      for (const waiter of batch.waiters) waiter.resolve();
    }
  }

  /** Times out overdue reads and drops abandoned ones. */
  expire(now: number): void {
    this.#isBackingOff = false;
    for (const waiter of this.#waiters()) if (waiter.deadline <= now) waiter.reject({ type: "Timeout" });
    this.#queue = this.#queue.filter(({ waits }) => waits);
    for (const batch of this.#batches) if (!batch.waiters.some(({ waits }) => waits)) this.#batches.delete(batch);
  }

  close(message: string): void {
    this.#isClosed = true;
    for (const waiter of this.#waiters()) waiter.reject({ type: "Unknown", message });
    this.#parts.rounds.fail("Aborted");
  }

  #enqueue<A>(
    options: RequestOptions,
    read: () => Answer<A>,
    failed?: ReadParts["failed"],
  ): Promise<Either<ReadError, A>> {
    const { clock, engine, maxPending, rejected, rounds, timeoutMs } = this.#parts;
    if (this.#isClosed) return Promise.resolve(E.left(rejected("Aborted")));
    const waiter = new Waiter<void, A>(deadlineOf(clock, options, timeoutMs()), read, failed).abortWith(
      options,
      timedOut,
    );
    if (this.#size >= maxPending) waiter.reject(rejected("Overloaded"));
    if (!waiter.waits) return waiter.answered;
    this.#size++;
    waiter.whenSettled(this.#settled);
    this.#queue.push(waiter);
    // A request in flight wakes the engine when it completes.
    if (!rounds.isInFlight && this.#forwarded === null) engine.wake();
    return waiter.answered;
  }

  #settle(batch: ReadBatch, result: ReadIndexResult): void {
    if (this.#forwarded === batch) this.#forwarded = null;
    if (E.isRight(result)) {
      batch.index = result.right;
      this.#serveUpTo(this.#parts.applied());
    } else {
      this.#batches.delete(batch);
      for (const waiter of batch.waiters) waiter.discardPrepared();
      this.#queue = [...batch.waiters.filter(({ waits }) => waits), ...this.#queue];
    }
    if (this.#queue.length > 0) this.#parts.engine.wake();
  }

  #waiters(): readonly Waiting<void>[] {
    return [this.#queue, ...Array.from(this.#batches, ({ waiters }) => waiters)].flat();
  }
}

function timedOut(): ReadError {
  return { type: "Timeout" };
}
