// The requests of a `replicate` store: their options and timeouts, and their retries across elections. A final failure
// becomes a `StoreError` (`store_error.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { waitsOf } from "../../../core/blocking.ts";
import type { OptionTable } from "../../base/options/decode.ts";
import { DURATION, FUNCTION, SIGNAL } from "../../base/options/types.ts";
import { RETRY_WINDOW_MS } from "../../runtime/client/first_attempt.ts";
import { type Clock, wait } from "../../base/clock/clock.ts";
import type { RequestKind } from "../../runtime/http/node_problem.ts";
import type { ProposeError, RequestOptions, Status, WhyRejected } from "../../runtime/node/contract/raft_node.ts";
import { reasonOf } from "../../base/problem.ts";
import { IDEMPOTENCY_KEY, requestOptions } from "../../runtime/node/contract/request_options.ts";
import type { CallerContext } from "../../base/async_context.ts";
import { StoreError, storeError } from "./store_error.ts";

/**
 * Options of `dispatch` and `read`.
 *
 * @category Start here
 */
export interface StoreRequestOptions {
  /** The deadline in milliseconds, including the wait for a leader. Default: `requestTimeoutMs`, or else 30,000. */
  readonly timeoutMs?: number;
  /** Stops waiting when it aborts. An action that was already sent may still be applied. */
  readonly signal?: AbortSignal;
}

/** A `dispatch` call that has not settled. */
export interface Request {
  /** If the action is JSON, each run of the reducer gets its own copy. */
  readonly action: unknown;
  /** The action's JSON, or null if it is not JSON. */
  readonly json: string | null;
  readonly key: string | undefined;
  readonly result: ((state: never, previous: never) => unknown) | undefined;
  /** The caller's context, for the reducer and `result`. */
  readonly context: CallerContext;
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
  /** If a run of the job dispatched the action, aborts when that run stops leading. */
  readonly leading: AbortSignal | undefined;
  readonly settle: (outcome: Outcome) => void;
  /** Whether the action is part of a commit that may be in the log. */
  isSent: boolean;
}

export type Outcome = Either<StoreError, unknown>;

const DEFAULT_TIMEOUT_MS = 30_000;
const ATTEMPT_MS = 5_000;

/** How long a store's request and each of its attempts may take. By default, both outlast a pause of the leader that causes no election. */
export function timeoutsOf(
  { electionMs = 0, requestTimeoutMs }: { readonly electionMs?: number; readonly requestTimeoutMs?: number },
): Pick<RetryContext, "attemptMs" | "timeoutMs"> {
  const attemptMs = Math.max(ATTEMPT_MS, waitsOf(electionMs).toleratedMs);
  return { attemptMs, timeoutMs: requestTimeoutMs ?? Math.max(DEFAULT_TIMEOUT_MS, attemptMs) };
}

export interface RetryContext {
  readonly clock: Clock;
  readonly stopped: AbortSignal;
  readonly timeoutMs: number;
  readonly attemptMs: number;
  readonly status: () => Status;
}

export const RETRY_DELAY_MS = 100;
const PERMANENT: ReadonlySet<WhyRejected> = new Set([
  "TooLarge",
  "InvalidRequest",
  "QueryFailed",
  "KeyReused",
  "DirectoryDeleted",
]);

/** Whether a retry would fail in the same way. */
export function isPermanent(error: ProposeError): boolean {
  return error.type === "Rejected" && PERMANENT.has(error.reason);
}

/** `dispatch` and `read` both accept all of these names. */
const STORE_REQUEST_OPTIONS: OptionTable = {
  timeoutMs: DURATION,
  signal: SIGNAL,
  idempotencyKey: IDEMPOTENCY_KEY,
  result: FUNCTION,
};

/** Sends a request with the options as a plain object, or rejects with a `StoreError` if one is invalid. */
export function withOptions<Options extends object, A>(
  given: Options,
  send: (options: Options) => Promise<A>,
): Promise<A> {
  const options = E.tryCatch(() => requestOptions(given, STORE_REQUEST_OPTIONS), reasonOf);
  return E.isRight(options) ? send(options.right) : Promise.reject(new StoreError("InvalidRequest", options.left));
}

/** Calls `send` until it succeeds. A write must use the same idempotency key on every call. */
export async function withRetries<A>(
  context: RetryContext,
  kind: RequestKind,
  { signal, timeoutMs = context.timeoutMs }: StoreRequestOptions,
  send: (options: RequestOptions) => Promise<Either<ProposeError, A>>,
): Promise<A> {
  const { clock, stopped } = context;
  let deadline = clock.now() + timeoutMs;
  let isUncertain = false;
  let sentAt = clock.now();
  for (;;) {
    const result = await send({ signal, timeoutMs: Math.min(context.attemptMs, deadline - sentAt) });
    if (E.isRight(result)) return result.right;
    const error = result.left;
    if (kind === "write" && error.type !== "Rejected") {
      // The write may have been applied. A retry is safe only while the cluster remembers its idempotency key.
      isUncertain = true;
      deadline = Math.min(deadline, sentAt + RETRY_WINDOW_MS);
    }
    const isFinal = stopped.aborted || signal?.aborted || isPermanent(error);
    // An attempt that has waited for a leader is repeated at once.
    const delayMs = sentAt + RETRY_DELAY_MS - clock.now();
    if (!isFinal && delayMs > 0) await wait(delayMs, clock, signal);
    sentAt = clock.now();
    if (isFinal || sentAt >= deadline) throw storeError(error, kind, isUncertain, context.status);
  }
}
