/**
 * What writes, reads and administrative requests share: deadlines, rejections and the count of failures.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Clock } from "../clock/clock.ts";
import type { Journal } from "../diagnosis/journal.ts";
import { type Engine, leaderOf } from "./engine.ts";
import type { EntryOutcome } from "./apply_batch.ts";
import type { SystemState } from "./system_state.ts";
import type { ClientDirectory } from "./client_directory.ts";
import type { LeaderResponse } from "./peer_rpc.ts";
import type { ProposalRejected, ProposeError, RequestOptions, WhyRejected } from "./raft_node.ts";

// ---- Pending requests ----
// A pending request. It settles exactly once: with its outcome, at its deadline, on abort, or when the node stops.

/** A request that waits for a value of type `A`. */
export interface Waiting<A> {
  /** When the request times out, in monotonic milliseconds. */
  readonly deadline: number;
  /** Whether the request is still pending. */
  readonly waits: boolean;
  /** Computes the result ahead of time, for `resolve` to deliver. */
  prepare(answer: A): void;
  /** Discards the prepared result. */
  discardPrepared(): void;
  resolve(answer: A): void;
  reject(error: ProposeError): void;
}

/** A request's result, which may be asynchronous. */
export type Answer<B> = Either<ProposeError, B> | Promise<Either<ProposeError, B>>;

/** Waits for an `A` and resolves with the `B` that `view` derives from it. */
export class Waiter<A, B = A> implements Waiting<A> {
  readonly deadline: number;
  readonly answered: Promise<Either<ProposeError, B>>;
  readonly #view: (answer: A) => Answer<B>;
  #resolve: ((answer: Answer<B>) => void) | null = null;
  #prepared: Answer<B> | null = null;
  #whenSettled: (() => void) | null = null;
  #forget: (() => void) | null = null;
  readonly #failed: ((error: ProposeError) => void) | undefined;

