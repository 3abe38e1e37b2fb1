// The requests of a `replicate` store: their options and timeouts, retries across elections, and the `StoreError` that
// explains a final failure to the program.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { waitsOf } from "../../../core/blocking.ts";
import type { OptionTable } from "../../base/options/decode.ts";
import { DURATION, FUNCTION, SIGNAL } from "../../base/options/types.ts";
import { RETRY_WINDOW_MS } from "../../runtime/client/first_attempt.ts";
import { type Clock, wait } from "../../base/clock/clock.ts";
import { nodeProblem, type RequestKind } from "../../runtime/http/node_problem.ts";
import type { ProposeError, RequestOptions, Status, WhyRejected } from "../../runtime/node/contract/raft_node.ts";
import { Problem, reasonOf, recognizeAcrossCopies } from "../../base/problem.ts";
import { isInstance } from "../../base/realm.ts";
import { nodesInWords } from "../../base/words.ts";
import { IDEMPOTENCY_KEY, requestOptions } from "../../runtime/node/contract/request_options.ts";
import { NotJson } from "./frozen_json.ts";
import type { CallerContext } from "../../base/async_context.ts";

/**
 * A failed `dispatch` or `read`. If the reducer threw, `cause` is its exception.
 *
 * @category Start here
 */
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
recognizeAcrossCopies(StoreError, "StoreError");

const rolloutTimeouts = new WeakSet<object>();

/** The error of an action that has waited in vain for a rollout. A job that ends with it has not failed. */
export function rolloutTimeout(message: string): StoreError {
  const error = new StoreError("Timeout", message);
  rolloutTimeouts.add(error);
  return error;
}

export function isRolloutTimeout(error: unknown): boolean {
  return rolloutTimeouts.has(Object(error));
}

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

/** How long a store's request and each of its attempts may take. By default, both outlast a tolerated block. */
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
  for (let now = clock.now();;) {
    const result = await send({ signal, timeoutMs: Math.min(context.attemptMs, deadline - now) });
    if (E.isRight(result)) return result.right;
    const error = result.left;
    if (kind === "write" && error.type !== "Rejected") {
      isUncertain = true;
      deadline = Math.min(deadline, now + RETRY_WINDOW_MS);
    }
    const isFinal = stopped.aborted || signal?.aborted || isPermanent(error);
    // An attempt that has waited for a leader is repeated at once.
    const delayMs = now + RETRY_DELAY_MS - clock.now();
    if (!isFinal && delayMs > 0) await wait(delayMs, clock, signal);
    now = clock.now();
    if (isFinal || now >= deadline) throw storeError(error, kind, isUncertain, context.status);
  }
}

/** With `status`, a timeout names its likely cause. */
export function storeError(
  error: ProposeError,
  kind: RequestKind,
  isUncertain: boolean,
  status?: () => Status,
): StoreError {
  const failure = (reason: StoreError["reason"], message: string): StoreError =>
    isUncertain
      ? new StoreError("OutcomeUnknown", `The action may or may not have been applied. ${message}`)
      : new StoreError(reason, message);
  const reason = error.type === "Rejected" ? error.reason : "Timeout";
  // A write first waits until this process has caught up, and reports NoLeader if that takes too long.
  if (reason === "NoLeader" && kind === "write" && status !== undefined && hasFallenBehind(status())) {
    return failure("DiskFull", OWN_DISK_FULL);
  }
  const what = reason === "NoLeader" ? NO_LEADER : nodeProblem(error, kind).error.message;
  const message = error.type === "Timeout" && status !== undefined ? `${what} ${explainTimeout(status())}` : what;
  return failure(reason, message);
}

const OWN_DISK_FULL =
  "This process has fallen behind because its disk is nearly full. Use another process, or make room on this one.";

/** Whether this process is below its reserve, and the leader has continued without it. */
function hasFallenBehind({ applied, disk, diskFull = [], id, lead, members }: Status): boolean {
  const leader = members.find((member) => member.id === O.toNullable(lead));
  // A voter that blocks writes is still needed, so the leader does not leave it behind.
  const isLow = disk !== undefined && disk.freeBytes < disk.reserveBytes && !diskFull.includes(id);
  return isLow && leader !== undefined && leader.connected && (leader.applied ?? 0) > applied;
}

const CHECK_MAJORITY = "Check that a majority of its processes is running and connected.";
const NO_LEADER = `The cluster has no leader. ${CHECK_MAJORITY}`;

/** A process may still know a leader for a second or two after the majority is lost. */
function explainTimeout(status: Status): string {
  if (hasFallenBehind(status)) return OWN_DISK_FULL;
  const { configuration: { voters }, lead, members } = status;
  const absent = members.filter(({ connected, id }) => !connected && voters.includes(id)).map(({ id }) => id);
  const unreachable = absent.length === 0 ? "" : ` This process cannot connect to ${nodesInWords(absent)}.`;
  if (O.isNone(lead)) return NO_LEADER + unreachable;
  return `The cluster did not confirm it in time. ${CHECK_MAJORITY}${unreachable}`;
}

const MAX_MESSAGE_LENGTH = 1_000;

/** Matches the errors of V8 and JavaScriptCore for writes to a frozen object. */
const FROZEN_WRITE = /read.?only|not extensible|delete property/i;

/** Describes an exception from the user's reducer, or from validating its result. */
export function reducerError(thrown: unknown): StoreError {
  const message = E.toUnion(E.tryCatch(() => reasonOf(thrown).slice(0, MAX_MESSAGE_LENGTH), () => "unknown error"));
  if (thrown instanceof NotJson) {
    return new StoreError("NotSerializable", `The reducer's result is invalid: ${message}`, thrown);
  }
  const isMutation = isInstance(thrown, TypeError) && FROZEN_WRITE.test(message);
  const advice = isMutation ? "The reducer must return a new state instead of modifying the old one: " : "";
  return new StoreError("ReducerThrew", advice + message, thrown);
}
