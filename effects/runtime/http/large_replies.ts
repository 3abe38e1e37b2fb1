// Limits the memory held by large responses that clients have not read yet. Such a response is streamed in chunks. At
// the limit, responses whose clients have stopped reading are aborted, and new ones fail with 429.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { type Awaitable, type HttpProblem, problem, RETRY_AFTER } from "./http_problem.ts";
import type { RequestLimits } from "./limits.ts";
import { bytesReply, streamReply, textReply } from "./reply.ts";

/** Responses up to this size are sent in one piece and do not count towards the limit. */
const MAX_SMALL_BYTES = 65_536;

/** Large responses are streamed in chunks, so that other work can run in between. */
const CHUNK_BYTES = 262_144;

/** At the memory limit, a response is aborted if its client has read nothing for this long. */
const STALLED_MS = 30_000;

const ENCODER = new TextEncoder();

/** Streams large responses with backpressure and accounts for their memory. */
export class LargeReplies {
  readonly #maxBytes: number;
  readonly #clock: Pick<Clock, "now" | "soon">;
  /** Unfinished responses, least recently read first. */
  readonly #unread = new Set<LargeReply>();
  #held = 0;
  /** Resolves when the next reply may be encoded. */
  #turn: Promise<void> = Promise.resolve();

  constructor({ maxUnreadSize }: Pick<RequestLimits, "maxUnreadSize">, clock: Pick<Clock, "now" | "soon">) {
    this.#maxBytes = maxUnreadSize;
    this.#clock = clock;
  }

  /** The total size of unfinished responses in bytes. */
  get held(): number {
    return this.#held;
  }

  /** Responds with `value` as JSON, or with 429 at the memory limit. */
  json(request: Request, value: unknown): Either<HttpProblem, Response> {
    const text = JSON.stringify(value);
    // Servers send a short string faster than bytes. A UTF-16 code unit takes at most three bytes in UTF-8.
    if (3 * text.length <= MAX_SMALL_BYTES) return E.right(textReply(text, "application/json"));
    return this.bytes(request, ENCODER.encode(text), "application/json");
  }

  /** Responds with `bytes`, which must not be modified afterwards, or with 429 at the memory limit. */
  bytes(request: Request, bytes: Bytes, mediaType = "application/octet-stream"): Either<HttpProblem, Response> {
    // The body of a HEAD response is never read, so its memory would never be released.
    if (bytes.length <= MAX_SMALL_BYTES || request.method === "HEAD") return E.right(bytesReply(bytes, mediaType));
    if (!this.#hasRoom(bytes.length)) return E.left(MEMORY_LIMIT_REACHED);
    const reply = new LargeReply(bytes, this.#clock.now(), {
      onRead: () => {
        this.#unread.delete(reply);
        this.#unread.add(reply);
        reply.lastReadAt = this.#clock.now();
      },
      onReleased: () => {
        if (this.#unread.delete(reply)) this.#held -= bytes.length;
      },
    });
    this.#unread.add(reply);
    this.#held += bytes.length;
    return E.right(streamReply(reply.body, { "content-length": String(bytes.length), "content-type": mediaType }));
  }

  /**
   * Calls `make` to encode a response of about `size` bytes, or fails with 429 at the memory limit. Only one large
   * response is encoded per event loop turn, so that heartbeats are not delayed.
   */
  encoded(size: number, make: () => Either<HttpProblem, Response>): Awaitable<Either<HttpProblem, Response>> {
    if (size <= MAX_SMALL_BYTES) return make();
    if (!this.#hasRoom(size)) return E.left(MEMORY_LIMIT_REACHED);
    this.#held += size;
    const slot = this.#turn;
    this.#turn = slot.then(() => new Promise((resolve) => this.#clock.soon(resolve)));
    return slot.then(() => {
      this.#held -= size;
      return make();
    });
  }

  #hasRoom(size: number): boolean {
    for (const reply of this.#unread) {
      if (this.#held + size <= this.#maxBytes || this.#clock.now() - reply.lastReadAt < STALLED_MS) break;
      reply.end();
    }
    return this.#held + size <= this.#maxBytes;
  }
}

const MEMORY_LIMIT_REACHED = problem(
  429,
  "Overloaded",
  "The memory limit for unread responses is reached. Retry later.",
  { headers: RETRY_AFTER },
);

interface Listener {
  /** Called when the client has read a chunk. */
  onRead(): void;
  /** Called when the response's memory is released. */
  onReleased(): void;
}

class LargeReply {
  readonly body: ReadableStream<Uint8Array<ArrayBuffer>>;
  /** When the client last read a chunk. */
  lastReadAt: number;
  readonly #listener: Listener;
  #rest: Bytes | null;
  #controller: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>> | undefined;

  constructor(bytes: Bytes, now: number, listener: Listener) {
    this.#rest = bytes;
    this.lastReadAt = now;
    this.#listener = listener;
    this.body = new ReadableStream({
      start: (controller) => {
        this.#controller = controller;
      },
      pull: (controller) => this.#pull(controller),
      cancel: () => this.#drop(),
    }, { highWaterMark: 0 });
  }

  /** Aborts the response. The client receives fewer bytes than Content-Length announced. */
  end(): void {
    if (this.#rest === null) return;
    this.#drop();
    this.#controller?.error(new Error("Aborted a response that the client stopped reading."));
  }

  #pull(controller: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>>): void {
    if (this.#rest === null) return;
    controller.enqueue(new Uint8Array(this.#rest.subarray(0, CHUNK_BYTES)));
    this.#rest = this.#rest.subarray(CHUNK_BYTES);
    this.#listener.onRead();
    if (this.#rest.length > 0) return;
    this.#drop();
    controller.close();
  }

  #drop(): void {
    this.#rest = null;
    this.#listener.onReleased();
  }
}
