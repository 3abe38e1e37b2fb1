// A pending request. It settles exactly once: with its outcome, at its deadline, on abort, or when the node stops.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { ProposeError, RequestOptions } from "../contract/raft_node.ts";

/** A request that waits for a value of type `A`. */
export interface Waiting<A> {
  /** When the request times out, in monotonic milliseconds. */
  readonly deadline: number;
  /** Whether the request is still pending. */
  readonly waits: boolean;
  /** Computes the result ahead of time, for `resolve` to deliver. */
  prepare(answer: A): void;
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
  #whenSettled: ((answer: Answer<unknown>) => void) | null = null;
  #removeListener: (() => void) | null = null;
  readonly #failed: ((error: ProposeError) => void) | undefined;

  /** `failed` is called if the request is rejected, but not if its caller aborts it. */
  constructor(deadline: number, view: (answer: A) => Answer<B>, failed?: (error: ProposeError) => void) {
    this.deadline = deadline;
    this.#view = view;
    this.#failed = failed;
    this.answered = new Promise((resolve) => this.#resolve = resolve);
  }

  /** Fails the request with `errorOnAbort()` when the caller's signal aborts. */
  abortWith({ signal }: RequestOptions, errorOnAbort: () => ProposeError): this {
    if (signal === undefined) return this;
    const abort = (): void => {
      if (this.waits) this.#settle(E.left(errorOnAbort()));
    };
    if (signal.aborted) abort();
    else signal.addEventListener("abort", abort, { once: true });
    this.#removeListener = () => signal.removeEventListener("abort", abort);
    return this;
  }

  /** Registers a callback that runs on settlement, before the caller resumes. */
  whenSettled(settled: (answer: Answer<unknown>) => void): void {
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
    this.#removeListener?.();
    this.#removeListener = null;
    this.#whenSettled?.(answer);
    resolve?.(answer);
  }
}
