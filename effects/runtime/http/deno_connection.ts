// Serves one connection with Deno's native HTTP server, which is about twice as fast as its `node:http`.
//
// `Deno.serve` cannot be used: once its graceful shutdown has begun, nothing closes a connection, so any stalled client
// keeps the process alive. This module therefore drains a connection itself, and lets Deno only abort it.
import { clearTimeout, setTimeout } from "node:timers"; // fake timers in a program's tests replace the global ones
import { now } from "../../base/clock/clock.ts";
import { isInstance } from "../../base/realm.ts";
import { CLOSING, isStreamed, problemReply } from "./reply.ts";
import type { RequestHandler } from "./request_handler.ts";

/** Deno's internal `serveHttpOnConnection`. */
export type ServeConnection = (
  connection: Deno.Conn,
  signal: { addEventListener(type: "abort", abort: () => void): void },
  handler: (request: Request, info: Deno.ServeHandlerInfo) => Promise<Response>,
  onError: (error: unknown) => Response,
  onListen: () => void,
) => Deno.HttpServer;

/**
 * Whether Deno's undocumented function still works as this module expects. Once it has served a request, it is trusted,
 * so that no client can cause the fallback to `node:http`.
 */
const VERDICTS: WeakMap<ServeConnection, "works" | "fails"> = new WeakMap();

/** How Linux, macOS and Windows report a client that reset its connection before it was accepted. */
export const CLIENT_GONE: ReadonlySet<string> = new Set(["ENOTCONN", "EINVAL", "ECONNABORTED", "ECONNRESET"]);

/** Deno's function does not behave as it used to. The next listener uses `node:http`. */
export class NativeServerFailure extends Error {}

/** Deno has had this function since 1.34, but does not document it. Undefined if it is missing or has failed. */
export function findServeConnection(): ServeConnection | undefined {
  const deno = Object(Reflect.get(globalThis, "Deno"));
  const serve = deno[deno.internal]?.serveHttpOnConnection;
  return typeof serve === "function" && serve.length === 5 && VERDICTS.get(serve) !== "fails" ? serve : undefined;
}

export interface ConnectionOptions {
  /** Produces the response when the handler throws. */
  readonly onError: (error: unknown) => Response;
  /** Whether to refuse new requests on open connections. Default: never. */
  readonly isClosed?: () => boolean;
  /** Closes a connection after this long without a request. Default: never. `node:http` has its own timeouts. */
  readonly idleMs?: number | undefined;
}

/**
 * How long a connection can count as busy after a reply, and after a download. Over HTTP/2, Deno reports a reply as
 * sent while its end is still buffered, and there is no way to announce that the connection will close.
 */
const BUSY_MS = { reply: 1_000, download: 5_000 };

