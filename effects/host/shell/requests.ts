// The requests that wait for their outcome: their batches, their limits, their deadlines and their failures. Each has a
// deadline, because the reducer may never answer it (rule 8).
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Ticket } from "../../../core/message.ts";
import { hasMethod } from "../../runtime/options/types.ts";
import { reasonOf } from "../../runtime/problem.ts";
import { definedOptions, refuse } from "../validate.ts";
import type { HostFailure, HostLeader, HostRequestOptions } from "./api.ts";
import type { Settings } from "./settings.ts";

const MAX_WAITING_REQUESTS = 100_000;
const MAX_WAITING_BYTES = 64 * 2 ** 20;
const MAX_BATCH_REQUESTS = 1_000;
const MAX_BATCH_BYTES = 100_000;

const MESSAGES: Readonly<Record<HostFailure["type"], string>> = {
  NotLeader: "This node is not the leader. Send the request to the leader, or wait until there is one.",
  InvalidRequest: "The request is invalid.",
  Overloaded: "Too many requests are waiting. Try again later.",
  ChangeInProgress: "Another membership change is in progress. Try again when it has finished.",
  TransferInProgress: "Leadership is being transferred. Try again in a moment.",
  TransferFailed: "The target has not become the leader. Check that it runs and can reach the other voters.",
  Replaced: "A later leader has replaced the entry. Send the request to that leader.",
  Unknown: "This node has received a snapshot in place of the entry. Read the state to learn the outcome.",
  Unconfirmed: "The change is committed, but the new voters have not confirmed it. " +
    "Repeat the request at their leader, and keep the removed nodes running until it succeeds.",
  Timeout: "The request has timed out. Check that this node is a member, that it can reach a majority of the voters, " +
    "and that its writes and theirs take much less than an election timeout.",
  Aborted: "The request's signal was aborted.",
  Stopped: "The host has stopped. If an error has caused that, `stopped` rejects with it.",
};

export type Outcome<A> = E.Either<Pick<HostFailure, "type"> & Partial<HostFailure>, A>;

/** It yields whenever it must wait, and is resumed in each turn. Its result ends the batch's remaining requests. */
export type Procedure<A> = Generator<void, Outcome<A>>;

/** Makes a request, with the command or change that `encode` returns. If `encode` throws, the request is invalid. */
export type Submit<A> = (options?: HostRequestOptions, encode?: () => Bytes) => Promise<E.Either<HostFailure, A>>;

interface Request {
  readonly data: Bytes;
  /** Only the first call counts. */
  finish(outcome: Outcome<unknown>): void;
}

/** Requests that share one procedure. */
export interface Batch {
  readonly ticket: Ticket;
  /** The requests that still wait, in order. */
  readonly requests: Set<Request>;
  bytes: number;
  /** Only an `open` batch accepts more requests. From `submitted` on, they may take effect although they fail. */
  phase: "open" | "closed" | "submitted" | "confirming";
}

/** What the requests need from their host. */
interface RequestHost {
  leader(): O.Option<HostLeader>;
  /** The last error of `send`. */
  sendFailure(): { readonly cause: unknown } | undefined;
  /** Asks for a turn after the caller's other requests, so that those share a batch. */
  requestTurn(): void;
}

const copyLeader = O.map((leader: HostLeader): HostLeader => ({ ...leader }));

export class Requests {
  readonly #settings: Settings;
  readonly #host: RequestHost;
  readonly #procedures = new Map<Batch, Procedure<unknown>>();
  #lastTicket = 0;
  #count = 0;
  #bytes = 0;
  #isStopped = false;

  constructor(settings: Settings, host: RequestHost) {
    this.#settings = settings;
    this.#host = host;
  }

