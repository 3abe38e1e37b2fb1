// Groups a client's commands, or its queries, into HTTP requests. If the node accepts batches (`batch_format.ts`),
// concurrent calls with the same token share one request, because a request costs far more than the command in it.
// `delivery.ts` sends the requests.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { withAnySignal } from "../../base/abortable.ts";
import { type Cancel, wait } from "../../base/clock/clock.ts";
import { groupBy } from "../../base/group_by.ts";
import type { ClientError } from "./attempt.ts";
import { MAX_BATCH_ITEMS } from "./batch_format.ts";
import { errorOf, NO_ATTEMPTS } from "./attempt_history.ts";
import { type BatcherParts, type Call, type CallHeaders, Delivery, type Item, type RequestKind } from "./delivery.ts";

const MAX_BATCH_BYTES = 256 * 1024;

/** The calls of a batch share the earliest deadline, so theirs must be this close to it. */
const MAX_DEADLINE_SPREAD_MS = 100;

/** With this many requests in flight, calls accumulate until one completes or the linger time ends. */
const MAX_EAGER_REQUESTS = 2;

/** The linger time doubles with each request in flight. It ends, so that a hung node does not hold back later calls. */
const LINGER_MS = { first: 2, max: 100 };

/** Further calls wait, because a burst of many thousand connections would make all of them time out. */
const MAX_REQUESTS = 1_024;

/** With fewer concurrent calls, the cost of their requests does not explain a timeout. */
const MIN_BURST = 8;

const BATCHES_HINT = "Each of this client's concurrent calls took its own HTTP request. To let them share requests, " +
  "pass `batches: true` to `clientHandler` on every node.";

export class Batcher {
  readonly #parts: BatcherParts;
  readonly #delivery: Delivery;
  /** The calls that wait for the next batch. */
  #queue: Call[] = [];
  /** The number of requests in flight. */
  #inFlight = 0;
  /** One for each call that waits for a request to end. Aborting it resumes the call. */
  readonly #waitingCalls = new Set<AbortController>();
  #isFlushScheduled = false;
  #cancelLinger: Cancel | null = null;

  constructor(kind: RequestKind, parts: BatcherParts) {
    this.#parts = parts;
    this.#delivery = new Delivery(kind, parts);
  }

  /** Resolves with the response body or an error within `timeoutMs`. */
  async send(
    body: Bytes,
    headers: CallHeaders,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<Either<ClientError, Bytes>> {
    const { sender } = this.#parts;
    const othersBefore = this.#inFlight + this.#waitingCalls.size;
    const result = await this.#enqueue(body, headers, timeoutMs, signal);
    if (E.isRight(result) || signal?.aborted || sender.closed.aborted) return result;
    // A burst of calls that times out without batches gets a hint in its error.
    if (sender.accepts("batches")) return result;
    const error = result.left;
    const isTimeout = error.type === "Timeout" || (error.type === "Rejected" && error.reason === "Aborted");
    const isBurst = Math.max(othersBefore, this.#inFlight + this.#waitingCalls.size) >= MIN_BURST;
    return isTimeout && isBurst ? E.left({ ...error, message: `${error.message} ${BATCHES_HINT}` }) : result;
  }

  /** A call with its own idempotency key never waits, and is sent alone. */
  async #enqueue(
    body: Bytes,
    headers: CallHeaders,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<Either<ClientError, Bytes>> {
    const { clock, sender } = this.#parts;
    const deadline = clock.now() + timeoutMs;
    const hasOwnKey = headers["idempotency-key"] !== undefined;
    if (!hasOwnKey && (this.#inFlight >= MAX_REQUESTS || this.#waitingCalls.size > 0)) {
      const resume = new AbortController();
      this.#waitingCalls.add(resume);
      await withAnySignal([resume.signal, signal], (stop) => wait(timeoutMs, clock, stop));
      this.#waitingCalls.delete(resume);
    }
    return await new Promise((settle) => {
      const call: Call = { body, headers, deadline, signal, settle };
      if (hasOwnKey) {
        void this.#delivery.sendAlone({ call, number: 1 }, {});
        return;
      }
      // Short timeouts leave no time to linger.
      const isAlone = body.length > MAX_BATCH_BYTES || deadline - clock.now() < 2 * LINGER_MS.max;
      if (isAlone || !sender.accepts("batches")) {
        void this.#submit([call]);
        return;
      }
      this.#queue.push(call);
      this.#scheduleFlush();
    });
  }

  /** Sends the queued calls now. After the sender is closed, this rejects them. */
  flush(): void {
    this.#cancelLinger?.();
    this.#cancelLinger = null;
    const calls = this.#queue.sort((a, b) => a.deadline - b.deadline);
    this.#queue = [];
    for (const sameToken of groupBy(calls, ({ headers }) => headers.authorization).values()) {
      for (const batch of splitIntoBatches(sameToken)) void this.#submit(batch);
    }
  }

  /** A microtask lets the callers that one response has woken share the next request. */
  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    if (this.#inFlight < MAX_EAGER_REQUESTS || this.#parts.sender.closed.aborted) {
      this.#isFlushScheduled = true;
      return queueMicrotask(() => {
        this.#isFlushScheduled = false;
        this.flush();
      });
    }
    const lingerMs = Math.min(LINGER_MS.first * 2 ** (this.#inFlight - MAX_EAGER_REQUESTS), LINGER_MS.max);
    this.#cancelLinger ??= this.#parts.clock.after(lingerMs, () => this.flush());
  }

  /** Sends the calls in one request. */
  async #submit(calls: readonly Call[]): Promise<void> {
    const identity = this.#delivery.identify(calls.length);
    const items = calls.map((call, i): Item => ({ call, number: i + 1 }));
    this.#inFlight++;
    await (items.length === 1
      ? this.#delivery.sendAlone(items[0], identity)
      : this.#delivery.sendBatch(items, identity));
    this.#inFlight--;
    this.#delivery.release(identity, calls.length);
    if (this.#queue.length > 0) this.#scheduleFlush();
    this.#resumeWaitingCalls();
  }

  #resumeWaitingCalls(): void {
    for (const resume of this.#waitingCalls) {
      if (this.#inFlight >= MAX_REQUESTS) return;
      this.#waitingCalls.delete(resume);
      resume.abort();
      if (!this.#parts.sender.accepts("batches")) return; // in batches, all waiting calls fit
    }
  }
}

/** Splits calls that are sorted by deadline. A call that was aborted in the queue is rejected instead. */
function* splitIntoBatches(calls: readonly Call[]): Generator<readonly Call[]> {
  let batch: Call[] = [];
  let bytes = 0;
  for (const call of calls) {
    if (call.signal?.aborted) {
      call.settle(E.left(errorOf(NO_ATTEMPTS, "Timeout")));
      continue;
    }
    const isFull = batch.length === MAX_BATCH_ITEMS || bytes + call.body.length > MAX_BATCH_BYTES;
    if (batch.length > 0 && (isFull || call.deadline - batch[0].deadline > MAX_DEADLINE_SPREAD_MS)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(call);
    bytes += call.body.length;
  }
  if (batch.length > 0) yield batch;
}
