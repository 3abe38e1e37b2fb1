// The queue of linearizable reads. A batch of reads gets one read index from the leader (`ReadRounds`),
// waits until this node has applied that index and expired what was due (`time.ts`), and then queries the local state machine.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { type Clock, turnTime } from "../../../base/clock/clock.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import { deadlineOf, leaderOf, type NodeContext } from "../state/engine.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { ReadError, RequestOptions } from "../contract/raft_node.ts";
import type { Requests } from "./requests.ts";
import { type Answer, Waiter, type Waiting } from "../state/waiter.ts";
import type { ExpiryBarrier } from "./expiry_barrier.ts";
import type { ReadIndexResult, ReadRounds } from "./read_rounds.ts";

interface ReadParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly expiry: ExpiryBarrier;
  readonly requests: Requests;
  readonly rounds: ReadRounds;
  readonly rpc: PeerClient;
}

interface ReadBatch {
  readonly waiters: readonly Waiting<void>[];
  readonly leader: NodeId;
  /** The read index, or Infinity until the leader has named it. */
  index: number;
  /** The log time up to which data must have expired before the reads run, or 0 if they need not wait for that. */
  time: number;
}

export class Reads {
  readonly #parts: ReadParts;
  readonly #clock: Pick<Clock, "now">;
  #queue: Waiting<void>[] = [];
  readonly #batches = new Set<ReadBatch>();
  /** The batch that awaits a remote leader's response. */
  #forwarded: ReadBatch | null = null;
  /** The term in which a request to a remote leader has failed. In that term, the retry waits for the next tick. */
  #failedTerm = 0;
  #isClosed = false;
  #size = 0;
  readonly #settled = (): void => {
    this.#size--;
  };

  constructor(parts: ReadParts) {
    this.#parts = parts;
    this.#clock = turnTime(parts.clock);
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
    return this.#enqueue(options, read, this.#parts.requests.readFailed);
  }

  /** Requests a read index for the queued reads, unless a request is in flight. */
  flush(): void {
    const { engine: { node }, rounds } = this.#parts;
    if (this.#queue.length === 0 && this.#forwarded === null) return;
    const leader = O.toNullable(leaderOf(node));
    if (leader === null) return;
    // A deposed leader may never respond.
    if (this.#forwarded !== null && this.#forwarded.leader !== leader) {
      this.#settle(this.#forwarded, E.left("SteppedDown"));
    }
    if (node.role === "leader") {
      if (!rounds.isInFlight) this.#confirmLocally(this.#takeBatch(leader));
      return;
    }
    const isBackingOff = this.#failedTerm === node.term;
    if (this.#forwarded === null && !isBackingOff && leader !== node.id) this.#forward(this.#takeBatch(leader));
  }

  #takeBatch(leader: NodeId): ReadBatch {
    const batch: ReadBatch = { waiters: this.#queue, leader, index: Infinity, time: 0 };
    this.#queue = [];
    this.#batches.add(batch);
    return batch;
  }

  #confirmLocally(batch: ReadBatch): void {
    const { waiters } = batch;
    const prepare = (): void => waiters.forEach((waiter) => waiter.prepare());
    this.#parts.rounds.request({ settle: (result) => this.#settle(batch, result), prepare, count: waiters.length });
  }

  #forward(batch: ReadBatch): void {
    const { term } = this.#parts.engine.node;
    this.#forwarded = batch;
    void this.#askLeader(batch.leader).then((result) => {
      if (this.#forwarded !== batch) return; // Another leader has been elected meanwhile.
      this.#failedTerm = E.isLeft(result) ? term : 0;
      this.#settle(batch, result);
    });
  }

  async #askLeader(leader: NodeId): Promise<ReadIndexResult> {
    const { engine: { node: { id, term } }, rpc, settings } = this.#parts;
    const request = { type: "ReadPoint", witness: { id, term } } as const;
    // The timeout is short because later reads queue behind this request, and a retry is harmless.
    const response = await rpc.ask(leader, request, { timeoutMs: settings.electionMs });
    return O.isNone(response) ? E.left("NoLeader") : response.value;
  }

  /** Call between apply batches. */
  applied(index: number): void {
    this.#serveUpTo(index);
  }

  #serveUpTo(index: number): void {
    const { applier, expiry } = this.#parts;
    // A barrier promises a state that may be read, and `/ready` relies on that.
    if (applier.isWithheld) return;
    const isBetweenBatches = applier.dequeued === applier.index;
    for (const batch of this.#batches) {
      if (batch.index > index) continue;
      const hasExpired = batch.time <= 0 || (isBetweenBatches && expiry.hasReached(batch.time));
      if (!hasExpired) continue;
      this.#batches.delete(batch);
      for (const waiter of batch.waiters) waiter.resolve();
    }
  }

  /** Ends the wait after a failed request, because a connection has opened. */
  retry(): void {
    this.#failedTerm = 0;
    if (this.hasQueued) this.#parts.engine.wake();
  }

  /** Times out overdue reads and drops abandoned ones. */
  expire(now: number): void {
    this.#failedTerm = 0;
    if (this.#queue.length === 0 && this.#batches.size === 0) return;
    for (const waiter of this.#waiters()) if (waiter.deadline <= now) waiter.reject({ type: "Timeout" });
    this.#queue = this.#queue.filter(({ waits }) => waits);
    for (const batch of this.#batches) if (!batch.waiters.some(({ waits }) => waits)) this.#batches.delete(batch);
    const { applier, expiry } = this.#parts;
    expiry.tick();
    this.#serveUpTo(applier.index); // asks again for a timestamp that was lost
  }

  close(message: string): void {
    this.#isClosed = true;
    for (const waiter of this.#waiters()) waiter.reject({ type: "Unknown", message });
    this.#parts.rounds.fail("Aborted");
  }

  #enqueue<A>(
    options: RequestOptions,
    read: () => Answer<A>,
    failed?: (error: ReadError) => void,
  ): Promise<Either<ReadError, A>> {
    const { applier, engine, requests: { rejected, timeoutMs }, rounds, settings } = this.#parts;
    if (this.#isClosed) return Promise.resolve(E.left(rejected("Aborted")));
    if (applier.dispute !== null) return Promise.resolve(E.left(rejected("Aborted", applier.dispute)));
    const waiter = new Waiter<void, A>(deadlineOf(this.#clock, options, timeoutMs), read, failed).abortWith(
      options,
      timedOut,
    );
    if (this.#size >= settings.maxWaiting) {
      waiter.reject(rejected("Overloaded", `The pending reads are at maxWaiting (${settings.maxWaiting}).`));
    }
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
      batch.index = result.right.index;
      batch.time = result.right.time;
      this.#serveUpTo(this.#parts.applier.index);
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
