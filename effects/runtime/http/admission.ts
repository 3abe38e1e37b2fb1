// Admission control: limits the number of requests in flight and the memory held by their bodies. A request that
// exceeds a limit fails with 429. `large_replies.ts` does the same for responses.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { BodyQueue } from "./body_queue.ts";
import { Deadlines } from "./deadlines.ts";
import { badRequest, type HttpProblem, problem, RETRY_AFTER } from "./http_problem.ts";
import type { RequestLimits } from "./limits.ts";
import { readAtMost } from "../../base/input/read_at_most.ts";

/** Counts waiting requests and buffered bytes, and rejects what exceeds the limits. */
export class Admission {
  readonly #limits: RequestLimits;
  readonly #deadlines: Deadlines;
  readonly #queue: BodyQueue;
  #requests = 0;
  #buffered = 0;

  /** Large bodies are queued while those being handled total `maxActiveBytes`. */
  constructor(limits: RequestLimits, clock: Pick<Clock, "now" | "after">, maxActiveBytes = Infinity) {
    this.#queue = new BodyQueue(maxActiveBytes, limits, clock);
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
      const queued = this.#queue.enter(length);
      const slot = queued === null ? null : await queued;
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
        slot?.received();
        if (E.isLeft(body)) return isFull ? E.left(BUFFER_LIMIT_REACHED) : body;
        this.#buffered += body.right.length - reserved;
        reserved = body.right.length;
        return await use(body.right)();
      } finally {
        this.#buffered -= reserved;
        slot?.end();
      }
    };
  }

  close(): void {
    this.#deadlines.close();
    this.#queue.close();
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