  /** Returns a function whose calls share one procedure, until that procedure closes its batch or the batch is full. */
  submitter<A>(procedure: (batch: Batch) => Procedure<unknown>): Submit<A> {
    let batch: Batch | undefined;
    return (options, encode) => {
      const admitted = this.#admit(options, encode);
      if (E.isLeft(admitted)) return Promise.resolve(this.#complete(admitted, "open"));
      if (batch === undefined || !hasRoom(batch, admitted.right)) {
        batch = { ticket: ++this.#lastTicket, requests: new Set(), bytes: 0, phase: "open" };
        this.#procedures.set(batch, procedure(batch));
        this.#host.requestTurn();
      }
      return this.#wait(batch, admitted.right, options);
    };
  }

  /** Call once in each turn. */
  resume(): void {
    for (const [batch, procedure] of this.#procedures) {
      const { done, value } = procedure.next();
      if (done) finishAll(batch, value);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const batch of this.#procedures.keys()) finishAll(batch, failure("Stopped"));
  }

  #admit(options?: HostRequestOptions, encode?: () => Bytes): Outcome<Bytes> {
    if (this.#isStopped) return failure("Stopped");
    try {
      if (options !== undefined) checkOptions(options);
      const data = encode?.() ?? NO_BYTES;
      if (data.length > MAX_WAITING_BYTES) refuse("A command", `at most ${MAX_WAITING_BYTES} bytes`, data.length);
      if (options?.signal?.aborted) return failure("Aborted");
      const isFull = this.#count >= MAX_WAITING_REQUESTS || this.#bytes + data.length > MAX_WAITING_BYTES;
      return isFull ? failure("Overloaded") : E.right(data);
    } catch (error) {
      return invalid(reasonOf(error));
    }
  }

  #wait<A>(batch: Batch, data: Bytes, options: HostRequestOptions = {}): ReturnType<Submit<A>> {
    const { clock, raft, tickMs } = this.#settings;
    const { signal, timeoutMs = Math.max(5 * raft.electionTick * tickMs, 5_000) } = options;
    const earlierFailure = this.#host.sendFailure();
    return new Promise((resolve) => {
      const finish = (outcome: Outcome<A>): void => {
        if (!batch.requests.delete(request)) return;
        if (batch.requests.size === 0) this.#procedures.delete(batch);
        this.#count--;
        this.#bytes -= data.length;
        cancelTimer?.();
        signal?.removeEventListener("abort", abort);
        resolve(this.#complete(outcome, batch.phase));
      };
      const abort = (): void => finish(failure("Aborted"));
      const expire = (): void =>
        finish(E.left({ type: "Timeout", ...this.#host.sendFailure() !== earlierFailure && this.#host.sendFailure() }));
      const request: Request = { data, finish };
      const cancelTimer = timeoutMs === Infinity ? null : clock.after(timeoutMs, expire);
      signal?.addEventListener("abort", abort);
      batch.requests.add(request);
      batch.bytes += data.length;
      this.#count++;
      this.#bytes += data.length;
    });
  }

  #complete<A>(outcome: Outcome<A>, phase: Batch["phase"]): E.Either<HostFailure, A> {
    if (E.isRight(outcome)) return outcome;
    const { type, ...details } = phase === "confirming" ? { type: "Unconfirmed" as const } : outcome.left;
    const mayTakeEffect = phase === "submitted" || phase === "confirming";
    const leader = copyLeader(this.#host.leader());
    return E.left({ type, mayTakeEffect, leader, message: MESSAGES[type], ...details });
  }
}

export function failure(type: HostFailure["type"]): Outcome<never> {
  return E.left({ type });
}

export function invalid(message: string): Outcome<never> {
  return E.left({ type: "InvalidRequest", message });
}

/** A batch whose requests have all ended has no procedure any more. */
function hasRoom({ bytes, phase, requests: { size } }: Batch, data: Bytes): boolean {
  return phase === "open" && size > 0 && size < MAX_BATCH_REQUESTS && bytes + data.length <= MAX_BATCH_BYTES;
}

function finishAll({ requests }: Batch, outcome: Outcome<unknown>): void {
  for (const request of requests) request.finish(outcome);
}

function checkOptions(options: HostRequestOptions): void {
  if (hasMethod("addEventListener")(options)) throw new TypeError("Pass the signal as { signal }.");
  const { signal, timeoutMs = 0 } = definedOptions(options, ["timeoutMs", "signal"]);
  if (typeof timeoutMs !== "number" || !(timeoutMs >= 0)) refuse("timeoutMs", "a non-negative number", timeoutMs);
  if (signal !== undefined && !hasMethod("addEventListener")(signal)) refuse("signal", "an AbortSignal", signal);
}
