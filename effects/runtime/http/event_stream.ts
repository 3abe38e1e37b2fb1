// The open streams of server-sent events of one server. `EventStreams` limits their number and their memory, and sends
// their keep-alives. Each stream carries the events of one watch (`watch_stream.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import { EventBytes, type ServerEvent } from "./event_bytes.ts";
import { type HttpProblem, problem, RETRY_AFTER } from "./http_problem.ts";
import { isCaughtUp, type ProbedNode } from "./readiness.ts";
import { streamReply, textReply } from "./reply.ts";
import { authorize, type Tokens } from "./token.ts";
import { WatchStream } from "./watch_stream.ts";

export type { ServerEvent };

/** Well below the idle timeouts of proxies and of `Bun.serve`, whose default is 10 seconds. */
const KEEP_ALIVE_MS = 5_000;

/** `x-accel-buffering` stops nginx from buffering the stream. */
const HEADERS = { "content-type": "text/event-stream", "x-accel-buffering": "no" };

export interface EventStreamOptions {
  readonly maxStreams: number;
  /** The limit on the memory held by events that clients have yet to read. Default: none. */
  readonly maxHeldBytes?: number;
  /** Checked again before each chunk is sent. Default: no token. */
  readonly tokens?: Tokens;
  /** Returns the comment line that a keep-alive starts with. */
  readonly keepAliveLine?: () => string;
  /** Whether a new stream may be opened. Default: always. */
  readonly hasRoom?: () => boolean;
}

/**
 * The open streams of a server. They end if the node falls out of the cluster, so that clients fail over,
 * and when their token is replaced. While the events that wait for clients exceed `maxHeldBytes`, the streams whose
 * clients have stopped reading end too. A client can resume such a stream.
 */
export class EventStreams {
  readonly #node: ProbedNode;
  readonly #clock: Clock;
  readonly #maxStreams: number;
  readonly #tokens: Tokens;
  readonly #keepAliveLine: () => string;
  readonly #hasRoom: () => boolean;
  readonly #maxHeldBytes: number;
  readonly #bytes = new EventBytes();
  readonly #open = new Set<WatchStream>();
  #isClosed = false;
  /** All streams share one timer: resetting a timer per event would cost more than the event. */
  #cancelTimer: Cancel | null = null;

  constructor(node: ProbedNode, clock: Clock, options: EventStreamOptions) {
    this.#node = node;
    this.#clock = clock;
    this.#maxStreams = options.maxStreams;
    this.#maxHeldBytes = options.maxHeldBytes ?? Infinity;
    this.#tokens = options.tokens ?? { token: () => O.none };
    this.#keepAliveLine = options.keepAliveLine ?? (() => ": nothing new");
    this.#hasRoom = options.hasRoom ?? (() => true);
  }

  get size(): number {
    return this.#open.size;
  }

  /** Responds with `startId`, then with the events from `listen` until they end or the client disconnects. */
  reply(
    request: Request,
    startId: string,
    listen: (signal: AbortSignal) => AsyncIterable<ServerEvent>,
  ): Either<HttpProblem, Response> {
    if (request.method === "HEAD") return E.right(textReply("", HEADERS["content-type"]));
    if (this.#isClosed || this.#open.size >= this.#maxStreams || !this.#hasRoom()) return E.left(TOO_MANY_WATCHES);
    const stream = new WatchStream(startId, this.#bytes, () => O.isNone(authorize(request, this.#tokens, "read")));
    this.#open.add(stream);
    this.#cancelTimer ??= this.#clock.after(KEEP_ALIVE_MS, () => void this.#tick());
    stream.signal.addEventListener("abort", () => this.#remove(stream), { once: true });
    void stream.pump(listen(stream.signal));
    return E.right(streamReply(stream.body, HEADERS));
  }

  close(): void {
    this.#isClosed = true;
    for (const stream of this.#open) stream.end();
  }

  /**
   * Ends the stalled streams if memory is short, sends keep-alives, and ends all streams if the node has fallen behind.
   */
  async #tick(): Promise<void> {
    this.#cancelTimer = this.#clock.after(KEEP_ALIVE_MS, () => void this.#tick());
    for (const stream of this.#open) {
      if (this.#bytes.held > this.#maxHeldBytes && stream.isStalled) stream.abort();
    }
    const line = this.#keepAliveLine();
    for (const stream of this.#open) stream.keepAlive(line);
    if (await isCaughtUp(this.#node, KEEP_ALIVE_MS)) return;
    for (const stream of this.#open) stream.end();
  }

  #remove(stream: WatchStream): void {
    this.#open.delete(stream);
    if (this.#open.size > 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}

const TOO_MANY_WATCHES = problem(429, "Overloaded", "Too many watches are open. Retry later or use another node.", {
  headers: RETRY_AFTER,
});
