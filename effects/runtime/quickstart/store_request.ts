/**
 * Retries a store's requests across elections, and turns final failures into exceptions.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { RETRY_WINDOW_MS } from "../client/retrying_sender.ts";
import { type Clock, wait } from "../clock/clock.ts";
import { nodeProblem, type RequestKind } from "../http/node_problem.ts";
import type { ProposeError, RequestOptions, WhyRejected } from "../node/raft_node.ts";
import { Problem } from "../problem.ts";

/** A failed `dispatch` or `read`. If the reducer threw, `cause` is its exception. */
export class StoreError extends Problem {
  /** Always `"StoreError"`. */
  override name = "StoreError";
  /** With `OutcomeUnknown`, the action may have been applied or may still be. Any other reason means no effect. */
  readonly reason: "ReducerThrew" | "NotSerializable" | "OutcomeUnknown" | "Timeout" | WhyRejected;

  /** Creates the error. */
  constructor(reason: StoreError["reason"], message: string, cause?: unknown) {
    super(message);
    this.reason = reason;
    if (cause !== undefined) this.cause = cause;
  }
}

/** Options of `dispatch` and `read`. */
export interface StoreRequestOptions {
  /** The deadline in milliseconds, including the wait for a leader. Default: `requestTimeoutMs`, or else 30,000. */
  readonly timeoutMs?: number;
  /** Stops waiting when it aborts. An action that was already sent may still be applied. */
  readonly signal?: AbortSignal;
}

export interface RetryContext {
  readonly clock: Clock;
  readonly stopped: AbortSignal;
  readonly timeoutMs: number;
}

const MAX_ATTEMPT_MS = 5_000;
const RETRY_DELAY_MS = 100;
const PERMANENT: ReadonlySet<WhyRejected> = new Set(["TooLarge", "InvalidRequest", "QueryFailed", "KeyReused"]);

/** Calls `send` until it succeeds. A write must use the same idempotency key on every call. */
export async function withRetries<A>(
  context: RetryContext,
  kind: RequestKind,
  { signal, timeoutMs = context.timeoutMs }: StoreRequestOptions,
  send: (options: RequestOptions) => Promise<Either<ProposeError, A>>,
): Promise<A> {
  if (typeof timeoutMs !== "number" || !(timeoutMs > 0)) {
    throw new StoreError("InvalidRequest", `timeoutMs must be a positive number, got ${timeoutMs}.`);
  }
  const { clock, stopped } = context;
  let deadline = clock.now() + timeoutMs;
  let isUncertain = false;
  for (let now = clock.now();;) {
    const result = await send({ signal, timeoutMs: Math.min(MAX_ATTEMPT_MS, deadline - now) });
    if (E.isRight(result)) return result.right;
    const error = result.left;
    if (kind === "write" && error.type !== "Rejected") {
      isUncertain = true;
      deadline = Math.min(deadline, now + RETRY_WINDOW_MS);
    }
    const isFinal = stopped.aborted || signal?.aborted || (error.type === "Rejected" && PERMANENT.has(error.reason));
    if (!isFinal) await wait(RETRY_DELAY_MS, clock, signal);
    now = clock.now();
    if (isFinal || now >= deadline) throw storeError(error, kind, isUncertain);
  }
}

function storeError(error: ProposeError, kind: RequestKind, isUncertain: boolean): StoreError {
  const reason = error.type === "Rejected" ? error.reason : "Timeout";
  const message = reason === "NoLeader"
    ? "The cluster has no leader. Check that a majority of its processes is running and connected."
    : nodeProblem(error, kind).error.message;
  return isUncertain
    ? new StoreError("OutcomeUnknown", `The action may or may not have been applied. ${message}`)
    : new StoreError(reason, message);
}
