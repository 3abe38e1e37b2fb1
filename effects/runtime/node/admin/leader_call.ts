// Sends one administrative request to the leader, possibly in several attempts that share a deadline. It remembers
// whether an attempt went unanswered, because the outcome is then unknown even if a later attempt is rejected.
//
// A forwarded request carries no deadline, so the leader works on it only for its own `requestTimeoutMs`, and then
// leaves it unanswered.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { withAnySignal } from "../../../base/abortable.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { ProposeError, RequestOptions, WhyRejected } from "../contract/raft_node.ts";
import type { PeerRequest, PeerResponses } from "../peers/peer_requests.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { Requests } from "../requests/requests.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";

export interface LeaderCallParts extends NodeContext {
  readonly requests: Requests;
  readonly rpc: PeerClient;
}

const unanswered = (): ProposeError => ({ type: "Unknown", message: "The leader did not answer." });

export function isRejected(error: ProposeError, ...reasons: readonly WhyRejected[]): boolean {
  return error.type === "Rejected" && reasons.includes(error.reason);
}

/** Waits until a leader is known, which may be this node. Fails with `NoLeader` at the deadline. */
export async function findLeader(
  parts: LeaderCallParts,
  options: RequestOptions,
): Promise<Either<ProposeError, NodeId>> {
  const { clock, engine, requests, settings: { requestTimeoutMs, tickMs }, signal } = parts;
  const deadline = deadlineOf(clock, options, requestTimeoutMs);
  while (O.isNone(engine.node.lead)) {
    const gaveUp = signal.aborted || options.signal?.aborted || clock.now() >= deadline;
    if (gaveUp) return E.left(requests.rejected("NoLeader"));
    await wait(tickMs, clock, signal);
  }
  return signal.aborted ? E.left(requests.rejected("Aborted")) : E.right(engine.node.lead.value);
}

export class LeaderCall {
  readonly #parts: LeaderCallParts;
  readonly #deadline: number;
  readonly #signal: AbortSignal | undefined;
  #wasUnanswered = false;

  constructor(parts: LeaderCallParts, options: RequestOptions) {
    this.#parts = parts;
    this.#deadline = deadlineOf(parts.clock, options, parts.settings.requestTimeoutMs);
    this.#signal = options.signal;
  }

  /** Whether an attempt may have been executed without this node's knowledge. */
  get wasUnanswered(): boolean {
    return this.#wasUnanswered;
  }

  /** The caller's options, with the time that is left. */
  get remaining(): RequestOptions & { readonly timeoutMs: number } {
    return { signal: this.#signal, timeoutMs: Math.max(0, this.#deadline - this.#parts.clock.now()) };
  }

  /** Sends `request` once. If it `isRepeatable`, this fails with `Unknown` as soon as the answer is overdue. */
  async ask<T extends PeerRequest["type"]>(
    leader: NodeId,
    request: PeerRequest & { readonly type: T },
    { isRepeatable = true }: { readonly isRepeatable?: boolean } = {},
  ): Promise<Either<ProposeError, PeerResponses[T]>> {
    const { requests, rpc } = this.#parts;
    const settled = new AbortController();
    const pending = rpc.ask<T>(leader, request, this.remaining);
    void Promise.allSettled([pending]).then(() => settled.abort());
    if (isRepeatable) await withAnySignal([settled.signal, this.#signal], (stop) => this.#untilOverdue(leader, stop));
    const response = isRepeatable && !settled.signal.aborted ? O.none : await pending;

    this.#wasUnanswered ||= O.isNone(response);
    if (O.isNone(response)) return E.left(unanswered());
    return E.isLeft(response.value) ? E.left(requests.rejected(response.value.left)) : response.value;
  }

  /** Pauses before another attempt. Returns false if the call must end instead. */
  async pause(): Promise<boolean> {
    const { clock, settings: { tickMs }, signal } = this.#parts;
    if (this.remaining.timeoutMs <= tickMs) return false;
    return await withAnySignal([signal, this.#signal], async (stop) => {
      await wait(tickMs, clock, stop);
      return !stop.aborted;
    });
  }

  /** Ends the call with the error of its last attempt. The rejection of a retry says nothing about an earlier attempt. */
  fail(error: ProposeError): Either<ProposeError, never> {
    return E.left(this.#wasUnanswered && error.type === "Rejected" ? unanswered() : error);
  }

  /** Resolves once the request or its answer must have been lost. A replaced leader gets a short time to say so. */
  async #untilOverdue(leader: NodeId, stop: AbortSignal): Promise<void> {
    const { clock, engine, settings: { electionMs, requestTimeoutMs, tickMs, waits } } = this.#parts;
    let until = clock.now() + requestTimeoutMs + 2 * electionMs;
    while (!stop.aborted && clock.now() < until) {
      await wait(tickMs, clock, stop);
      const isReplaced = O.isSome(engine.node.lead) && engine.node.lead.value !== leader;
      if (isReplaced) until = Math.min(until, clock.now() + waits.shortTimeoutMs);
    }
  }
}

/** Whether a forwarded request has failed because its leader did not answer, or no longer leads. */
export function isLeaderLost(error: ProposeError): boolean {
  return error.type === "Unknown" || isRejected(error, "NoLeader");
}
