// Sends a client's calls, alone or as a batch, so that a retry never applies a command twice.
//
// A client's first commands carry idempotency keys, which need no preparation. But the cluster keeps each key for 50
// seconds, so a client that keeps writing switches to sessions (thesis §6.3). A session takes constant space, because
// each request acknowledges the replies of the previous one. It serves one command or batch at a time, so that an
// acknowledgement cannot overtake a retry.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { type Random, randomName } from "../../base/random/random.ts";
import { type ClientError, failureOf, type NodeRequest } from "./attempt.ts";
import { type BatchItem, decodeBatch, DEFERRED, encodeBatch } from "./batch_format.ts";
import type { RetryingSender } from "./retrying_sender.ts";
import { type AttemptHistory, errorOf, NO_ATTEMPTS, recordFailure } from "./attempt_history.ts";

/** The kind of request that one batcher sends. */
export interface RequestKind {
  readonly path: "propose" | "read";
  readonly parameters: Readonly<Record<string, string>>;
}

export interface BatcherParts {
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
export interface Call {
  readonly body: Bytes;
  readonly headers: CallHeaders;
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
  /** Only the first result counts. */
  readonly settle: (result: Either<ClientError, Bytes>) => void;
}

/** A call in a batch. Its number stays the same in every retry, because it identifies the command. */
export interface Item {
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

/** A client opens a session after this many commands. Short-lived clients never need one. */
const COMMANDS_BEFORE_SESSION = 64;

const MAX_IDLE_SESSIONS = 1_024;

const NOT_IN_RESPONSE = {
  reason: "TooLarge",
  message: "The result did not fit into the response to its batch.",
  executed: "perhaps",
  retry: "later",
} as const;

/** Sends the calls of one batcher, and keeps its sessions. */
export class Delivery {
  readonly #kind: RequestKind;
  readonly #parts: BatcherParts;
  #commandCount = 0;
  /** The sessions that no request uses now. */
  readonly #idleSessions: Session[] = [];

  constructor(kind: RequestKind, parts: BatcherParts) {
    this.#kind = kind;
    this.#parts = parts;
  }

  /** Chooses the identity for a request with `callCount` calls. Pass it to `release` when the request has ended. */
  identify(callCount: number): Identity {
    if (this.#kind.path !== "propose") return {};
    this.#commandCount += callCount;
    const usesSession = this.#commandCount > COMMANDS_BEFORE_SESSION && this.#parts.sender.accepts("sessions");
    const session = usesSession ? this.#idleSessions.pop() ?? "new" : undefined;
    return { key: randomName(this.#parts.random, 16), session };
  }

  /** Makes the session of a request available again. Its next request acknowledges the replies of this one. */
  release({ session }: Identity, callCount: number): void {
    if (typeof session === "object" && !session.isLost) {
      this.#keepSession(session.name, session.acknowledged + callCount);
    }
  }

  /** Settles one call. `before` are its earlier attempts. If a node refuses the session, the key is used instead. */
  async sendAlone(item: Item, identity: Identity, before = NO_ATTEMPTS): Promise<void> {
    const { call, number } = item;
    const { key, session } = identity;
    const request = this.#request(call, identity, typeof session === "object" ? { number: String(number) } : {});
    const sent = await this.#parts.sender.send(request, call.deadline, call.signal, before);
    const { history, result } = sent;
    if (E.isRight(result)) {
      if (session === "new" && result.right.session !== "") this.#keepSession(result.right.session, 0);
      return call.settle(E.right(result.right.body));
    }
    if (session === "new" && sent.isRefused) return await this.sendAlone(item, { key }, history);
    if (typeof session === "object" && (sent.isRefused || history.last.reason === "SessionExpired")) {
      session.isLost = true;
      // Only the session can recognize a command that may have been applied in it.
      if (history.uncertainSince === Infinity) return await this.sendAlone(item, { key });
    }
    call.settle(result);
  }

  /** Settles every call. If a response has final results for only some calls, the next round repeats the others. */
  async sendBatch(items: readonly Item[], { key, session }: Identity): Promise<void> {
    const { clock, sender } = this.#parts;
    const [{ call: first }] = items;
    let history = NO_ATTEMPTS;
    const { signal, stopWatching } = abortWhenAbandoned(items.map(({ call }) => call));
    while (items.length > 0) {
      const request = this.#batchRequest(first, items, { key, session });
      const startedAt = clock.now();
      const sent = await sender.send(request, first.deadline, signal, history);
      history = sent.history;
      const isExpired = history.last.reason === "SessionExpired";
      if (typeof session === "object" && isExpired) session.isLost = true;
      if (E.isRight(sent.result)) {
        const { body, url } = sent.result.right;
        [items, history] = this.#settleItems(items, resultsIn(body, items), { url, startedAt }, history);
        if (session === "new") session = undefined;
      } else if (isExpired && history.uncertainSince === Infinity) {
        // The session expired while it was idle. None of these commands was applied, so they can start over.
        session = "new";
        history = NO_ATTEMPTS;
      } else if (sent.isRefused) {
        // Each command keeps the identity that it had in the batch, which may have been applied.
        const identityOf = ({ number }: Item): Identity => ({ key: key && `${key}.${number}`, session });
        await Promise.all(items.map((item) => this.sendAlone(item, identityOf(item), history)));
        break;
      } else {
        for (const { call } of items) call.settle(sent.result);
        break;
      }
    }
    stopWatching();
  }

  /** All calls of a batch have the headers of the `first`. */
  #batchRequest(first: Call, items: readonly Item[], identity: Identity): NodeRequest {
    const body = encodeBatch(items.map(({ call, number }) => ({ tag: number, bytes: call.body })));
    const request = this.#request({ ...first, body }, identity, { batch: "true" });
    request.headers.set("content-type", "application/octet-stream");
    return { ...request, isComplete: (response) => resultsIn(response, items).length >= items.length };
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
    const remaining: Item[] = [];
    for (const [i, item] of items.entries()) {
      const { bytes, tag: status } = results[i];
      if (status === 200) {
        // A copy, because a codec may keep its input, which must not pin or expose the other results.
        item.call.settle(E.right(bytes.slice()));
        continue;
      }
      const failure = status === DEFERRED ? NOT_IN_RESPONSE : failureOf(url, status, bytes);
      const isFinal = failure.retry === "never" && failure.reason !== "SessionExpired";
      if (isFinal) {
        item.call.settle(E.left(errorOf(recordFailure(before, failure, this.#kind, startedAt), "Unknown")));
      } else {
        history = recordFailure(history, failure, this.#kind, startedAt);
        remaining.push(item);
      }
    }
    if (remaining.length < items.length) return [remaining, history];
    // A node reports a batch without any final result as one error, so this response would only repeat.
    for (const { call } of items) call.settle(E.left(errorOf(history, "Unknown")));
    return [[], history];
  }

  #keepSession(name: string, acknowledged: number): void {
    if (this.#idleSessions.length < MAX_IDLE_SESSIONS) this.#idleSessions.push({ name, acknowledged });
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

/** The results for `items` in a response. One more result may follow, with the name of a new session. */
function resultsIn(response: Bytes, items: readonly Item[]): readonly BatchItem[] {
  return decodeBatch(response, items.length + 1) ?? [];
}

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
