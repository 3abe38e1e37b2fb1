// Serves a request handler on a port, in Deno, Node and Bun. On top of a listener from `listeners.ts`, this adds a
// graceful shutdown, and replaces the listener when it fails or when the certificate changes.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import type { Problem } from "../../base/problem.ts";
import { isInstance } from "../../base/realm.ts";
import type { Address } from "../storage/storage.ts";
import { formatAddress, parseAddress } from "../transport/address.ts";
import { cannotListen } from "./cannot_listen.ts";
import { findServeConnection, NativeServerFailure } from "./deno_connection.ts";
import type { HttpService } from "./front_end.ts";
import { INTERNAL_ERROR } from "./http_problem.ts";
import { type HttpListener, listenHttp, type ListenOptions } from "./listeners.ts";
import { problemReply } from "./reply.ts";
import type { RequestHandler } from "./request_handler.ts";
import { currentOf, type ServerCertificate } from "./server_certificate.ts";

/** A running HTTP server. */
export interface HttpServer {
  /** The bound `host:port`. In Node and Bun, port 0 is replaced by the real port once `listening` resolves. */
  readonly address: Address;
  /**
   * Resolves with the address once the server is listening, or with the error, in which case the server is closed. In
   * Deno, `httpServer` itself returns such errors.
   */
  readonly listening: Promise<Either<Problem, Address>>;
  /**
   * Stops accepting requests and ends all watches. Resolves when the requests in flight are answered, or after
   * `graceMs` (default 5,000). Any that remain are answered when the node closes. The connections of stalled clients
   * are closed five seconds after `graceMs`, so that none keeps the process alive.
   */
  close(options?: { readonly graceMs?: number }): Promise<void>;
  /** Closes idle keep-alive connections. Requests in flight are still answered. */
  closeIdle(): void;
}

/** Serves `handler` at `parts.listen`. Returns a `Left` if the address cannot be bound. */
export function serveHttp(
  handler: RequestHandler,
  parts: RunningParts & { readonly tls: ServerCertificate | (() => ServerCertificate) | undefined },
): Either<Problem, HttpServer> {
  const { clock, idleMs, listen, logger, maxConnections, tls } = parts;
  const parsed = parseAddress(listen);
  if (E.isLeft(parsed)) return cannotListen(listen, parsed.left);
  const at = parsed.right;
  const onError = (error: unknown): Response => {
    logger.log("error", "An HTTP request failed outside its handler.", { error: String(error) });
    return problemReply(INTERNAL_ERROR);
  };
  const serve: Serve = (port, isClosed) => {
    const secure = tls && currentOf(tls);
    const credentials = secure && { cert: secure.certificate, key: secure.key };
    if ("Deno" in globalThis && findServeConnection() === undefined) {
      logFallback(logger, "it is missing or has changed");
    }
    return listenHttp({ ...at, ...credentials, port, isClosed, onError, idleMs, maxConnections }, handler);
  };
  try {
    return E.right(
      new RunningServer(serve, at.port, { ...parts, logger: limitRepeats(logger, { clock, everyMs: 60_000 }) }),
    );
  } catch (error) {
    return cannotListen(listen, error);
  }
}

let hasLoggedFallback = false;

function logFallback(logger: Logger, reason: string): void {
  if (hasLoggedFallback) return;
  hasLoggedFallback = true;
  const message = "Deno's serveHttpOnConnection cannot be used, so HTTP falls back to node:http, which is slower " +
    "and has no HTTP/2. Upgrade raftfold.";
  logger.log("error", message, { reason });
}

type Serve = (port: number, isClosed: () => boolean) => HttpListener;

interface RunningParts extends Pick<ListenOptions, "idleMs" | "maxConnections"> {
  readonly listen: Address;
  /** Absent if the routes have neither watches nor request bodies. */
  readonly service?: Pick<HttpService, "admission" | "streams">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A server that can replace its listener, which closes idle connections and loads the current certificate. */
class RunningServer implements HttpServer {
  readonly #serve: (port: number) => HttpListener;
  readonly #parts: RunningParts;
  /** The listener that accepts connections. Null during a restart and after `close`. */
  #listener: HttpListener | null;
  /** Like `#listener`, but never null, so that `address` is always known. */
  #lastListener: HttpListener;
  /** Previous listeners that are still draining their requests. */
  readonly #draining = new Map<HttpListener, Promise<void>>();
  #isClosed = false;
  #cancelRebind: Cancel | undefined;
  readonly listening: Promise<Either<Problem, Address>>;

