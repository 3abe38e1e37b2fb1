/**
 * The client's retry loop: tries node after node, and tracks whether any attempt may have taken effect.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Clock } from "../clock/clock.ts";
import { wait } from "../clock/wait.ts";
import type { Random } from "../random/random.ts";
import { attempt, type Failure, type Fetch, type Question } from "./attempt.ts";
import type { ClientError } from "./client_error.ts";
import { NodeSelector, type NodeUrls } from "./node_urls.ts";

export interface NodesParts {
  readonly fetch: Fetch;
  readonly clock: Pick<Clock, "now" | "after">;
  /** Jitters the backoff. */
  readonly random: Pick<Random, "next">;
}

/** Caps each attempt, so that one hung node cannot use up the whole deadline. */
const LONGEST_ATTEMPT_MS = 10_000;

/** An attempt gets half of the remaining time, but at least this much. */
const SHORTEST_ATTEMPT_MS = 1_000;

/** With less time left, a retry would risk turning a definite rejection into a timeout. */
const LEAST_RETRY_MS = 250;

/**
 * Retries of a command end this long after its first uncertain attempt. Nodes remember idempotency keys for at least 50
 * seconds, so a retry is always recognized.
 */
export const RETRY_WINDOW_MS = 40_000;

/** The exponential backoff between rounds through the nodes. */
const PAUSE_MS = { first: 25, longest: 1_000 };

/** Sends requests to a cluster, with failover. */
export class Nodes {
  readonly #parts: NodesParts;
  readonly #urls: NodeUrls;
  readonly #selector: NodeSelector;
  readonly #closing = new AbortController();

  constructor(urls: NodeUrls, parts: NodesParts) {
    this.#parts = parts;
    this.#urls = urls;
    this.#selector = new NodeSelector(urls, parts.clock, parts.random);
  }

  /** Resolves with the response body or an error within `timeoutMs`. */
  async ask(question: Question, timeoutMs: number, signal?: AbortSignal): Promise<Either<ClientError, Bytes>> {
    const { clock } = this.#parts;
    const began = clock.now();
    const stop = signal === undefined ? this.#closing.signal : AbortSignal.any([signal, this.#closing.signal]);
    let past: Past = { last: NOT_ASKED, unsureSince: Infinity };
    for (let tries = 0; !stop.aborted; tries++) {
      const now = clock.now();
      const left = Math.min(began + timeoutMs, past.unsureSince + RETRY_WINDOW_MS) - now;
      if (left <= (isAnswered(past) ? LEAST_RETRY_MS : 0)) break;
      const result = await this.#try(question, left, stop);
      if (E.isRight(result)) return result;
      past = after(past, result.left, question, now);
      const { retry } = result.left;
      if (retry === "never") return E.left(errorOf(past, "Unknown"));
      if (retry === "later" || (tries + 1) % this.#urls.all.length === 0) {
        await pause(this.#parts, Math.floor(tries / this.#urls.all.length), stop, began + timeoutMs - clock.now());
      }
    }
    return E.left(errorOf(past, "Timeout"));
  }

  /** Aborts when the client is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  close(): void {
    this.#closing.abort();
  }

  async #try(question: Question, left: number, signal: AbortSignal): Promise<Either<Failure, Bytes>> {
    const { clock, fetch } = this.#parts;
    const url = this.#selector.current;
    const timeoutMs = Math.min(LONGEST_ATTEMPT_MS, left, Math.max(left / 2, SHORTEST_ATTEMPT_MS));
    const { hints, result } = await attempt(url, question, { clock, fetch, signal, timeoutMs });
    if (hints !== undefined) {
      this.#urls.learn(url, hints.members);
      this.#selector.follow(url, hints.leader);
    }
    if (E.isLeft(result) && result.left.retry === "elsewhere") this.#selector.markFailed(url);
    return result;
  }
}

/** Waits with exponential backoff. The jitter keeps clients from retrying in lockstep. */
export async function pause(
  { clock, random }: Pick<NodesParts, "clock" | "random">,
  round: number,
  signal: AbortSignal,
  left = Infinity,
): Promise<void> {
  const most = Math.min(PAUSE_MS.first * 2 ** round, PAUSE_MS.longest);
  await wait(Math.min(left, most * (0.5 + random.next() / 2)), clock, signal);
}

const NOT_ASKED: Failure = {
  reason: "Aborted",
  message: "The request was aborted, or the client was closed, before it was sent.",
  executed: "no",
  retry: "never",
};

/** A summary of the failed attempts of one request. */
interface Past {
  /** The most informative failure. */
  readonly last: Failure;
  /** The start time of the first attempt that may have taken effect. */
  readonly unsureSince: number;
}

function after({ last, unsureSince }: Past, failure: Failure, { path }: Question, began: number): Past {
  const { executed, reason } = failure;
  // A node's response is more informative than a connection error, and the first timeout more than later, shorter ones.
  const hasSaid = reason !== "Unreachable" && (reason !== "Aborted" || executed === "no");
  const isNews = last === NOT_ASKED || hasSaid || (executed === "perhaps" && last.executed === "no");
  // Reads have no side effects, so earlier attempts do not matter.
  const before = path === "read" ? Infinity : unsureSince;
  return { last: isNews ? failure : last, unsureSince: Math.min(before, executed === "perhaps" ? began : Infinity) };
}

/** Whether a node rejected the request and no attempt can have taken effect. */
function isAnswered({ last, unsureSince }: Past): boolean {
  return last !== NOT_ASKED && last.reason !== "Unreachable" && !isOpen({ last, unsureSince });
}

/** Whether a command may have taken effect, or a read timed out. */
function isOpen({ last, unsureSince }: Past): boolean {
  return unsureSince < Infinity || last.executed === "perhaps";
}

/** Builds the final error. `open` is its type if the outcome is uncertain. */
function errorOf(past: Past, open: "Unknown" | "Timeout"): ClientError {
  const { message, reason } = past.last;
  return isOpen(past) ? { type: open, message } : { type: "Rejected", reason, message };
}
