// Keeps results inside the node until a majority has confirmed them. `result_check.ts` opens it. For a machine that does not hash
// its rows, it is always open.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { ReadError, RequestOptions } from "../contract/raft_node.ts";
import { Waiter, type Waiting } from "../state/waiter.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";

type GateParts = Pick<NodeContext, "clock" | "settings" | "system">;

interface HeldAnswer {
  /** The last command that the answer may depend on. */
  readonly index: number;
  readonly waiter: Waiting<void>;
}

const REPLACED: ReadError = {
  type: "Unknown",
  message: "This node's state was replaced before a majority had confirmed the answer.",
};

export class ResultGate {
  readonly #parts: GateParts;
  #confirmed = 0;
  /** In the order of their indexes. */
  #held: HeldAnswer[] = [];
  /** Counts the snapshots that have replaced the state. */
  #restores = 0;
  /** Set while nothing can be confirmed any more. */
  #failure: ReadError | null = null;

  constructor(parts: GateParts) {
    this.#parts = parts;
  }

  /** The results up to this index may leave the node. It is infinite if all of them may. */
  get limit(): number {
    return this.#confirmed >= this.#parts.system.results.index ? Infinity : this.#confirmed;
  }

  /** Returns an answer that comes from the present state, once that state is confirmed. */
  pass<A>(answer: Either<ReadError, A>, options: RequestOptions): Either<ReadError, A> | Promise<Either<ReadError, A>> {
    if (this.limit === Infinity) return answer;
    if (this.#failure !== null) return E.left(this.#failure);
    const { clock, settings, system } = this.#parts;
    const waiter = new Waiter<void, A>(deadlineOf(clock, options, settings.requestTimeoutMs), () => answer);
    this.#held.push({ index: system.results.index, waiter: waiter.abortWith(options, () => ({ type: "Timeout" })) });
    return waiter.answered;
  }

  /** Call before a long read of the state, such as a snapshot. Call the result after it, to wait until what was read may leave. */
  follow(): (options: RequestOptions) => Promise<Either<ReadError, void>> {
    const restores = this.#restores;
    return async (options) => {
      const isReplaced = restores !== this.#restores && this.#parts.system.results.index > 0;
      return isReplaced ? E.left(REPLACED) : await this.pass(E.right(undefined), options);
    };
  }

  confirmed(index: number): void {
    this.#confirmed = index;
    const count = this.#held.findLastIndex((held) => held.index <= index) + 1;
    for (const { waiter } of this.#held.splice(0, count)) waiter.resolve();
  }

  /** Fails the unconfirmed answers, until a snapshot has replaced the state. */
  fail(message: string): void {
    this.#failure = { type: "Unknown", message };
    this.#rejectAll(this.#failure);
  }

  restored(): void {
    this.#restores++;
    this.#confirmed = 0;
    this.#failure = null;
    this.#rejectAll(REPLACED);
  }

  /** Times out overdue answers, and drops abandoned ones. */
  expire(now: number): void {
    if (this.#held.length === 0) return;
    for (const { waiter } of this.#held) if (waiter.deadline <= now) waiter.reject({ type: "Timeout" });
    this.#held = this.#held.filter(({ waiter }) => waiter.waits);
  }

  #rejectAll(error: ReadError): void {
    for (const { waiter } of this.#held.splice(0)) waiter.reject(error);
  }
}
