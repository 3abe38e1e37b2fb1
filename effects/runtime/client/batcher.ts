// Sends concurrent commands, or concurrent queries, in one HTTP request (`batch_format.ts`), because a request costs
// far more than the command in it.
//
// A retry must not apply a command twice. A client's first commands carry idempotency keys, which need no preparation.
// But the cluster keeps each key for 50 seconds, so a client that keeps writing switches to sessions (thesis §6.3): a
// session takes constant space, because each batch acknowledges the replies of the previous one. A session serves one
// batch at a time, so acknowledgements cannot overtake a retry.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Cancel, Clock } from "../clock/clock.ts";
import { reasonOf } from "../problem.ts";
import { type Random, randomName } from "../random/random.ts";
import { failureOf, type NodeRequest } from "./attempt.ts";
import { type BatchItem, decodeBatch, DEFERRED, encodeBatch, MAX_BATCH_ITEMS } from "./batch_format.ts";
import type { ClientError } from "./client_error.ts";
import { type AttemptHistory, errorOf, NO_ATTEMPTS, recordFailure, type RetryingSender } from "./retrying_sender.ts";

/** The kind of request that one batcher sends. */
export interface RequestKind {
  readonly path: "propose" | "read";
  readonly parameters: Readonly<Record<string, string>>;
  /** The content type of a single request. */
  readonly mediaType: string;
}

interface BatcherParts {
  readonly sender: RetryingSender;
  readonly clock: Pick<Clock, "now" | "after">;
  readonly random: Random;
  /** Adds the token to a request's headers. It throws if the application's token function does. */
  readonly headers: (extra: Readonly<Record<string, string>>) => Headers;
}

/** A command or query that a caller waits for. */
interface Call {
  readonly body: Bytes;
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

const MAX_IDLE_SESSIONS = 16;

/** After a node has refused a batch, because it is too old or behind a strict proxy, calls are sent singly this long. */
const UNBATCHED_MS = 60_000;

export class Batcher {
  readonly #kind: RequestKind;
  readonly #parts: BatcherParts;
  #queue: Call[] = [];
  #inFlight = 0;
  #isFlushScheduled = false;
  #cancelLinger: Cancel | null = null;
  #unbatchedUntil = -Infinity;
  #commands = 0;
  readonly #idleSessions: Session[] = [];

  constructor(kind: RequestKind, parts: BatcherParts) {
    this.#kind = kind;
    this.#parts = parts;
  }

