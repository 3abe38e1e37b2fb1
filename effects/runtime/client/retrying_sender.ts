// The client's retry loop: chooses node after node, and tracks whether any attempt may have taken effect.
//
// The nodes deduplicate a retried command only within `RETRY_WINDOW_MS`. A command therefore carries the time of its
// first attempt, and is not retried after that window (see `first_attempt.ts`).
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { withAnySignal } from "../../base/abortable.ts";
import { type Clock, dateOf, wait } from "../../base/clock/clock.ts";
import type { Random } from "../../base/random/random.ts";
import { type Attempt, attempt, type ClientError, type Fetch, type NodeRequest } from "./attempt.ts";
import { FIRST_SENT_PARAMETER, RETRY_WINDOW_MS } from "./first_attempt.ts";
import { NodeSelector, type NodeUrls } from "./node_selector.ts";
import { ACCEPTS_HEADER, type Feature, readHints, SESSION_HEADER } from "./routing_hints.ts";
import { type AttemptHistory, errorOf, isDefinitelyRejected, NO_ATTEMPTS, recordFailure } from "./attempt_history.ts";

/** After this many refusals, a command is sent without its time. Nodes behind one URL may have very different clocks. */
const MAX_TIME_REFUSALS = 3;

export interface SenderParts {
  readonly fetch: Fetch;
  readonly clock: Pick<Clock, "now" | "after" | "date">;
  /** Jitters the backoff. */
  readonly random: Pick<Random, "next">;
}

/** Caps each attempt, so that one hung node cannot use up the whole deadline. */
const MAX_ATTEMPT_MS = 10_000;

/** An attempt gets half of the remaining time, but at least this much. */
const MIN_ATTEMPT_MS = 1_000;

/** With less time left, a retry would risk turning a definite rejection into a timeout. */
const MIN_RETRY_MS = 250;

/** The exponential backoff between rounds through the nodes. */
const BACKOFF_MS = { first: 25, max: 1_000 };

/** A response or an error, together with the attempts that failed. */
export interface Sent {
  /** `url` is the node that responded, and `session` the session that it opened, or empty. */
  readonly result: Either<ClientError, { readonly body: Bytes; readonly url: string; readonly session: string }>;
  readonly history: AttemptHistory;
  /** Set if the node does not accept the request's batch or session. A simpler request may succeed. */
  readonly isRefused?: true;
}

/** Sends requests to a cluster, with failover. */
export class RetryingSender {
  readonly #parts: SenderParts;
  readonly #urls: NodeUrls;
  readonly #selector: NodeSelector;
  readonly #closing = new AbortController();
  /** Converts the monotonic time to the nodes' time. A node that disagrees corrects it. */
  #dateOffset: number;

  constructor(urls: NodeUrls, parts: SenderParts) {
    this.#parts = parts;
    this.#urls = urls;
    this.#selector = new NodeSelector(urls, parts.clock, parts.random);
    this.#dateOffset = dateOf(parts.clock) - parts.clock.now();
  }

  /** Resolves with a response or an error by `deadline`. `history` holds earlier attempts of the same commands. */
  send(request: NodeRequest, deadline: number, signal?: AbortSignal, history = NO_ATTEMPTS): Promise<Sent> {
    const send = (stop: AbortSignal): Promise<Sent> => this.#send(request, deadline, stop, history);
    return signal === undefined ? send(this.closed) : withAnySignal([signal, this.closed], send);
  }

