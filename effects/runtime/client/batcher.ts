// Sends a client's commands, or its queries. If the node accepts batches (`batch_format.ts`), concurrent calls with the
// same token share one HTTP request, because a request costs far more than the command in it.
//
// A retry must not apply a command twice. A client's first commands carry idempotency keys, which need no preparation.
// But the cluster keeps each key for 50 seconds, so a client that keeps writing switches to sessions (thesis §6.3): a
// session takes constant space, because each request acknowledges the replies of the previous one. A session serves one
// command or batch at a time, so acknowledgements cannot overtake a retry.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { withAnySignal } from "../../base/abortable.ts";
import { type Cancel, type Clock, wait } from "../../base/clock/clock.ts";
import { groupBy } from "../../base/group_by.ts";
import { type Random, randomName } from "../../base/random/random.ts";
import { type ClientError, failureOf, type NodeRequest } from "./attempt.ts";
import { type BatchItem, decodeBatch, DEFERRED, encodeBatch, MAX_BATCH_ITEMS } from "./batch_format.ts";
import type { RetryingSender } from "./retrying_sender.ts";
import { type AttemptHistory, errorOf, NO_ATTEMPTS, recordFailure } from "./attempt_history.ts";

/** The kind of request that one batcher sends. */
export interface RequestKind {
  readonly path: "propose" | "read";
  readonly parameters: Readonly<Record<string, string>>;
}

interface BatcherParts {
  readonly sender: RetryingSender;
  readonly clock: Pick<Clock, "now" | "after">;
  readonly random: Random;
}

/** The headers of a single request. They are a plain object, because `Headers` for each call of a batch would be slow. */
export interface CallHeaders {
  readonly "content-type": string;
  readonly accept: string;
  readonly authorization?: string;
  /** The caller's own key. */
  readonly "idempotency-key"?: string;
}

/** A command or query that a caller waits for. */
interface Call {
  readonly body: Bytes;
  readonly headers: CallHeaders;
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
  /** Only the first result counts. */
  readonly settle: (result: Either<ClientError, Bytes>) => void;
}

/** A call in a batch. Its number stays the same in every retry, because it identifies the command. */
interface Item {
  readonly call: Call;
  readonly number: number;
}

interface Session {
  readonly name: string;
  /** The sequence number of the last command that has ended. */
  acknowledged: number;
  /** Set once a node has refused the session. */
  isLost?: true;
}

/** How nodes recognize a repeated command: by its place in the session if there is one, otherwise by the key. */
interface Identity {
  /** Absent for queries. */
  readonly key?: string;
  /** `new` asks the node to open a session for later requests. */
  readonly session?: Session | "new";
}

const MAX_BATCH_BYTES = 256 * 1024;

/** The calls of a batch share the earliest deadline, so theirs must be this close to it. */
const MAX_DEADLINE_SPREAD_MS = 100;

/** With this many requests in flight, calls accumulate until one completes or the linger time ends. */
const MAX_EAGER_REQUESTS = 2;

/** The linger time doubles with each request in flight. It ends, so that a hung node does not hold back later calls. */
const LINGER_MS = { first: 2, max: 100 };

/** A client opens a session after this many commands. Short-lived clients never need one. */
const COMMANDS_BEFORE_SESSION = 64;

/** Further calls wait, because a burst of many thousand connections would make all of them time out. */
const MAX_REQUESTS = 1_024;

/** With fewer concurrent calls, the cost of their requests does not explain a timeout. */
const MIN_BURST = 8;

const BATCHES_HINT = "Each of this client's concurrent calls took its own HTTP request. To let them share requests, " +
  "pass `batches: true` to `clientHandler` on every node.";

export class Batcher {
  readonly #kind: RequestKind;
  readonly #parts: BatcherParts;
  #queue: Call[] = [];
  #inFlight = 0;
  /** One for each call that waits for a request to end. Aborting it resumes the call. */
  readonly #waitingCalls = new Set<AbortController>();
  #isFlushScheduled = false;
  #cancelLinger: Cancel | null = null;
  #commandCount = 0;
  readonly #idleSessions: Session[] = [];