/** One accepted connection. It counts the requests in flight, so that it can be closed as soon as it is idle. */
export class DenoConnection {
  /** Resolves when the connection is closed. */
  readonly closed: Promise<void>;
  readonly #serve: ServeConnection;
  readonly #connection: Deno.Conn;
  readonly #handler: RequestHandler;
  readonly #options: ConnectionOptions;
  readonly #onFailure: (failure: NativeServerFailure) => void;
  /** The second argument of the handler. */
  readonly #peer: { readonly remoteAddr: Deno.Addr };
  /** Makes Deno close the connection. */
  #abort: () => void = () => {};
  #requestsInFlight = 0;
  /** Draining does not close the connection before this time. See `BUSY_MS`. */
  #busyUntil = 0;
  /** When the connection was accepted, or had its last reply. */
  #activeAt = now();
  /** Undefined until the first request. */
  #isHttp2: boolean | undefined;
  #state: "open" | "draining" | "closed" = "open";
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    serve: ServeConnection,
    connection: Deno.Conn,
    handler: RequestHandler,
    options: ConnectionOptions,
    onFailure: (failure: NativeServerFailure) => void,
  ) {
    this.#serve = serve;
    this.#connection = connection;
    this.#handler = handler;
    this.#options = options;
    this.#onFailure = onFailure;
    this.#peer = { remoteAddr: connection.remoteAddr };
    if (options.idleMs !== undefined) this.#closeIfIdleAfter(options.idleMs);
    this.closed = this.#start().catch(() => {}).then(() => {
      this.#state = "closed";
      clearTimeout(this.#timer);
    });
  }

  /** Closes the connection as soon as it is idle. */
  drain(): void {
    if (this.#state === "closed") return;
    this.#state = "draining";
    // Even a delay of 0 is needed, because Deno sends a reply only after the current task.
    this.#closeIfIdleAfter(Math.max(0, this.#busyUntil - now()));
  }

  /** Like `drain`, but a client that was just active may send one more request, whose reply announces the close. */
  drainAfterNextRequest(): void {
    if (this.#state !== "open") return;
    this.#state = "draining";
    const closeAt = Math.max(this.#busyUntil, this.#activeAt + BUSY_MS.reply);
    this.#closeIfIdleAfter(Math.max(0, closeAt - now()));
  }

  destroy(): void {
    try {
      this.#abort();
    } catch {
      // The client has just closed the connection.
    }
  }

  /** Hands the connection to Deno. The promise settles when Deno is done with it. */
  #start(): Promise<void> {
    // With a real signal, an error in Deno's listener could not be caught.
    const signal = {
      addEventListener: (_: string, abort: () => void) => {
        this.#abort = abort;
      },
    };
    const onError = (error: unknown): Response => {
      this.#failIfUnexpected(error);
      return asNative(this.#options.onError(error));
    };
    const serve = this.#serve;
    try {
      const server = serve(
        this.#connection,
        signal,
        (request, info) => this.#answer(request, info).then(asNative),
        onError,
        () => {},
      );
      if (isInstance(server, Promise)) server.catch(() => {}); // it has no `finished`, so the next line throws
      return server.finished.catch((error) => {
        this.#failIfUnexpected(error);
        return server.shutdown(); // after a protocol error, nothing else frees the server
      });
    } catch (error) {
      if (CLIENT_GONE.has(Object(error).code)) closeQuietly(this.#connection);
      else this.#fail(error);
      return Promise.resolve();
    }
  }

  async #answer(request: Request, info: Deno.ServeHandlerInfo): Promise<Response> {
    if (this.#options.isClosed?.()) return problemReply(CLOSING);
    const isFirst = this.#isHttp2 === undefined;
    if (isFirst && !this.#inspectFirstRequest(request, info)) return problemReply(CLOSING);

    this.#requestsInFlight++;
    let response: Response;
    try {
      response = await this.#handler(request, this.#peer);
    } catch (error) {
      response = this.#options.onError(error);
    }
    if (this.#isHttp2 && request.method === "HEAD") response = await withoutBody(response);

    this.#finishRequest(response, info);
    return response;
  }

  /** Learns the HTTP version. Returns false if Deno's function has called the handler in an unexpected way. */
  #inspectFirstRequest(request: Request, info: Deno.ServeHandlerInfo): boolean {
    if (typeof request?.headers?.get !== "function" || !("completed" in Object(info))) {
      this.#fail("the handler received unexpected arguments");
      return false;
    }
    if (!VERDICTS.has(this.#serve)) VERDICTS.set(this.#serve, "works");
    this.#isHttp2 = request.headers.get("host") === null; // HTTP/2 has `:authority` instead
    return true;
  }

  /** Announces the close in the response while draining, and ends the request once the response has been sent. */
  #finishRequest(response: Response, info: Deno.ServeHandlerInfo): void {
    const isLast = this.#state !== "open" && !this.#isHttp2;
    if (isLast) response.headers.set("connection", "close");
    if (isStreamed(response)) {
      const busyMs = response.headers.has("content-length") ? BUSY_MS.download : BUSY_MS.reply;
      void info.completed.catch(() => {}).then(() => this.#onAnswered(this.#isHttp2 ? busyMs : 0));
    } else {
      // After the last reply, the client normally closes the connection first.
      this.#onAnswered(this.#isHttp2 || isLast ? BUSY_MS.reply : 0);
    }
  }

  /** `busyMs` is how long the connection must stay open for the end of the response. */
  #onAnswered(busyMs: number): void {
    const { idleMs } = this.#options;
    this.#requestsInFlight--;
    this.#activeAt = now();
    if (busyMs > 0) this.#busyUntil = Math.max(this.#busyUntil, this.#activeAt + busyMs);
    if (this.#state === "draining") this.drain();
    else if (this.#state === "open" && idleMs !== undefined) this.#closeIfIdleAfter(idleMs);
  }

  #failIfUnexpected(error: unknown): void {
    if (VERDICTS.get(this.#serve) !== "works" && !isConnectionError(error)) this.#fail(error);
  }

  /** Gives up on Deno's function for the whole process. */
  #fail(error: unknown): void {
    VERDICTS.set(this.#serve, "fails");
    this.#onFailure(new NativeServerFailure(String(error)));
    closeQuietly(this.#connection);
  }

  #closeIfIdleAfter(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (this.#requestsInFlight === 0) this.destroy();
    }, ms);
  }
}

/** `@hono/node-server` replaces the global `Response` by a subclass of its own, which Deno's server refuses. */
function asNative(response: Response): Response {
  let base = Object.getPrototypeOf(response);
  if (Object.getPrototypeOf(base) === Object.prototype) return response;
  while (Object.getPrototypeOf(base) !== Object.prototype) base = Object.getPrototypeOf(base);
  return new base.constructor(response.body, { headers: response.headers, status: response.status });
}

/** Over HTTP/2, Deno would send the body of a reply to `HEAD`, which is a protocol error. */
async function withoutBody(response: Response): Promise<Response> {
  const headers = new Headers(response.headers);
  if (isStreamed(response)) await response.body?.cancel();
  else if (response.body !== null) headers.set("content-length", String((await response.arrayBuffer()).byteLength));
  return new Response(null, { status: response.status, headers });
}

/** Whether a client can have caused the error, by invalid bytes or by disconnecting. */
function isConnectionError(error: unknown): boolean {
  return "code" in Object(error) || Object.values(Deno.errors).some((type) => error instanceof type);
}

function closeQuietly(connection: Deno.Conn): void {
  try {
    connection.close();
  } catch {
    // Deno has already taken it over.
  }
}
