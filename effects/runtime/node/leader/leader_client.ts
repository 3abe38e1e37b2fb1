/**
 * Sends requests to peers, usually the leader, and enforces their timeouts.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../clock/clock.ts";
import type { OpenTransport, WhyUnsent } from "../../transport/transport.ts";
import type { RequestOptions, WhyRejected } from "../raft_node.ts";
import { deadlineOf } from "../clients/waiter.ts";
import { decodeResponse, encodeRequest, type LeaderRequest, type LeaderResponse } from "./leader_requests.ts";

export interface LeaderClientParts {
  /** A random name for this process. Together with a counter it makes request ids unique across restarts. */
  readonly run: string;
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly transport: () => OpenTransport | null;
  readonly signal: AbortSignal;
}

export class LeaderClient {
  readonly #parts: LeaderClientParts;
  readonly #waiting = new Map<AbortController, number>();
  #counter = 0;

  constructor(parts: LeaderClientParts) {
    this.#parts = parts;
    parts.signal.addEventListener("abort", () => {
      for (const controller of this.#waiting.keys()) controller.abort();
    }, { once: true });
  }

  /**
   * Sends a request once. None means that no response arrived and the request may have been executed. A request that
   * was never sent is rejected, and is safe to retry.
   */
  async ask(
    leader: NodeId,
    request: LeaderRequest,
    options: RequestOptions = {},
  ): Promise<Option<Either<WhyRejected, LeaderResponse>>> {
    const { clock, run, signal, timeoutMs, transport } = this.#parts;
    const open = transport();
    if (open === null || signal.aborted) return O.some(E.left("Aborted"));
    const controller = new AbortController();
    this.#waiting.set(controller, deadlineOf(clock, options, timeoutMs));
    const payload = encodeRequest({ run, counter: ++this.#counter }, request);
    const rejections: WhyRejected[] = [];
    const response = await open.request(
      leader,
      payload,
      controller.signal,
      (why) => void rejections.push(REJECTIONS[why]),
    );
    this.#waiting.delete(controller);
    if (rejections.length > 0) return O.some(E.left(rejections[0]));
    return pipe(response, O.chain((bytes) => O.fromEither(decodeResponse(bytes))));
  }

  /** Aborts overdue requests. */
  expire(now: number): void {
    for (const [controller, deadline] of this.#waiting) if (deadline <= now) controller.abort();
  }
}

const REJECTIONS: Readonly<Record<WhyUnsent, WhyRejected>> = {
  NoConnection: "NoLeader",
  QueueFull: "Overloaded",
  TooLarge: "TooLarge",
};
