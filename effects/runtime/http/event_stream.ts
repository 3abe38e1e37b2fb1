// Server-sent event streams with backpressure and keep-alives.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Cancel, Clock } from "../clock/clock.ts";
import { type HttpProblem, problem, RETRY_AFTER } from "./http_problem.ts";
import { isCaughtUp, type ProbedNode } from "./readiness.ts";
import { streamReply, textReply } from "./reply.ts";
import { authorize, type Tokens } from "./token.ts";

/** An event. One without data only advances the position that the next keep-alive reports. */
export interface ServerEvent {
  /** The value of `Last-Event-ID` that resumes after this event. */
  readonly id?: string;
  readonly data?: string;
}

/** Well below the idle timeouts of proxies and of `Bun.serve`, whose default is 10 seconds. */
const KEEP_ALIVE_MS = 5_000;

/** The number of characters buffered for a slow client before the event source is paused. */
const MAX_BUFFERED = 65_536;

/** `x-accel-buffering` stops nginx from buffering the stream. */
const HEADERS = { "content-type": "text/event-stream", "x-accel-buffering": "no" };

const ENCODER = new TextEncoder();

/**
 * The open streams of a server. They end if the node falls out of the cluster, so that clients fail over,
 * and when their token is replaced.
 */
export class EventStreams {
  readonly #node: ProbedNode;
  readonly #clock: Clock;
  readonly #maxStreams: number;
  readonly #tokens: Tokens;
  readonly #keepAliveLine: () => string;
  readonly #hasRoom: () => boolean;
  readonly #open = new Set<EventStream>();
  #isClosed = false;
  /** All streams share one timer: resetting a timer per event would cost more than the event. */
  #cancelTimer: Cancel | null = null;

  constructor(
    node: ProbedNode,
    clock: Clock,
    maxStreams: number,
    tokens: Tokens = { token: () => O.none },
    keepAliveLine = (): string => ": nothing new",
    hasRoom = (): boolean => true,
  ) {
    this.#node = node;
    this.#clock = clock;
    this.#maxStreams = maxStreams;
    this.#tokens = tokens;
    this.#keepAliveLine = keepAliveLine;
    this.#hasRoom = hasRoom;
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
    const stream = new EventStream(startId, () => O.isNone(authorize(request, this.#tokens, "read")));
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
  #lastId: string;
  #buffer: string;
  /** Wakes whichever side is waiting: the client on an empty buffer, or the event source on a full one. */
  #wake: () => void = () => {};

  constructor(startId: string, readonly isAllowed: () => boolean) {
    this.#lastId = startId;
    this.#buffer = `id: ${startId}\n\n`;
    this.signal.addEventListener("abort", () => this.#wake(), { once: true });
    this.body = new ReadableStream({ pull: (stream) => this.#pull(stream), cancel: () => this.end() }, {
      highWaterMark: 0,
    });
  }

  /** Aborts when the stream ends. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  end(): void {
    this.#controller.abort();
  }

  keepAlive(line: string): void {
    if (this.#buffer.length > MAX_BUFFERED) return;
    this.#buffer += `${line}\nid: ${this.#lastId}\n\n`;
    this.#wake();
  }

  async pump(events: AsyncIterable<ServerEvent>): Promise<void> {
    try {
      for await (const { id, data } of events) {
        if (id !== undefined) this.#lastId = id;
        if (data === undefined) continue;
        if (id !== undefined) this.#buffer += `id: ${id}\n`;
        this.#buffer += `data: ${data.replaceAll(/\r\n|\r|\n/g, "\ndata: ")}\n\n`;
        this.#wake();
        while (this.#buffer.length > MAX_BUFFERED && !this.signal.aborted) await this.#sleep();
        if (this.signal.aborted) break;
      }
    } catch {
      // The client reconnects and resumes after the last event that it received.
    }
    this.end();
  }

  async #pull(stream: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>>): Promise<void> {
    if (this.#buffer === "" && !this.signal.aborted) await this.#sleep();
    if (!this.isAllowed()) {
      this.#buffer = "";
      this.end();
    }
    if (this.#buffer !== "") stream.enqueue(ENCODER.encode(this.#buffer));
    else stream.close();
    this.#buffer = "";
    this.#wake();
  }

  #sleep(): Promise<void> {
    return new Promise((resolve) => this.#wake = resolve);
  }
}
