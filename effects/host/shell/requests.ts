// Keeps a host's requests until they have their outcome: it forms batches (`batch.ts`), resumes their procedures, and enforces
// limits and deadlines.
//
// Batches become ready in the order in which they have joined a queue, so a turn resumes only the first of each, however many
// are waiting.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { E, O } from "../../../core/fp_ts.ts";
import type { SignalUse } from "../../../core/host/forwarding/overload.ts";
import { MAX_WAITING } from "../../../core/host/forwarding/protocol.ts";
import type { Ticket } from "../../../core/message.ts";
import { systemClock } from "../../base/clock/clock.ts";
import { FutileWorkWatch } from "../../base/futile_work.ts";
import { decodeRequestOptions, type OptionTable } from "../../base/options/decode.ts";
import { NON_NEGATIVE, SIGNAL } from "../../base/options/types.ts";
import { reasonOf } from "../../base/reason.ts";
import type { HostFailure, HostLeader, HostRequestOptions } from "./api.ts";
import type { Select } from "./copies.ts";
import { Deadline, type Limits } from "./deadlines.ts";
import { failure, FAILURES, invalid, MESSAGES, type Outcome } from "./failures.ts";
import type { Settings } from "./settings.ts";
import {
  type Batch,
  finishAll,
  newBatch,
  type Procedure,
  type Request,
  type Submit,
  type Wait,
  WAITS,
} from "./batch.ts";

const MAX_BATCH_REQUESTS = 1_000;
const MAX_BATCH_BYTES = 100_000;

const REQUEST_OPTIONS: OptionTable<HostRequestOptions> = { timeoutMs: NON_NEGATIVE, signal: SIGNAL };

/** What the requests need from their host. */
interface RequestHost {
  leader(): O.Option<HostLeader>;
  /** False while the guard doubts the state. */
  isServing(): boolean;
  /** Whether the results of requests must wait for a comparison of the states. */
  isHolding(): boolean;
  /** The last error of `send`. */
  sendFailure(): { readonly cause: unknown } | undefined;
  /** Whether proposals and reads wait only in case this removed node is added again. */
  isProbablyRemoved(): boolean;
  /** Asks for a turn after the caller's other requests, so that those share a batch. */
  requestTurn(): void;
}

const copyLeader = O.map((leader: HostLeader): HostLeader => ({ ...leader }));

export class Requests {
  /** The ticks since the start. */
  ticks = 0;
  readonly futileWork: FutileWorkWatch = new FutileWorkWatch();
  readonly #settings: Settings;
  readonly #host: RequestHost;
  readonly #queues: ReadonlyMap<Wait, Map<Batch, Procedure<unknown>>> = new Map(WAITS.map((wait) => [wait, new Map()]));
  /** Each turn visits these, and an array is faster to iterate than a `Map`. */
  readonly #queuesInOrder = [...this.#queues].map(([wait, queue]) => ({ wait, queue }));
  /** When each signal was first used, and how often, from which forwarding guesses its deadline (`overload.ts`). */
  readonly #signals = new WeakMap<AbortSignal, { readonly firstTick: number; calls: number }>();
  /** The requests that have left their batch, and whose results the guard holds back. */
  readonly #held = new Map<Request, Outcome<unknown>>();
  readonly #defaultTimeoutMs: number;
  readonly #maxBatchBytes: number;
  /** Requests that are made together with the same limits share this timer. */
  #lastDeadline?: Deadline<Request>;
  #lastTicket = 0;
  /** The number of requests in all batches, and the size of their commands. */
  #count = 0;
  #bytes = 0;
  #isStopped = false;

  constructor(settings: Settings, host: RequestHost) {
    this.#settings = settings;
    this.#host = host;
    this.#defaultTimeoutMs = Math.max(5 * settings.raft.electionTick * settings.tickMs, 5_000);
    // A forwarded batch is one message.
    this.#maxBatchBytes = settings.forward ? settings.raft.maxSizePerMsg : MAX_BATCH_BYTES;
  }

