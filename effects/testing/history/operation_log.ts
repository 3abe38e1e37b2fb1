// Records client operations as they are invoked and completed. The result is the history that the checks of a
// simulation read.
import type { Clock } from "../../base/clock/clock.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { ClientOperation, ObservedAnswer, ReceivedReply, Write, WriteMode } from "./client_operation.ts";

/** A write in flight. Retries can produce several replies; the first completes the write. */
export interface PendingWrite<Reply> {
  readonly number: number;
  /** Records a reply. */
  answered(observed: ReceivedReply<Reply>): void;
  /** Gives up: false if the command certainly had no effect, null if the outcome is unknown. */
  abandon(ok: false | null): void;
}

/** A read in flight. */
export interface PendingRead<Answer> {
  /** Completes the read, with null if it failed. */
  complete(seen: ObservedAnswer<Answer> | null): void;
}

/** How a command is proposed. */
export type WriteOptions = Pick<Write<unknown, unknown>, "client" | "manner" | "session">;

/** Notified of every invocation and every response. */
export interface OperationListener<Command, Reply, Query, Answer> {
  called(operation: ClientOperation<Command, Reply, Query, Answer>): void;
  /** `isFirst` is false for further replies to a retried write. */
  answered(operation: ClientOperation<Command, Reply, Query, Answer>, isFirst: boolean): void;
}

/** The operations of a run, in invocation order. */
export class OperationLog<Command, Reply, Query, Answer> {
  readonly #now: () => number;
  readonly #operations: ClientOperation<Command, Reply, Query, Answer>[] = [];
  readonly #listener: OperationListener<Command, Reply, Query, Answer>;

  /** `now` is the time in nanoseconds. */
  constructor(
    now: () => number,
    listener: OperationListener<Command, Reply, Query, Answer> = { called() {}, answered() {} },
  ) {
    this.#now = now;
    this.#listener = listener;
  }

  /** The current state of every operation. */
  get operations(): readonly ClientOperation<Command, Reply, Query, Answer>[] {
    return this.#operations;
  }

  /** The number of requests by outcome. */
  counts(): { readonly answered: number; readonly rejected: number; readonly unknown: number } {
    const counts = { answered: 0, rejected: 0, unknown: 0 };
    for (const { ok } of this.#operations) {
      if (ok === null) counts.unknown++;
      else if (ok) counts.answered++;
      else counts.rejected++;
    }
    return counts;
  }

  /** Records that a client proposes `command`. */
  write({ client, manner, session }: WriteOptions, command: Command): PendingWrite<Reply> {
    const replies: ReceivedReply<Reply>[] = [];
    const number = this.#operations.length + 1;
    const call = this.#now();
    const invocation = { type: "Write", number, client, manner, session, command, call, replies } as const;
    this.#listener.called(this.#store({ ...invocation, ok: null, return: null }));
    return {
      number,
      answered: (reply) => {
        replies.push(reply);
        const isFirst = replies.length === 1;
        if (isFirst) this.#store({ ...invocation, ok: true, return: this.#now() });
        this.#listener.answered(this.#operations[number - 1], isFirst);
      },
      abandon: (ok) => {
        if (replies.length === 0 && ok === false) this.#store({ ...invocation, ok: false, return: this.#now() });
      },
    };
  }

  /** Records that a client reads from `node`. */
  read(client: number, node: NodeId, query: Query): PendingRead<Answer> {
    const number = this.#operations.length + 1;
    const call = this.#now();
    const invocation = { type: "Read", number, client, node, query, call } as const;
    this.#listener.called(this.#store({ ...invocation, ok: null, return: null, seen: null }));
    return {
      complete: (seen) => {
        const operation = this.#store({ ...invocation, ok: seen !== null, return: this.#now(), seen });
        if (seen !== null) this.#listener.answered(operation, true);
      },
    };
  }

  /** Adds an operation, or replaces its earlier state. */
  #store(operation: ClientOperation<Command, Reply, Query, Answer>): ClientOperation<Command, Reply, Query, Answer> {
    this.#operations[operation.number - 1] = operation;
    return operation;
  }
}

export function nanoseconds(clock: Clock): number {
  return Math.round(clock.now() * 1e6);
}

/** A strictly increasing nanosecond clock, which keeps events at the same instant in order. */
export function strictlyIncreasingTime(clock: Clock): () => number {
  let last = 0;
  return () => last = Math.max(last + 1, nanoseconds(clock));
}

export const WRITE_MODES: readonly WriteMode[] = ["plain", "keyed", "session"];
