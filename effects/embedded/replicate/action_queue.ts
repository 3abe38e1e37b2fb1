// The actions that a process has dispatched to its store, from the call until their outcome is known. The queue
// validates each action, and rejects it when its signal aborts or its time is up. `write_loop.ts` runs and commits the
// actions.
//
// A request `isSent` while a commit with its action may still be applied. If it fails then, its outcome is unknown.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import { NODE_DEFAULTS } from "../../runtime/node/contract/option_table.ts";
import type { ProposalRejected, ProposeError, WhyRejected } from "../../runtime/node/contract/raft_node.ts";
import { copyOf, NotJson } from "./frozen_json.ts";
import { toJson } from "./json_diff.ts";
import { Deadlines } from "../../runtime/http/deadlines.ts";
import type { MemberOptions } from "./member_options.ts";
import type { Outcome, Request, RetryContext, StoreRequestOptions } from "./store_request.ts";
import { StoreError, storeError } from "./store_error.ts";
import { CallerContext } from "../../base/async_context.ts";

/** Each candidate for a batch costs a microtask, even if the batch ends before it. */
const MAX_BATCH_ACTIONS = 2_048;

/** An error of the node, or a function that creates the store's own. */
export type Obstacle = ProposeError | (() => StoreError);

/** The options of one action. `result` selects what the caller gets from the states after and before it. */
export interface ActionOptions extends StoreRequestOptions, Pick<Partial<Request>, "result"> {
  readonly idempotencyKey?: string;
}

interface QueueObserver {
  added(): void;
  /** Called when a request leaves the queue, with the time at which it was added. */
  ended(beganAt: number): void;
  /** Called before the program, as opposed to its job, gets the result of an action. */
  succeeded(): void;
}

export class ActionQueue {
  /** Why the queued requests are waiting. A request that times out reports it. */
  obstacle: Obstacle = rejection("NoLeader");
  /** While this is set, new actions are refused. */
  isClosing = false;
  /** Oldest first. */
  readonly #requests = new Set<Request>();
  readonly #limits: { readonly maxCommandBytes: number; readonly maxWaiting: number };
  readonly #retries: RetryContext;
  readonly #clock: Clock;
  /** The requests with the default timeout share one timer. */
  readonly #deadlines: Deadlines;
  readonly #observer: QueueObserver;

  constructor(options: Omit<MemberOptions, "id">, retries: RetryContext, observer: QueueObserver) {
    const { maxCommandBytes = NODE_DEFAULTS.maxCommandBytes, maxWaiting = NODE_DEFAULTS.maxWaiting } = options;
    this.#limits = { maxCommandBytes, maxWaiting };
    this.#retries = retries;
    this.#clock = retries.clock;
    this.#deadlines = new Deadlines(retries.clock, retries.timeoutMs);
    this.#observer = observer;
  }

  get size(): number {
    return this.#requests.size;
  }

  has(request: Request): boolean {
    return this.#requests.has(request);
  }

  [Symbol.iterator](): Iterator<Request> {
    return this.#requests.values();
  }

  /** Rejects the requests that a run of the job has made with the signal `leading`. */
  endRun(leading: AbortSignal): void {
    for (const request of this.#requests) {
      if (request.leading === leading) request.settle(E.left(runEnded(request.isSent)));
    }
  }

  /** Rejects all requests. Call when the node has stopped. */
  close(): void {
    this.#deadlines.close();
    for (const request of this.#requests) this.giveUp(request, rejection("Aborted"));
  }

  /** Queues an action, and resolves with its result. `leading` identifies the run of the job that dispatches, if any. */
  add(action: unknown, options: ActionOptions, leading?: AbortSignal): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { idempotencyKey: key, result, signal, timeoutMs = this.#retries.timeoutMs } = options;
      const json = this.#validate(action, key);
      if (leading?.aborted) throw runEnded(false);
      if (signal?.aborted || this.isClosing || this.#retries.stopped.aborted) {
        throw storeError(rejection("Aborted"), "write", false);
      }
      const abort = (): void => this.giveUp(request, rejection("Aborted"));
      // The node knows better whether a sent action can still take effect, so the write loop enforces its deadline.
      const expire = (): void => {
        if (!request.isSent) this.giveUp(request);
      };
      const cancel = this.#expireAfter(timeoutMs, expire);
      const settle = (outcome: Outcome): void => {
        if (this.#requests.delete(request)) this.#observer.ended(beganAt);
        cancel?.();
        signal?.removeEventListener("abort", abort);
        if (E.isLeft(outcome)) return reject(outcome.left);
        if (leading === undefined) this.#observer.succeeded();
        resolve(outcome.right);
      };
      const beganAt = this.#clock.now();
      const request: Request = {
        action: json === null ? action : copyOf(action),
        json,
        key,
        result,
        context: new CallerContext(),
        deadline: beganAt + timeoutMs,
        signal,
        leading,
        settle,
        isSent: false,
      };
      signal?.addEventListener("abort", abort);
      this.#requests.add(request);
      this.#observer.added();
    });
  }

  #expireAfter(timeoutMs: number, expire: () => void): Cancel | undefined {
    if (timeoutMs === Infinity) return undefined;
    return timeoutMs === this.#retries.timeoutMs ? this.#deadlines.start(expire) : this.#clock.after(timeoutMs, expire);
  }

  /** Returns the action's JSON, which it needs only to be compared under a key. Throws a `StoreError`. */
  #validate(action: unknown, key: string | undefined): string | null {
    const { maxCommandBytes, maxWaiting } = this.#limits;
    if (this.#requests.size >= maxWaiting) {
      const message = `The pending actions are at maxWaiting (${maxWaiting}).`;
      throw storeError({ ...rejection("Overloaded"), message }, "write", false);
    }
    let json: string;
    try {
      json = toJson(action, "action");
    } catch (error) {
      if (!(error instanceof NotJson)) throw error;
      if (key === undefined) return null;
      throw new StoreError("NotSerializable", `With an idempotencyKey, ${error.message}`);
    }
    if (json.length > maxCommandBytes) throw storeError(rejection("TooLarge"), "write", false);
    return json;
  }

  /** Rejects a request. The error says whether its action may have been applied. */
  giveUp(request: Request, why: Obstacle = this.obstacle): void {
    const error = typeof why === "function" ? why() : storeError(why, "write", request.isSent, this.#retries.status);
    request.settle(E.left(error));
  }

  /** The oldest requests that all come from the program, or all from the same run of the job. */
  nextBatch(): { leading: AbortSignal | undefined; queued: Request[] } {
    const [oldest] = this.#requests;
    const leading = oldest?.leading;
    const queued: Request[] = [];
    for (const request of this.#requests) {
      if (request.leading !== leading || queued.length === MAX_BATCH_ACTIONS) break;
      queued.push(request);
    }
    return { leading, queued };
  }
}

function runEnded(isSent: boolean): StoreError {
  const cause = "The run of the job that dispatched the action has stopped leading.";
  return isSent
    ? new StoreError("OutcomeUnknown", `${cause} If the action was applied, the next run sees it.`)
    : new StoreError("Aborted", `${cause} The action had no effect.`);
}

export function rejection(reason: WhyRejected): ProposalRejected {
  return { type: "Rejected", reason, leader: O.none };
}