  /** Throws if the port cannot be bound. */
  constructor(serve: Serve, port: number, parts: RunningParts) {
    this.#serve = (port) => serve(port, () => this.#isClosed);
    this.#parts = parts;
    const listener = this.#serve(port);
    this.#lastListener = listener;
    this.#listener = listener;
    // Registered before `#restartOnFailure`, so that a failed first bind is not retried. Wrapping the promise would delay it if it
    // comes from another realm.
    this.listening = (listener.listening ?? Promise.resolve()).then(() => E.right(this.address), (error) => {
      this.#isClosed = true;
      return cannotListen(parts.listen, error, parts.logger);
    });
    this.#restartOnFailure(listener);
  }

  get address(): Address {
    return formatAddress(this.#lastListener.addr);
  }

  close({ graceMs = GRACE_MS } = {}): Promise<void> {
    this.#isClosed = true;
    this.#cancelRebind?.();
    this.#retireListener();
    const { clock, service } = this.#parts;
    service?.streams.close();
    return new Promise((resolve) => {
      const cancel = clock.after(graceMs, () => {
        this.#destroyLater();
        resolve();
      });
      void Promise.all(this.#draining.values()).then(() => {
        cancel();
        service?.admission.close();
        resolve();
      });
    });
  }

  closeIdle(): void {
    if (this.#listener === null) return; // a restart is already in progress
    const { port } = this.#listener.addr;
    this.#retireListener();
    this.#rebind(port);
  }

  /** Closes the connections that are still open after `LINGER_MS`. */
  #destroyLater(): void {
    // An ordinary timer would outlive `close`, which fails a program's tests in Deno as a leak.
    const timeout = AbortSignal.timeout(LINGER_MS);
    const destroy = (): void => {
      if (this.#parts.service?.admission.requests) return this.#destroyLater(); // the node is slow, not the client
      for (const listener of this.#draining.keys()) listener.destroy();
    };
    timeout.addEventListener("abort", destroy);
    void Promise.all(this.#draining.values()).then(() => timeout.removeEventListener("abort", destroy));
  }

  #restartOnFailure(listener: HttpListener): void {
    listener.finished.catch((error) => { // accept failed, for example with EMFILE
      if (this.#isClosed) return;
      const { logger } = this.#parts;
      if (error instanceof NativeServerFailure) logFallback(logger, error.message);
      else logger.log("error", "The HTTP server failed and is restarting.", { error: String(error) });
      if (this.#listener !== listener) return;
      const { port } = listener.addr;
      this.#retireListener();
      this.#cancelRebind = this.#parts.clock.after(BIND_RETRY_MS, () => this.#rebind(port));
    });
  }

  /** Frees the port, and lets the current listener finish its requests in the background. */
  #retireListener(): void {
    const listener = this.#listener;
    if (listener === null) return;
    const ending = listener.shutdown();
    this.#listener = null;
    this.#draining.set(listener, ending);
    void ending.then(() => this.#draining.delete(listener));
  }

  /** Retries until the bind succeeds: the OS takes a moment to release the port. */
  #rebind(port: number): void {
    const { clock, logger } = this.#parts;
    try {
      this.#lastListener = this.#serve(port);
      this.#listener = this.#lastListener;
      this.#restartOnFailure(this.#listener);
    } catch (error) {
      if (!(isInstance(error, Error) && "code" in error && error.code === "EADDRINUSE")) {
        logger.log("error", "The HTTP server cannot bind its port; retrying.", { error: String(error) });
      }
      this.#cancelRebind = clock.after(BIND_RETRY_MS, () => this.#rebind(port));
    }
  }
}

/** The delay between bind attempts. */
const BIND_RETRY_MS = 5;

const GRACE_MS = 5_000;

/** How long connections stay open after the grace period, so that a download that makes progress can still complete. */
const LINGER_MS = 5_000;
