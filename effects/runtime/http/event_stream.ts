// Server-sent event streams with backpressure and keep-alives. `EventStreams` holds the open streams of one server and
// enforces their limits. Each `EventStream` queues the events of one watch until its client reads them.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import { encodeText, EventBytes, MAX_SMALL_EVENT_BYTES, type ServerEvent } from "./event_bytes.ts";
import { type HttpProblem, problem, RETRY_AFTER } from "./http_problem.ts";
import { isCaughtUp, type ProbedNode } from "./readiness.ts";
import { streamReply, textReply } from "./reply.ts";
import { authorize, type Tokens } from "./token.ts";

export type { ServerEvent };

/** Well below the idle timeouts of proxies and of `Bun.serve`, whose default is 10 seconds. */
const KEEP_ALIVE_MS = 5_000;

/** The bytes that wait for a slow client before the event source is paused. */
const MAX_BUFFERED = 16_384;

/**
 * Some clients ignore an id without data, and would miss the changes during a reconnect before their first event. Its name
 * hides this event from `onmessage`, and the lack of a space hides it from parsers that look for `data: `.
 */
const POSITION_EVENT = 'event: position\ndata:{"type":"position"}\n';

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
  readonly #open = new Set<EventStream>();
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
    const stream = new EventStream(startId, this.#bytes, () => O.isNone(authorize(request, this.#tokens, "read")));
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

  #remove(stream: EventStream): void {
    this.#open.delete(stream);
    if (this.#open.size > 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}

const TOO_MANY_WATCHES = problem(429, "Overloaded", "Too many watches are open. Retry later or use another node.", {
  headers: RETRY_AFTER,
});

class EventStream {
  readonly body: ReadableStream<Uint8Array<ArrayBuffer>>;
  readonly #controller = new AbortController();
  readonly #bytes: EventBytes;
  #output: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>> | undefined;
  #lastId: string;
  /** The events that the HTTP server has not asked for yet, oldest first. */
  #queue: Bytes[] = [];
  /** The events of the chunk that the HTTP server is sending. */
  #sending: readonly Bytes[] = [];
  /** The bytes in `#queue` and `#sending`. */
  #size = 0;
  #hasReadSinceKeepAlive = true;
  /** Resumes `#pull`, which waits for an event. */
  #wakeClient: () => void = () => {};
  /** Resumes `pump`, which waits for room in the queue. */
  #wakeSource: () => void = () => {};

  constructor(startId: string, bytes: EventBytes, readonly isAllowed: () => boolean) {
    this.#lastId = startId;
    this.#bytes = bytes;
    this.#add(encodeText(`${POSITION_EVENT}id: ${startId}\n\n`));
    this.body = new ReadableStream({
      start: (output) => {
        this.#output = output;
      },
      pull: (output) => this.#pull(output),
      cancel: () => this.#discard(),
    }, { highWaterMark: 0 });
  }

  /** Aborts when the stream ends. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether the client has left a large event unread since the last keep-alive. */
  get isStalled(): boolean {
    return !this.#hasReadSinceKeepAlive && this.#size > MAX_BUFFERED;
  }

  /** Ends the stream after its queued events. They stop counting as held now, because the client may never read them. */
  end(): void {
    if (this.signal.aborted) return;
    for (const event of [...this.#sending, ...this.#queue]) this.#bytes.release(event);
    this.#controller.abort();
    this.#wakeClient();
    this.#wakeSource();
  }

  /** Ends the stream and drops its queued events. */
  abort(): void {
    this.#discard();
    this.#output?.error(new Error("Aborted a watch that the client stopped reading."));
  }

  keepAlive(line: string): void {
    this.#hasReadSinceKeepAlive = false;
    if (this.#size <= MAX_BUFFERED) this.#add(encodeText(`${line}\nid: ${this.#lastId}\n\n`));
  }

  /** Queues `events` until they or the stream end, and pauses while the queue is full. */
  async pump(events: AsyncIterable<ServerEvent>): Promise<void> {
    try {
      for await (const { id, data } of events) {
        if (this.signal.aborted) break;
        if (id !== undefined) this.#lastId = id;
        if (data === undefined) continue;
        this.#add(this.#bytes.encode(id, data));
        while (this.#size > MAX_BUFFERED && !this.signal.aborted) {
          await new Promise<void>((resolve) => this.#wakeSource = resolve);
        }
        if (this.signal.aborted) break;
      }
    } catch {
      // The client reconnects and resumes after the last event that it received.
    }
    this.end();
  }

  #add(event: Bytes): void {
    this.#queue.push(event);
    this.#size += event.length;
    this.#bytes.hold(event);
    this.#wakeClient();
  }

  #discard(): void {
    this.end();
    this.#queue = [];
    this.#sending = [];
  }

  /** The server asks for more once it has sent the previous chunk. */
  async #pull(output: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>>): Promise<void> {
    this.#hasReadSinceKeepAlive = true;
    for (const event of this.#sending) {
      this.#size -= event.length;
      if (!this.signal.aborted) this.#bytes.release(event);
    }
    this.#sending = [];
    this.#wakeSource();
    if (this.#queue.length === 0 && !this.signal.aborted) {
      await new Promise<void>((resolve) => this.#wakeClient = resolve);
    }
    if (!this.isAllowed()) this.#discard();
    if (this.#queue.length === 0) return output.close();
    // Small events are joined. A large one is sent as it is, so that no stream has its own copy.
    const firstLarge = this.#queue.findIndex(({ length }) => length > MAX_SMALL_EVENT_BYTES);
    this.#sending = this.#queue.splice(0, firstLarge < 0 ? Infinity : Math.max(firstLarge, 1));
    const chunk = this.#sending.length === 1 ? this.#sending[0] : concatBytes(this.#sending);
    output.enqueue(chunk as Uint8Array<ArrayBuffer>);
  }
}
