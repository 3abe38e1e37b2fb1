/**
 * The transaction that a client has begun with `MULTI`: its requests, until it says `EXEC`.
 *
 * @module
 */
import { error, line, type RespReply } from "../engine/reply.ts";
import type { RespRequest } from "./request_parser.ts";

/** What a client may send in a transaction that is not a part of it. */
const NOT_QUEUED: ReadonlySet<string> = new Set(["multi", "exec", "discard", "watch", "quit", "reset"]);

const QUEUED = line("QUEUED");

/** Requests in their order. */
export class QueuedTransaction {
  readonly requests: RespRequest[] = [];
  /** Whether one of them was refused: then none is executed. */
  isAborted = false;
  #size = 0;

  /** Takes a request that is a part of the transaction, and returns the reply to it. */
  add(request: RespRequest, mostBytes: number): RespReply {
    if (this.isAborted) return QUEUED;
    this.#size += request.reduce((sum, word) => sum + word.length, 0);
    if (this.#size > mostBytes) {
      this.isAborted = true;
      this.requests.length = 0;
      return error(`ERR a transaction must be at most ${mostBytes} bytes`);
    }
    this.requests.push(request.map((word) => word.slice()));
    return QUEUED;
  }
}

/** Whether a request with this command waits for `EXEC` in a transaction. */
export function isQueued({ name }: { readonly name: string }): boolean {
  return !NOT_QUEUED.has(name);
}
