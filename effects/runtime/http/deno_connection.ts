// Serves one connection with Deno's native HTTP server, which is about twice as fast as its `node:http`.
//
// `Deno.serve` cannot be used: once its graceful shutdown has begun, nothing closes a connection, so any stalled client
// keeps the process alive. This module therefore drains a connection itself, and lets Deno only abort it.
import { clearTimeout, setTimeout } from "node:timers"; // fake timers in a program's tests replace the global ones
import { now } from "../clock/clock.ts";
import { problem } from "./http_problem.ts";
import { isStreamed, problemReply } from "./reply.ts";

type ServeConnection = (
  connection: Deno.Conn,
  signal: { addEventListener(type: "abort", abort: () => void): void },
  handler: (request: Request, info: Deno.ServeHandlerInfo) => Promise<Response>,
  onError: (error: unknown) => Response,
  onListen: () => void,
) => Deno.HttpServer;

/** Deno has had this function since 1.34, but does not document it. Undefined if it is missing or has changed. */
export function findServeConnection(): ServeConnection | undefined {
  const deno = Object(Reflect.get(globalThis, "Deno"));
  const serve = deno[deno.internal]?.serveHttpOnConnection;
  return typeof serve === "function" && serve.length === 5 ? serve : undefined;
}

export interface ConnectionOptions {
  /** Produces the response when the handler throws. */
  readonly onError: (error: unknown) => Response;
  /** Whether to refuse new requests on open connections. Default: never. */
  readonly isClosed?: () => boolean;
}

/**
 * How long a connection can count as busy after a reply, and after a download. Over HTTP/2, Deno reports a reply as
 * sent while its end is still buffered, and there is no way to announce that the connection will close.
 */
const BUSY_MS = { reply: 1_000, download: 5_000 };

const CLOSING = problem(503, "Unhealthy", "Cannot serve requests: the server is closing.");

export class DenoConnection {
  /** Resolves when the connection is closed. */
  readonly closed: Promise<void>;
  #abort: () => void = () => {};
  #requests = 0;
  #busyUntil = 0;
  #isHttp2: boolean | undefined;
  #state: "open" | "draining" | "closed" = "open";
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    serve: ServeConnection,
    connection: Deno.Conn,
    handler: (request: Request) => Promise<Response>,
    { isClosed, onError }: ConnectionOptions,
  ) {
    const answer = async (request: Request, info: Deno.ServeHandlerInfo): Promise<Response> => {
      if (isClosed?.()) return problemReply(CLOSING);
      this.#isHttp2 ??= request.headers.get("host") === null; // HTTP/2 has `:authority` instead
      this.#requests++;
      let response: Response;
      try {
        response = await handler(request);
      } catch (error) {
        response = onError(error);
      }
      const isLast = this.#state !== "open" && !this.#isHttp2;
      if (isLast) response.headers.set("connection", "close");
      if (isStreamed(response)) {
        const busyMs = response.headers.has("content-length") ? BUSY_MS.download : BUSY_MS.reply;
        void info.completed.catch(() => {}).then(() => this.#answered(this.#isHttp2 ? busyMs : 0));
      } else {
        // After the last reply, the client normally closes the connection first.
        this.#answered(this.#isHttp2 || isLast ? BUSY_MS.reply : 0);
      }
      return response;
    };
    // With a real signal, an error in Deno's listener could not be caught.
    const signal = { addEventListener: (_: string, abort: () => void) => void (this.#abort = abort) };
    const server = serve(connection, signal, answer, onError, () => {});
    // After a protocol error, only `shutdown` frees the server.
    this.closed = server.finished.catch(() => server.shutdown()).catch(() => {}).then(() => {
      this.#state = "closed";
      clearTimeout(this.#timer);
    });
  }

  /** Closes the connection as soon as it is idle. */
  drain(): void {
    if (this.#state === "closed") return;
    this.#state = "draining";
    clearTimeout(this.#timer);
    // Even a delay of 0 is needed, because Deno sends a reply only after the current task.
    this.#timer = setTimeout(() => this.#requests === 0 && this.destroy(), Math.max(0, this.#busyUntil - now()));
  }

  destroy(): void {
    try {
      this.#abort();
    } catch {
      // The client has just closed the connection.
    }
  }

  #answered(busyMs: number): void {
    this.#requests--;
    if (busyMs > 0) this.#busyUntil = Math.max(this.#busyUntil, now() + busyMs);
    if (this.#state === "draining") this.drain();
  }
}