  /** `failed` is called if the request is rejected, but not if its caller aborts it. */
  constructor(deadline: number, view: (answer: A) => Answer<B>, failed?: (error: ProposeError) => void) {
    this.deadline = deadline;
    this.#view = view;
    this.#failed = failed;
    this.answered = new Promise((resolve) => this.#resolve = resolve);
  }

  /** Fails the request with `late()` when the caller's signal aborts. */
  abortWith({ signal }: RequestOptions, late: () => ProposeError): this {
    if (signal === undefined) return this;
    const abort = (): void => void (this.waits && this.#settle(E.left(late())));
    if (signal.aborted) abort();
    else signal.addEventListener("abort", abort, { once: true });
    this.#forget = () => signal.removeEventListener("abort", abort);
    return this;
  }

  /** Registers a callback that runs on settlement, before the caller resumes. */
  whenSettled(settled: () => void): void {
    this.#whenSettled = settled;
  }

  get waits(): boolean {
    return this.#resolve !== null;
  }

  prepare(answer: A): void {
    if (this.#resolve !== null) this.#prepared = this.#view(answer);
  }

  discardPrepared(): void {
    this.#prepared = null;
  }

  resolve(answer: A): void {
    if (this.#resolve !== null) this.#settle(this.#prepared ?? this.#view(answer));
  }

  reject(error: ProposeError): void {
    if (this.#resolve === null) return;
    this.#failed?.(error);
    this.#settle(E.left(error));
  }

  #settle(answer: Answer<B>): void {
    const resolve = this.#resolve;
    this.#resolve = null;
    this.#prepared = null;
    this.#forget?.();
    this.#forget = null;
    this.#whenSettled?.();
    resolve?.(answer);
  }
}

/** Describes what is invalid about `options`, or returns null. */
export function wrongOptions(options: RequestOptions): string | null {
  if (typeof options !== "object" || options === null) return `The options must be an object, got ${options}.`;
  const { signal } = options;
  return signal === undefined || typeof signal?.addEventListener === "function"
    ? null
    : "`signal` must be an AbortSignal.";
}

// ---- Default timeout ----
// The default request timeout. Requests normally wait through an election. After a whole timeout without a leader the
// quorum is probably lost, so requests fail sooner and clients can try another node.

export interface DefaultTimeoutParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly electionMs: number;
}

/** The typical length of an election in election timeouts, allowing for one failed round. */
const TIMEOUTS_PER_ELECTION = 2;

export class DefaultTimeout {
  readonly #parts: DefaultTimeoutParts;
  #leaderSeenAt: number;

  constructor(parts: DefaultTimeoutParts) {
    this.#parts = parts;
    this.#leaderSeenAt = parts.clock.now();
  }

  /** The timeout for a request that starts now. */
  get ms(): number {
    const { clock, electionMs, engine, timeoutMs } = this.#parts;
    const isQuorumLost = O.isNone(leaderOf(engine.node)) && clock.now() - this.#leaderSeenAt > timeoutMs;
    return isQuorumLost ? Math.min(timeoutMs, TIMEOUTS_PER_ELECTION * electionMs) : timeoutMs;
  }

  tick(): void {
    if (O.isSome(leaderOf(this.#parts.engine.node))) this.#leaderSeenAt = this.#parts.clock.now();
  }
}

// ---- Failed requests ----
// Counts valid client requests that failed, and reports them to the journal once per tick.

/** Rejections caused by the cluster's state and not by the request. */
const CLUSTER_FAILURES: ReadonlySet<WhyRejected> = new Set([
  "NoLeader",
  "ForwardingDisabled",
  "NotAMember",
  "TransferInProgress",
  "UncommittedSizeExceeded",
  "SteppedDown",
  "Overloaded",
  "TooManyKeys",
  "Aborted",
  "Replaced",
]);

/** The requests that have failed since the last tick. */
export class FailedRequestCounter {
  readonly #journal: Pick<Journal, "recordOngoing">;
  #refused: Record<string, number> = {};
  #undecided = 0;
  #index: number | null = null;
  #hasAny = false;

  constructor(journal: Pick<Journal, "recordOngoing">) {
    this.#journal = journal;
  }

  /** Counts a failed write. */
  write(error: ProposeError): void {
    if (error.type === "Rejected") return this.read(error);
    this.#hasAny = true;
    this.#undecided++;
    this.#index = error.index ?? this.#index;
  }

  /** Counts a failed read. Reads have no effect, so none counts as undecided. */
  read(error: ProposeError): void {
    const why = error.type === "Rejected" ? error.reason : error.type;
    if (error.type === "Rejected" && !CLUSTER_FAILURES.has(error.reason)) return;
    this.#hasAny = true;
    this.#refused[why] = (this.#refused[why] ?? 0) + 1;
  }

  tick(): void {
    if (!this.#hasAny) return;
    const [refused, undecided, index] = [this.#refused, this.#undecided, this.#index];
    this.#refused = {};
    this.#undecided = 0;
    this.#index = null;
    this.#hasAny = false;
    this.#journal.recordOngoing({ type: "FailedRequests", refused, undecided, index });
  }
}

// ---- Replies ----
// Converts entry outcomes and leader responses into results for clients.

export class ClientReplies<Reply> {
  readonly #engine: Engine;
  readonly #system: SystemState;
  readonly #clients: Pick<ClientDirectory, "about">;
  #whyStopped: string | undefined;

  constructor(engine: Engine, system: SystemState, clients: Pick<ClientDirectory, "about">) {
    this.#engine = engine;
    this.#system = system;
    this.#clients = clients;
  }

  /** Makes later rejections explain why the node stopped. */
  stopped(why: string): void {
    this.#whyStopped = why;
  }

  /** Builds a rejection that names the current leader, if known. */
  readonly rejected = (reason: WhyRejected, message = this.#whyStopped): ProposalRejected => {
    const { addresses } = this.#system;
    const leader = pipe(
      this.#engine.node.lead,
      O.map((id) => ({ id, address: O.fromNullable(addresses.get(id)), ...this.#clients.about(id) })),
    );
    const rejection: ProposalRejected = { type: "Rejected", reason, leader };
    return message === undefined ? rejection : { ...rejection, message };
  };

  /** The state machine's reply, if the entry held a command that was applied. */
  readonly reply = (outcome: EntryOutcome<Reply>): Either<ProposeError, Reply> => {
    switch (outcome.type) {
      case "Replied":
        return E.right(outcome.reply);
      case "SessionExpired":
      case "TooManyKeys":
      case "KeyReused":
        return E.left(this.rejected(outcome.type));
      case "AlreadyAcknowledged":
        return E.left({
          type: "Unknown",
          message: "An earlier attempt was applied, but its reply is no longer cached.",
        });
      case "ReplyUnreadable":
        return E.left({
          type: "Unknown",
          message: `The command was applied, but its cached reply cannot be decoded: ${outcome.message}`,
        });
      case "Nothing":
        return E.left(this.rejected("InvalidRequest", "The leader cannot read the command."));
      case "Opened":
      case "Closed":
      case "Reconfigured":
        return E.left({ type: "Unknown", message: "The entry holds no command." });
    }
  };

  /** The id of the session that the entry opened. */
  readonly session = (outcome: EntryOutcome<Reply>): Either<ProposeError, number> =>
    outcome.type === "Opened" ? E.right(outcome.session) : E.left(
      outcome.type === "TooManyKeys"
        ? this.rejected(outcome.type)
        : { type: "Unknown", message: "No session was opened." },
    );

  /** Converts the response to a forwarded request. Without a response, the outcome is unknown. */
  readonly ofLeader = (response: Option<Either<WhyRejected, LeaderResponse>>): Either<ProposeError, LeaderResponse> =>
    pipe(
      response,
      O.match(
        (): Either<ProposeError, LeaderResponse> => E.left({ type: "Unknown", message: "The leader did not answer." }),
        E.mapLeft(this.rejected),
      ),
    );
}
