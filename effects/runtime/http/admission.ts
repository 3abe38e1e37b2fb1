// Admission control: limits the number of requests in flight and the memory held by their bodies and by unread replies.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { BodyLine } from "./body_line.ts";
import { Deadlines } from "./deadlines.ts";
import { type Awaitable, badRequest, type HttpProblem, problem, RETRY_AFTER } from "./http_problem.ts";
import type { RequestLimits } from "./limits.ts";
import { readAtMost } from "../../base/input/read_at_most.ts";
import { bytesReply, streamReply, textReply } from "./reply.ts";

/** Responses up to this size are sent in one piece and do not count towards the limit. */
const MAX_SMALL_BYTES = 65_536;

/** Large responses are streamed in chunks, so that other work can run in between. */
const CHUNK_BYTES = 262_144;

/** At the memory limit, a response is aborted if its client has read nothing for this long. */
const STALLED_MS = 30_000;

const ENCODER = new TextEncoder();

/** Counts waiting requests and buffered bytes, and rejects what exceeds the limits. */
export class Admission {
  readonly #limits: RequestLimits;
  readonly #deadlines: Deadlines;
  readonly #line: BodyLine;
  #requests = 0;
  #buffered = 0;

  /** Large bodies wait while those that are being handled have `maxActiveBytes`. */
  constructor(limits: RequestLimits, clock: Pick<Clock, "now" | "after">, maxActiveBytes = Infinity) {
    this.#line = new BodyLine(maxActiveBytes, limits, clock);
    this.#limits = limits;
    this.#deadlines = new Deadlines(clock, limits.bodyTimeoutMs);
  }

  /** The number of requests waiting for the node. */
  get requests(): number {
    return this.#requests;
  }

  /** The bytes reserved for request bodies. */
  get buffered(): number {
    return this.#buffered;
  }

  /** Runs `work` as an in-flight request, or fails with 429 at the limit. */
  admit<A>(work: TaskEither<HttpProblem, A>): TaskEither<HttpProblem, A> {
    return async () => {
      if (this.#requests >= this.#limits.maxRequests) return E.left(TOO_MANY_REQUESTS);
      this.#requests++;
      try {
        return await work();
      } finally {
        this.#requests--;
      }
    };
  }

  /** Reads a body of at most `max` bytes. Its memory stays reserved until `use` completes. */
  withBody<A>(
    request: Request,
    max: number,
    use: (body: Bytes) => TaskEither<HttpProblem, A>,
  ): TaskEither<HttpProblem, A> {
    return async () => {
      const length = contentLength(request);
      if (length > max) return E.left(tooLarge(max));
      const waiting = this.#line.enter(length);
      const turn = waiting === null ? null : await waiting;
      let reserved = 0;
      let isFull = false;
      const reserve = (bytes: number): boolean => {
        isFull = this.#buffered + bytes > this.#limits.maxBufferedSize;
        if (isFull) return false;
        this.#buffered += bytes;
        reserved += bytes;
        return true;
      };
      try {
        // Without Content-Length, each chunk is reserved as it arrives, so that many small bodies fit side by side.
        if (!reserve(Math.max(length, 0))) return E.left(BUFFER_LIMIT_REACHED);
        const body = await this.#read(request, length, max, reserve);
        turn?.received();
        if (E.isLeft(body)) return isFull ? E.left(BUFFER_LIMIT_REACHED) : body;
        this.#buffered += body.right.length - reserved;
        reserved = body.right.length;
        return await use(body.right)();
      } finally {
        this.#buffered -= reserved;
        turn?.end();
      }
    };
  }

  close(): void {
    this.#deadlines.close();
    this.#line.close();
  }

  #read(
    request: Request,
    length: number,
    max: number,
    reserve: (bytes: number) => boolean,
  ): Promise<Either<HttpProblem, Bytes>> {
    // If the length is known, avoid touching `request.body`: creating the stream is slow.
    if (length === 0 || (length < 0 && request.body === null)) return Promise.resolve(EMPTY_BODY);
    const stream = length < 0 ? request.body?.getReader() : undefined;
    return new Promise((resolve) => {
      const cancel = this.#deadlines.start(() => {
        resolve(E.left(BODY_TIMEOUT));
        // Without a stream, sending the 408 response ends the read.
        stream?.cancel().catch(() => {});
      });
      const settle = (body: Either<HttpProblem, Bytes>): void => {
        cancel();
        resolve(body);
      };
      const reading = stream === undefined
        ? request.arrayBuffer().then((body) => E.right(new Uint8Array(body)))
        : readAtMost(stream, max, reserve).then(E.fromOption(() => tooLarge(max)));
      reading.then(settle, () => settle(E.left(BODY_INCOMPLETE)));
    });
  }
}

/** Returns Content-Length, or -1 if it is absent. The HTTP server has already validated it. */
function contentLength({ headers }: Request): number {
  const header = headers.get("content-length");
  return header === null ? -1 : Number(header);
}

const EMPTY_BODY: Either<HttpProblem, Bytes> = E.right(NO_BYTES);
const TOO_MANY_REQUESTS = overloaded("Too many requests are in flight. Retry later.");
const BUFFER_LIMIT_REACHED = overloaded("The memory limit for request bodies is reached. Retry later.");
/** Node and Bun honor `Connection: close`; Deno waits for the client to close. */
const BODY_TIMEOUT = problem(408, "BodyTimeout", "Timed out waiting for the request body.", {
  headers: { connection: "close" },
});
const BODY_INCOMPLETE = badRequest("The connection closed before the request body was complete.");

function overloaded(message: string): HttpProblem {
  return problem(429, "Overloaded", message, { headers: RETRY_AFTER });
}

function tooLarge(max: number): HttpProblem {
  return problem(413, "BodyTooLarge", `The request body must be at most ${max} bytes.`);
}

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
    const turn = this.#turn;
    this.#turn = turn.then(() => new Promise((resolve) => this.#clock.soon(resolve)));
    return turn.then(() => {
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