  /** Resolves with the response body or an error within `timeoutMs`. A command with its own `key` is sent alone. */
  send(body: Bytes, timeoutMs: number, signal?: AbortSignal, key?: string): Promise<Either<ClientError, Bytes>> {
    const { clock } = this.#parts;
    return new Promise((settle) => {
      const call: Call = { body, deadline: clock.now() + timeoutMs, signal, settle };
      // Short timeouts leave no time to linger.
      const isAlone = key !== undefined || body.length > MAX_BATCH_BYTES || timeoutMs < 2 * LINGER_MS.max;
      if (isAlone || clock.now() < this.#unbatchedUntil) return void this.#sendAlone(call, key);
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
    let batch: Call[] = [];
    let bytes = 0;
    for (const call of calls) {
      if (call.signal?.aborted) {
        call.settle(E.left(errorOf(NO_ATTEMPTS, "Timeout")));
        continue;
      }
      const isFull = batch.length === MAX_BATCH_ITEMS || bytes + call.body.length > MAX_BATCH_BYTES;
      if (batch.length > 0 && (isFull || call.deadline - batch[0].deadline > MAX_DEADLINE_SPREAD_MS)) {
        void this.#submit(batch);
        [batch, bytes] = [[], 0];
      }
      batch.push(call);
      bytes += call.body.length;
    }
    if (batch.length > 0) void this.#submit(batch);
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
    const wantsSession = isWrite && (this.#commands += calls.length) > COMMANDS_BEFORE_SESSION;
    this.#inFlight++;
    if (calls.length === 1 && !wantsSession) await this.#sendAlone(calls[0]);
    else await this.#sendBatch(calls, wantsSession);
    this.#inFlight--;
    if (this.#queue.length > 0) this.#scheduleFlush();
  }

  async #sendAlone({ body, deadline, settle, signal }: Call, key?: string): Promise<void> {
    const { mediaType, parameters, path } = this.#kind;
    const request = this.#request(parameters, mediaType, body, path === "propose" ? key ?? this.#newKey() : undefined);
    if (E.isLeft(request)) return settle(request);
    const { result } = await this.#parts.sender.send(request.right, deadline, signal);
    settle(E.isLeft(result) ? result : E.right(result.right.body));
  }

  /** Settles every call. If a response has final results for only some calls, the next round repeats the others. */
  async #sendBatch(calls: readonly Call[], wantsSession: boolean): Promise<void> {
    const { clock, sender } = this.#parts;
    let session = this.#idleSessions.pop();
    let key = this.#kind.path === "propose" ? this.#newKey() : undefined;
    let items = calls.map((call, i): Item => ({ call, number: i + 1 }));
    let history = NO_ATTEMPTS;
    const { signal, stopWatching } = abortWhenAbandoned(calls);
    while (items.length > 0) {
      const parameters = {
        ...this.#kind.parameters,
        batch: "true",
        ...session === undefined
          ? wantsSession && { session: "new" }
          : { session: session.name, acknowledged: String(session.acknowledged) },
      };
      const body = encodeBatch(items.map(({ call, number }) => ({ tag: number, bytes: call.body })));
      const request = this.#request(parameters, "application/octet-stream", body, session ? undefined : key);
      if (E.isLeft(request)) {
        const error: ClientError = history.uncertainSince < Infinity ? errorOf(history, "Unknown") : request.left;
        for (const { call } of items) call.settle(E.left(error));
        break;
      }
      const startedAt = clock.now();
      const resultsIn = (response: Bytes): readonly BatchItem[] => decodeBatch(response, items.length + 1) ?? [];
      const isComplete = (response: Bytes): boolean => resultsIn(response).length >= items.length;
      const sent = await sender.send({ ...request.right, isComplete }, calls[0].deadline, signal, history);
      history = sent.history;
      if (E.isRight(sent.result)) {
        const { body, url } = sent.result.right;
        [items, history] = this.#settleItems(items, resultsIn(body), { url, startedAt }, history);
        wantsSession = false;
      } else if (history.last.reason === "SessionExpired" && history.uncertainSince === Infinity) {
        // The session expired while it was idle. None of these commands was applied, so they can start over.
        [session, key, wantsSession, history] = [undefined, this.#newKey(), true, NO_ATTEMPTS];
      } else if (sent.result.left.type === "Rejected" && history.last.refusesBatches) {
        this.#unbatchedUntil = clock.now() + UNBATCHED_MS;
        for (const { call } of items) void this.#sendAlone(call); // also settles an aborted call, without sending it
        break;
      } else {
        for (const { call } of items) call.settle(sent.result);
        break;
      }
    }
    stopWatching();
    if (session === undefined || history.last.reason === "SessionExpired") return;
    session.acknowledged += calls.length;
    this.#keepSession(session);
  }

  /** Settles the items that have a final result. Returns the others, and the history that now applies to them. */
  #settleItems(
    items: readonly Item[],
    results: readonly BatchItem[],
    { startedAt, url }: { readonly url: string; readonly startedAt: number },
    before: AttemptHistory,
  ): [Item[], AttemptHistory] {
    const opened = results.at(items.length);
    if (opened !== undefined) this.#keepSession({ name: new TextDecoder().decode(opened.bytes), acknowledged: 0 });
    let history = before;
    const remaining = items.filter(({ call }, i) => {
      const { bytes, tag } = results[i];
      // A copy, because a codec may keep its input, which must not pin or expose the other results.
      if (tag === 200) return void call.settle(E.right(bytes.slice()));
      const failure = tag === DEFERRED ? NOT_IN_RESPONSE : failureOf(url, tag, bytes);
      if (failure.retry === "never" && failure.reason !== "SessionExpired") {
        return void call.settle(E.left(errorOf(recordFailure(before, failure, this.#kind, startedAt), "Unknown")));
      }
      history = recordFailure(history, failure, this.#kind, startedAt);
      return true;
    });
    if (remaining.length < items.length) return [remaining, history];
    // A node reports a batch without any final result as one error, so this response would only repeat.
    for (const { call } of items) call.settle(E.left(errorOf(history, "Unknown")));
    return [[], history];
  }

  #keepSession(session: Session): void {
    if (this.#idleSessions.length < MAX_IDLE_SESSIONS) this.#idleSessions.push(session);
  }

  #newKey(): string {
    return randomName(this.#parts.random, 16);
  }

  #request(
    parameters: NodeRequest["parameters"],
    mediaType: string,
    body: Bytes,
    key: string | undefined,
  ): Either<ClientError, NodeRequest> {
    return E.tryCatch(() => {
      const headers = this.#parts.headers({
        "content-type": mediaType,
        ...key !== undefined && { "idempotency-key": key },
      });
      return { path: this.#kind.path, parameters, headers, body };
    }, invalidRequest);
  }
}

/** The error for an exception while a request was being prepared. */
export function invalidRequest(error: unknown): ClientError {
  return { type: "Rejected", reason: "InvalidRequest", message: `Cannot send the request: ${reasonOf(error)}` };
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
      if ((waiting -= aborted.length) === 0) return abandoned.abort();
      const message = "The request was aborted while its batch was in flight.";
      for (const { settle } of aborted) settle(E.left({ type: "Timeout", message }));
    };
    signal.addEventListener("abort", listener, { once: true });
    return () => signal.removeEventListener("abort", listener);
  });
  return { signal: abandoned.signal, stopWatching: () => listeners.forEach((remove) => remove()) };
}