  async #send(request: NodeRequest, deadline: number, stop: AbortSignal, history: Sent["history"]): Promise<Sent> {
    const { clock } = this.#parts;
    let timeRefusals = 0;
    for (let tries = 0; !stop.aborted; tries++) {
      const now = clock.now();
      const leftMs = timeForAttempt(history, deadline, now);
      if (leftMs === 0) break;

      const url = this.#selector.current;
      if ("batch" in request.parameters && !this.accepts("batches")) return { ...failed(history), isRefused: true };
      const firstSentAt = Math.min(history.uncertainSince, now);
      const timed = timeRefusals < MAX_TIME_REFUSALS ? this.#withTime(request, firstSentAt) : request;
      const { headers, result } = await this.#attempt(url, timed, leftMs, stop);
      if (E.isRight(result)) {
        return { result: E.right({ body: result.right, url, session: headers?.get(SESSION_HEADER) ?? "" }), history };
      }

      const { nodeTime, refusesFeature, retry } = result.left;
      if (nodeTime !== undefined && timed !== request) {
        timeRefusals++;
        this.#dateOffset = nodeTime - this.#parts.clock.now();
        continue;
      }
      if (refusesFeature) {
        this.#selector.markRefused(url);
        if (!needsSession(request, history)) return { ...failed(history), isRefused: true };
        this.#selector.markFailed(url);
      }
      history = recordFailure(history, result.left, request, now);
      if (retry === "never" && !refusesFeature) return failed(history);

      const nodeCount = this.#urls.all.length;
      const hasTriedAllNodes = (tries + 1) % nodeCount === 0;
      if (retry === "later" || hasTriedAllNodes) {
        await backOff(this.#parts, Math.floor(tries / nodeCount), stop, deadline - clock.now());
      }
    }
    return { result: E.left(errorOf(history, "Timeout")), history };
  }

  /** Whether the node that gets the next request has announced the feature. */
  accepts(feature: Feature): boolean {
    return this.#selector.accepts(feature);
  }

  /** Aborts when the client is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  close(): void {
    this.#closing.abort();
  }

  /** Adds the time of the first attempt to a command, unless the node is known not to take it. */
  #withTime(request: NodeRequest, firstSentAt: number): NodeRequest {
    if (request.path !== "propose" || this.#selector.lacks("times")) return request;
    const date = String(Math.floor(firstSentAt + this.#dateOffset));
    return { ...request, parameters: { ...request.parameters, [FIRST_SENT_PARAMETER]: date } };
  }

  /** Sends the request once, and learns from the response which node to ask next. */
  async #attempt(url: string, request: NodeRequest, leftMs: number, signal: AbortSignal): Promise<Attempt> {
    const { clock, fetch } = this.#parts;
    const timeoutMs = Math.min(MAX_ATTEMPT_MS, leftMs, Math.max(leftMs / 2, MIN_ATTEMPT_MS));
    const startedAt = clock.now();
    const { headers, result } = await attempt(url, request, { clock, fetch, signal, timeoutMs });
    if (headers !== undefined) {
      const { leader, members } = readHints(headers);
      this.#urls.learn(url, members);
      this.#selector.follow(url, leader, headers.get(ACCEPTS_HEADER) ?? "");
    }
    if (E.isLeft(result) && result.left.retry === "elsewhere") {
      if (headers === undefined && result.left.reason === "Aborted") this.#selector.markAbandoned(url, startedAt);
      else this.#selector.markFailed(url);
    }
    return { headers, result };
  }
}

/** The milliseconds that are left for another attempt, or 0 if none should be made. */
function timeForAttempt(history: AttemptHistory, deadline: number, now: number): number {
  const leftMs = Math.min(deadline, history.uncertainSince + RETRY_WINDOW_MS) - now;
  const minMs = isDefinitelyRejected(history) ? MIN_RETRY_MS : 0;
  return leftMs <= minMs ? 0 : leftMs;
}

/** A command that may have been applied in a session must be retried in it, on a node that accepts the session. */
function needsSession(request: NodeRequest, history: AttemptHistory): boolean {
  const isInSession = "number" in request.parameters;
  return isInSession && history.uncertainSince < Infinity;
}

function failed(history: AttemptHistory): Sent {
  return { result: E.left(errorOf(history, "Unknown")), history };
}

/** Waits with exponential backoff. The jitter keeps clients from retrying in lockstep. */
export async function backOff(
  { clock, random }: Pick<SenderParts, "clock" | "random">,
  round: number,
  signal: AbortSignal,
  leftMs = Infinity,
): Promise<void> {
  const maxMs = Math.min(BACKOFF_MS.first * 2 ** round, BACKOFF_MS.max);
  await wait(Math.min(leftMs, maxMs * (0.5 + random.next() / 2)), clock, signal);
}