  constructor(kind: RequestKind, parts: BatcherParts) {
    this.#kind = kind;
    this.#parts = parts;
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
    if (E.isRight(result) || signal?.aborted || sender.closed.aborted || sender.accepts("batches")) return result;
    const error = result.left;
    const isTimeout = error.type === "Timeout" || (error.type === "Rejected" && error.reason === "Aborted");
    const isBurst = Math.max(othersBefore, this.#inFlight + this.#waitingCalls.size) >= MIN_BURST;
    return isTimeout && isBurst ? E.left({ ...error, message: `${error.message} ${BATCHES_HINT}` }) : result;
  }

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
        void this.#sendAlone({ call, number: 1 }, {});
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

  async #submit(calls: readonly Call[]): Promise<void> {
    const isWrite = this.#kind.path === "propose";
    if (isWrite) this.#commandCount += calls.length;
    const keepsWriting = isWrite && this.#commandCount > COMMANDS_BEFORE_SESSION;
    const session = keepsWriting && this.#parts.sender.accepts("sessions")
      ? this.#idleSessions.pop() ?? "new"
      : undefined;
    const identity: Identity = isWrite ? { key: randomName(this.#parts.random, 16), session } : {};
    const items = calls.map((call, i): Item => ({ call, number: i + 1 }));
    this.#inFlight++;
    await (items.length === 1 ? this.#sendAlone(items[0], identity) : this.#sendBatch(items, identity));
    this.#inFlight--;
    if (typeof session === "object" && !session.isLost) {
      this.#keepSession(session.name, session.acknowledged + calls.length);
    }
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

  async #sendAlone(item: Item, identity: Identity, before = NO_ATTEMPTS): Promise<void> {
    const { call, number } = item;
    const { key, session } = identity;
    const request = this.#request(call, identity, typeof session === "object" ? { number: String(number) } : {});
    const sent = await this.#parts.sender.send(request, call.deadline, call.signal, before);
    const { history, result } = sent;
    if (E.isRight(result)) {
      if (session === "new" && result.right.session !== "") this.#keepSession(result.right.session, 0);
      return call.settle(E.right(result.right.body));
    }
    if (session === "new" && sent.isRefused) return await this.#sendAlone(item, { key }, history);
    if (typeof session === "object" && (sent.isRefused || history.last.reason === "SessionExpired")) {
      session.isLost = true;
      // Only the session can recognize a command that may have been applied in it.
      if (history.uncertainSince === Infinity) return await this.#sendAlone(item, { key });
    }
    call.settle(result);
  }

  /** Settles every call. If a response has final results for only some calls, the next round repeats the others. */
  async #sendBatch(items: readonly Item[], { key, session }: Identity): Promise<void> {
    const { clock, sender } = this.#parts;
    const [{ call: first }] = items;
    let history = NO_ATTEMPTS;
    const { signal, stopWatching } = abortWhenAbandoned(items.map(({ call }) => call));
    while (items.length > 0) {
      const body = encodeBatch(items.map(({ call, number }) => ({ tag: number, bytes: call.body })));
      const request = this.#request({ ...first, body }, { key, session }, { batch: "true" });
      request.headers.set("content-type", "application/octet-stream");
      const startedAt = clock.now();
      const resultsIn = (response: Bytes): readonly BatchItem[] => decodeBatch(response, items.length + 1) ?? [];
      const isComplete = (response: Bytes): boolean => resultsIn(response).length >= items.length;
      const sent = await sender.send({ ...request, isComplete }, first.deadline, signal, history);
      history = sent.history;
      const isExpired = history.last.reason === "SessionExpired";
      if (typeof session === "object" && isExpired) session.isLost = true;
      if (E.isRight(sent.result)) {
        const { body, url } = sent.result.right;
        [items, history] = this.#settleItems(items, resultsIn(body), { url, startedAt }, history);
        if (session === "new") session = undefined;
      } else if (isExpired && history.uncertainSince === Infinity) {
        // The session expired while it was idle. None of these commands was applied, so they can start over.
        session = "new";
        history = NO_ATTEMPTS;
      } else if (sent.isRefused) {
        // Each command keeps the identity that it had in the batch, which may have been applied.
        const identityOf = ({ number }: Item): Identity => ({ key: key && `${key}.${number}`, session });
        await Promise.all(items.map((item) => this.#sendAlone(item, identityOf(item), history)));
        break;
      } else {
        for (const { call } of items) call.settle(sent.result);
        break;
      }
    }
    stopWatching();
  }

  /** Settles the items that have a final result. Returns the others, and the history that now applies to them. */
  #settleItems(
    items: readonly Item[],
    results: readonly BatchItem[],
    { startedAt, url }: { readonly url: string; readonly startedAt: number },
    before: AttemptHistory,
  ): [Item[], AttemptHistory] {
    const opened = results.at(items.length);
    if (opened !== undefined) this.#keepSession(new TextDecoder().decode(opened.bytes), 0);
    let history = before;
    const remaining = items.filter(({ call }, i) => {
      const { bytes, tag } = results[i];
      // A copy, because a codec may keep its input, which must not pin or expose the other results.
      if (tag === 200) {
        call.settle(E.right(bytes.slice()));
        return false;
      }
      const failure = tag === DEFERRED ? NOT_IN_RESPONSE : failureOf(url, tag, bytes);
      if (failure.retry === "never" && failure.reason !== "SessionExpired") {
        call.settle(E.left(errorOf(recordFailure(before, failure, this.#kind, startedAt), "Unknown")));
        return false;
      }
      history = recordFailure(history, failure, this.#kind, startedAt);
      return true;
    });
    if (remaining.length < items.length) return [remaining, history];
    // A node reports a batch without any final result as one error, so this response would only repeat.
    for (const { call } of items) call.settle(E.left(errorOf(history, "Unknown")));
    return [[], history];
  }

  #keepSession(name: string, acknowledged: number): void {
    if (this.#idleSessions.length < MAX_REQUESTS) this.#idleSessions.push({ name, acknowledged });
  }

  #request(call: Call, { key, session }: Identity, extra: NodeRequest["parameters"]): NodeRequest {
    const headers = new Headers({ ...call.headers });
    // A command in a session also has a key, because middleware may require or log one.
    if (key !== undefined) headers.set("idempotency-key", key);
    const parameters = { ...this.#kind.parameters, ...extra };
    if (session !== undefined) parameters.session = session === "new" ? session : session.name;
    if (typeof session === "object") parameters.acknowledged = String(session.acknowledged);
    return { path: this.#kind.path, parameters, headers, body: call.body };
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

const NOT_IN_RESPONSE = {
  reason: "TooLarge",
  message: "The result did not fit into the response to its batch.",
  executed: "perhaps",
  retry: "later",
} as const;

/** Fails each call when its signal aborts. The returned signal aborts once no caller waits for the batch. */
function abortWhenAbandoned(
  calls: readonly Call[],
): { readonly signal?: AbortSignal; readonly stopWatching: () => void } {
  const bySignal = new Map<AbortSignal, Call[]>();
  for (const call of calls) if (call.signal) bySignal.set(call.signal, [...bySignal.get(call.signal) ?? [], call]);
  if (bySignal.size === 0) return { stopWatching: () => {} };
  const abandoned = new AbortController();
  let waiting = calls.length;
  const listeners = Array.from(bySignal, ([signal, aborted]) => {
    const listener = (): void => {
      // The sender knows whether any attempt can have taken effect, so it reports to the last callers itself.
      waiting -= aborted.length;
      if (waiting === 0) return abandoned.abort();
      const message = "The request was aborted while its batch was in flight.";
      for (const { settle } of aborted) settle(E.left({ type: "Timeout", message }));
    };
    signal.addEventListener("abort", listener, { once: true });
    return () => signal.removeEventListener("abort", listener);
  });
  return { signal: abandoned.signal, stopWatching: () => listeners.forEach((remove) => remove()) };
}
