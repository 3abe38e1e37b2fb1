/**
 * Server-sent events (the format of `EventSource`), as fast as the client takes them.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Cancel, Clock } from "../clock/clock.ts";
import type { RaftNode } from "../node/raft_node.ts";
import { type HttpProblem, problem, RETRY_AFTER } from "./http_problem.ts";
import { streamReply, textReply } from "./reply.ts";

/** An event; without data, it is only remembered how far the client has come. */
export interface ServerEvent {
  /** What the client says in `Last-Event-ID` to go on after this event. Without one, it goes on after an earlier event. */
  readonly id?: string;
  /** Text, perhaps of several lines. */
  readonly data?: string;
}

/**
 * After so many milliseconds without an event, a comment keeps proxies from closing the connection; or the stream ends, because
 * the node has lost the others, and the client had better ask one of them.
 */
const QUIET_MS = 15_000;

/** So many characters are gathered while the client takes what was before. */
const MOST_GATHERED = 65_536;

/** The second one has nginx pass on events as they come. */
const HEADERS = { "content-type": "text/event-stream", "x-accel-buffering": "no" };

const ENCODER = new TextEncoder();

/** The node whose events are told. */
type WatchedNode = Pick<RaftNode<never, unknown, never, unknown>, "status">;

/** The streams of a server: there may be only so many, and they end when it closes. */
export class EventStreams {
  readonly #node: WatchedNode;
  readonly #clock: Clock;
  readonly #most: number;
  readonly #open = new Set<EventStream>();
  #isClosed = false;
  /** Calls off the next look at all of them: a timer for each event would cost more than the event. */
  #cancel: Cancel | null = null;

  /** At most `most` at a time. */
  constructor(node: WatchedNode, clock: Clock, most: number) {
    this.#node = node;
    this.#clock = clock;
    this.#most = most;
  }

  /** How many there are. */
  get size(): number {
    return this.#open.size;
  }

  /**
   * Answers with what `listen` tells, until that ends or the client leaves; on the left if there are too many. The client gets
   * `begin`, an id, at once.
   */
  reply(
    request: Request,
    begin: string,
    listen: (signal: AbortSignal) => AsyncIterable<ServerEvent>,
  ): Either<HttpProblem, Response> {
    if (request.method === "HEAD") return E.right(textReply("", HEADERS["content-type"]));
    if (this.#isClosed || this.#open.size >= this.#most) return E.left(TOO_MANY);
    const stream = new EventStream(begin);
    this.#open.add(stream);
    this.#cancel ??= this.#clock.after(QUIET_MS, () => this.#look());
    stream.signal.addEventListener("abort", () => this.#left(stream), { once: true });
    void stream.gather(listen(stream.signal));
    return E.right(streamReply(stream.body, HEADERS));
  }

  /** Ends them all. */
  close(): void {
    this.#isClosed = true;
    for (const stream of this.#open) stream.end();
  }

  #look(): void {
    const isAlone = O.isNone(this.#node.status().lead);
    this.#cancel = this.#clock.after(QUIET_MS, () => this.#look());
    for (const stream of this.#open) stream.look(isAlone);
  }

  #left(stream: EventStream): void {
    this.#open.delete(stream);
    if (this.#open.size > 0) return;
    this.#cancel?.();
    this.#cancel = null;
  }
}

const TOO_MANY = problem(429, "Overloaded", "Cannot serve another watcher: there are too many already.", {
  headers: RETRY_AFTER,
});

/** Gathers events while the client reads, and waits while it does not. */
class EventStream {
  readonly body: ReadableStream<Uint8Array<ArrayBuffer>>;
  readonly #controller = new AbortController();
  #isQuiet = true;
  #id: string;
  #text: string;
  #isOver = false;
  /** Whoever waits for the other side: the client for an event, or the events for the client. */
  #wake: () => void = () => {};

  constructor(begin: string) {
    this.#id = begin;
    this.#text = `id: ${begin}\n\n`;
    this.signal.addEventListener("abort", () => this.#wake(), { once: true });
    this.body = new ReadableStream({
      pull: (stream) => this.#pull(stream),
      cancel: () => this.end(),
    }, { highWaterMark: 0 });
  }

  /** Aborts when it ends. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  end(): void {
    this.#controller.abort();
  }

  /** To be called now and then, with whether the node has lost the others. */
  look(isAlone: boolean): void {
    if (isAlone) return this.end();
    if (this.#isQuiet && this.#text === "") {
      this.#text = `: nothing new\nid: ${this.#id}\n\n`;
      this.#wake();
    }
    this.#isQuiet = true;
  }

  async gather(events: AsyncIterable<ServerEvent>): Promise<void> {
    try {
      for await (const { id, data } of events) {
        if (id !== undefined) this.#id = id;
        if (data === undefined) continue;
        this.#isQuiet = false;
        if (id !== undefined) this.#text += `id: ${id}\n`;
        this.#text += `data: ${data.replaceAll(/\r\n|\r|\n/g, "\ndata: ")}\n\n`;
        this.#wake();
        while (this.#text.length > MOST_GATHERED && !this.signal.aborted) await this.#other();
        if (this.signal.aborted) break;
      }
    } catch {
      // The client connects again, and goes on after the last event that it has got.
    }
    this.#isOver = true;
    this.end();
    this.#wake(); // where it was aborted before, nobody hears of that any more
  }

  async #pull(stream: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>>): Promise<void> {
    if (this.#text === "" && !this.#isOver) await this.#other();
    if (this.#text !== "") stream.enqueue(ENCODER.encode(this.#text));
    else stream.close();
    this.#text = "";
    this.#wake();
  }

  #other(): Promise<void> {
    return new Promise((resolve) => this.#wake = resolve);
  }
}
