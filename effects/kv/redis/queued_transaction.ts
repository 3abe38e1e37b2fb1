// The requests queued between `MULTI` and `EXEC`.
import { error, line, type RespReply } from "../engine/reply.ts";
import { WORD_BYTES } from "../machine/cluster_limits.ts";
import type { RespRequest } from "./request_parser.ts";

/** Commands that run immediately inside a transaction. */
const NOT_QUEUED: ReadonlySet<string> = new Set(["multi", "exec", "discard", "watch", "quit", "reset"]);

const QUEUED = line("QUEUED");

export class QueuedTransaction {
  readonly requests: RespRequest[] = [];
  /** Set when a request was rejected, which makes `EXEC` fail. */
  isAborted = false;
  #size = 0;
  #words = 0;

  get memory(): number {
    return this.isAborted && this.requests.length === 0 ? 0 : this.#size + WORD_BYTES * this.#words;
  }

  /** Queues a request and returns `QUEUED`, or an error if the transaction grows too large. */
  add(request: RespRequest, maxBytes: number, maxWords: number): RespReply {
    if (this.isAborted) return QUEUED;
    this.#size += request.reduce((sum, word) => sum + word.length, 0);
    this.#words += request.length;
    if (this.#size > maxBytes || this.#words > maxWords) {
      this.isAborted = true;
      this.requests.length = 0;
      return this.#size > maxBytes
        ? error(`ERR a transaction must be at most ${maxBytes} bytes`)
        : tooManyWords(maxWords);
    }
    this.requests.push(request.map((word) => word.slice()));
    return QUEUED;
  }
}

export function tooManyWords(maxWords: number): RespReply {
  return error(`ERR a request or transaction must have at most ${maxWords} words (request-max-memory)`);
}

export function isQueued({ name }: { readonly name: string }): boolean {
  return !NOT_QUEUED.has(name);
}