  /** Returns a function whose calls share one procedure, until that procedure closes its batch or the batch is full. */
  submitter<A>(procedure: (batch: Batch) => Procedure<unknown>, { needsState = false } = {}): Submit<A> {
    let batch: Batch | undefined;
    return (options, encode, select) => {
      const data = this.#validate(needsState, options, encode);
      if (E.isLeft(data)) return Promise.resolve(this.#complete(data, "open"));
      if (batch === undefined || !this.#hasRoom(batch, data.right)) {
        batch = newBatch(this.newTicket(), { needsState });
        this.#queues.get(batch.wait)?.set(batch, procedure(batch));
        this.#host.requestTurn();
      }
      if (options?.signal !== undefined) this.#countCall(options.signal);
      return this.#wait(batch, data.right, select, this.#deadlineFor(options));
    };
  }

  newTicket(): Ticket {
    return ++this.#lastTicket;
  }

  /** The size of the commands whose callers are waiting. */
  get bytes(): number {
    return this.#bytes;
  }

  useOf(signal: AbortSignal): SignalUse {
    const { calls = 0, firstTick = this.ticks } = this.#signals.get(signal) ?? {};
    return { age: this.ticks - firstTick, calls };
  }

  countWaiting(wait: Wait): number {
    return this.#queues.get(wait)?.size ?? 0;
  }

  /** Fills the first batch of a queue from the later ones. Requests that have ended would otherwise leave gaps in a message. */
  refill(first: Batch): void {
    for (const later of this.#queues.get(first.wait)?.keys() ?? []) {
      if (later === first) continue;
      for (const request of later.requests) {
        if (!this.#hasRoom(first, request.data)) return;
        this.#leaveBatch(request);
        this.#joinBatch(request, first);
      }
    }
  }

  /** Call once in each turn. */
  resume(): void {
    if (this.#count === 0) return;
    for (const { queue, wait } of this.#queuesInOrder) {
      if (queue.size === 0) continue;
      for (const [batch, procedure] of queue) {
        const { done, value } = procedure.next();
        if (done) finishAll(batch, value);
        else if (batch.requests.size === 0) continue;
        else if (value !== wait) this.#move(batch, procedure, value);
        else if (wait !== "next turn") break; // the later batches of this queue cannot be ready either
      }
    }
  }

  /** Call at the end of each turn. */
  releaseHeld(): void {
    if (this.#held.size === 0 || this.#host.isHolding()) return;
    for (const [request, outcome] of this.#held) request.finish(outcome);
  }

  stop(): void {
    this.#isStopped = true;
    for (const request of this.#held.keys()) request.finish(failure("Stopped"));
    const batches = [...this.#queues.values()].flatMap((queue) => [...queue.keys()]);
    for (const batch of batches.sort((a, b) => a.ticket - b.ticket)) finishAll(batch, failure("Stopped"));
  }

  #countCall(signal: AbortSignal): void {
    const known = this.#signals.get(signal);
    if (known === undefined) this.#signals.set(signal, { firstTick: this.ticks, calls: 1 });
    else known.calls++;
  }

  #move(batch: Batch, procedure: Procedure<unknown>, wait: Wait): void {
    this.#queues.get(batch.wait)?.delete(batch);
    this.#queues.get(wait)?.set(batch, procedure);
    batch.wait = wait;
  }

  #validate(needsState: boolean, options?: HostRequestOptions, encode?: () => Bytes): Outcome<Bytes> {
    if (this.#isStopped) return failure("Stopped");
    if (needsState && !this.#host.isServing()) return failure("Suspended");
    try {
      if (options !== undefined) checkOptions(options);
      const data = encode?.() ?? NO_BYTES;
      if (data.length > MAX_WAITING.bytes) {
        throw new RangeError(`A command must be at most ${MAX_WAITING.bytes} bytes, got ${data.length}.`);
      }
      if (options?.signal?.aborted) return failure("Aborted");
      if (this.#count >= MAX_WAITING.count) return FAILURES.TooManyRequests;
      return this.#bytes + data.length > MAX_WAITING.bytes ? FAILURES.TooManyBytes : E.right(data);
    } catch (error) {
      return invalid(reasonOf(error));
    }
  }

  #deadlineFor({ signal, timeoutMs }: HostRequestOptions = {}): Deadline<Request> {
    const hasOnlySignal = signal !== undefined && timeoutMs === undefined;
    const limits: Limits = { signal, timeoutMs: timeoutMs ?? this.#defaultTimeoutMs, hasOnlySignal };
    if (this.#lastDeadline?.accepts(limits)) return this.#lastDeadline;
    const earlierFailure = this.#host.sendFailure();
    this.#lastDeadline = new Deadline(this.#settings.clock, limits, (request, type) => {
      if (request.data.length > 0) this.futileWork.givenUp++;
      request.finish(type === "Timeout" ? this.#timeoutOf(request, earlierFailure) : E.left({ type }));
      this.#host.requestTurn(); // another batch may have waited for this one
    });
    // A user's clock need not tell the time. And sharing costs a second timer, which does not pay for a single caller.
    if (this.#settings.clock === systemClock && this.#count > 0) this.#lastDeadline.openBriefly();
    return this.#lastDeadline;
  }

  /** `earlierFailure` is the last error of `send` from before the request. */
  #timeoutOf({ batch }: Request, earlierFailure: unknown): Outcome<never> {
    const isUnsent = batch.wait === "proposals sendable" || batch.wait === "reads sendable";
    if (isUnsent && this.#host.isProbablyRemoved()) return FAILURES.Removed;
    const sendFailure = this.#host.sendFailure();
    return E.left(sendFailure === earlierFailure ? { type: "Timeout" } : { type: "Timeout", ...sendFailure });
  }

  /** Adds a request to the batch, and returns the caller's promise. */
  #wait<A>(batch: Batch, data: Bytes, select: Select | undefined, deadline: Deadline<Request>): ReturnType<Submit<A>> {
    return new Promise((resolve) => {
      const finish = (result: Outcome<A>): void => {
        const outcome = this.#settle(request, result);
        if (outcome === null) return;
        deadline.remove(request);
        resolve(this.#complete(outcome, request.batch.phase));
      };
      const request: Request = { data, select, limits: deadline.limits, madeAt: this.ticks, batch, finish };
      deadline.add(request);
      this.#joinBatch(request, batch);
    });
  }

  /**
   * Returns the outcome for the caller, or null if the request has ended before or is held back. A reply or a read shows the
   * state, so the guard may turn it into a failure, or hold it. It then comes here again, from `releaseHeld` or at its deadline.
   */
  #settle<A>(request: Request, result: Outcome<A>): Outcome<A> | null {
    const { batch } = request;
    const wasHeld = this.#held.size > 0 && this.#held.delete(request);
    if (!wasHeld && !batch.requests.has(request)) return null;
    const showsState = batch.needsState && E.isRight(result);
    const outcome = showsState && !this.#host.isServing() ? failure("Suspended") : result;
    if (!wasHeld) {
      this.#leaveBatch(request);
      this.futileWork.hasReplied ||= request.data.length > 0 && E.isRight(outcome);
      batch.onFinish?.(request, outcome);
    }
    if (!showsState || !this.#host.isHolding()) return outcome;
    this.#held.set(request, result);
    return null;
  }

  /** A batch whose requests have all ended has no procedure any more. */
  #hasRoom({ bytes, phase, requests: { size } }: Batch, data: Bytes): boolean {
    return phase === "open" && size > 0 && size < MAX_BATCH_REQUESTS && bytes + data.length <= this.#maxBatchBytes;
  }

  #joinBatch(request: Request, batch: Batch): void {
    request.batch = batch;
    batch.requests.add(request);
    batch.bytes += request.data.length;
    this.#count++;
    this.#bytes += request.data.length;
  }

  #leaveBatch(request: Request): void {
    const { batch, data } = request;
    batch.requests.delete(request);
    batch.bytes -= data.length;
    this.#count--;
    this.#bytes -= data.length;
    if (batch.requests.size === 0) this.#queues.get(batch.wait)?.delete(batch);
  }

  /** Adds to a failure what the caller needs to know: whether it may take effect, the leader, and a message. */
  #complete<A>(outcome: Outcome<A>, phase: Batch["phase"]): E.Either<HostFailure, A> {
    if (E.isRight(outcome)) return outcome;
    const { type, ...details } = phase === "confirming" ? { type: "Unconfirmed" as const } : outcome.left;
    const mayTakeEffect = phase === "submitted" || phase === "confirming";
    const leader = copyLeader(this.#host.leader());
    return E.left({ type, mayTakeEffect, leader, message: MESSAGES[type], ...details });
  }
}

function checkOptions(options: HostRequestOptions): void {
  if (SIGNAL.is(options)) throw new TypeError("Pass the signal as { signal }.");
  decodeRequestOptions(options, REQUEST_OPTIONS);
}
