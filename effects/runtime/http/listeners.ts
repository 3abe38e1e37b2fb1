// Binds a port and owns its connections. Deno uses its native HTTP server (`deno_connection.ts`). Node and Bun use
// `node:http` (`node_request.ts`), and so does Deno if its native server is unavailable.
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { Socket } from "node:net";
import { keepAccepting } from "../../base/platform/keep_accepting.ts";
import type { HostAndPort } from "../transport/address.ts";
import {
  CLIENT_GONE,
  type ConnectionOptions,
  DenoConnection,
  findServeConnection,
  type ServeConnection,
} from "./deno_connection.ts";
import { answerNodeRequest, MAX_HEADER_BYTES } from "./node_request.ts";
import type { RequestHandler } from "./request_handler.ts";

/** A bound port and its connections. */
export interface HttpListener {
  readonly addr: HostAndPort;
  /** Resolves once the port is bound, or rejects. Absent in Deno, which binds synchronously. */
  readonly listening?: Promise<void>;
  /** Resolves after `shutdown`. Rejects if accepting connections fails, or with a `NativeServerFailure`. */
  readonly finished: Promise<void>;
  /** Frees the port, closes each connection when it is idle, and resolves when all are closed. */
  shutdown(): Promise<void>;
  /** Closes all connections at once. */
  destroy(): void;
}

export interface ListenOptions extends HostAndPort, ConnectionOptions {
  /** Certificate and private key as PEM, for HTTPS. */
  readonly cert?: string;
  readonly key?: string;
  /** At this limit, new connections wait while the open ones are drained. Only in Deno's own server. Default: none. */
  readonly maxConnections?: number | undefined;
}

/** The connections that may wait in the kernel to be accepted. */
const BACKLOG = 4_096;

/** Binds a port with the fastest listener of this runtime. In Deno, it throws if that fails. */
export function listenHttp(options: ListenOptions, handler: RequestHandler): HttpListener {
  const serve = findServeConnection();
  return serve === undefined ? serveInNode(options, handler) : new DenoListener(serve, options, handler);
}

/** Accepts connections, and passes each to Deno's native server. */
class DenoListener implements HttpListener {
  readonly addr: HostAndPort;
  readonly finished: Promise<void>;
  readonly #listener: Deno.TcpListener | Deno.TlsListener;
  readonly #connections = new Set<DenoConnection>();
  /** Settles when no more connections are accepted. */
  readonly #accepting: Promise<void>;
  #isListening = true;
  /** Wakes the accepting loop if it waits for a connection to close. */
  #resumeAccepting = (): void => {};

  constructor(serve: ServeConnection, options: ListenOptions, handler: RequestHandler) {
    const { cert, hostname, key = "", maxConnections = Infinity, port } = options;
    const at = { hostname, port, tcpBacklog: BACKLOG };
    this.#listener = cert === undefined
      ? Deno.listen(at)
      : Deno.listenTls({ ...at, cert, key, alpnProtocols: ["h2", "http/1.1"] });
    this.addr = this.#listener.addr;

    const failure = Promise.withResolvers<never>();
    const open = (accepted: Deno.Conn): DenoConnection =>
      new DenoConnection(serve, accepted, handler, options, failure.reject);
    // Closing the listener makes a pending `accept` fail, which is not an error.
    this.#accepting = this.#acceptAll(open, maxConnections)
      .catch((error) => this.#isListening ? Promise.reject(error) : undefined);
    this.finished = Promise.race([this.#accepting, failure.promise]);
  }

  async shutdown(): Promise<void> {
    this.#isListening = false;
    this.#listener.close();
    this.#resumeAccepting();
    await this.#accepting.catch(() => {}); // it may still accept one connection
    for (const connection of this.#connections) connection.drain();
    await Promise.all([...this.#connections].map(({ closed }) => closed));
  }

  destroy(): void {
    for (const connection of this.#connections) connection.destroy();
  }

  async #acceptAll(open: (accepted: Deno.Conn) => DenoConnection, maxConnections: number): Promise<void> {
    while (this.#isListening) {
      const accepted = await this.#listener.accept().catch(nullIfClientGone);
      if (accepted === null) continue;
      if (this.#isListening && this.#connections.size >= maxConnections) await this.#makeRoom();
      this.#add(open(accepted));
    }
  }

  /** Asks all connections to close soon. Resolves when the first has closed, or at a shutdown. */
  #makeRoom(): Promise<void> {
    for (const connection of this.#connections) connection.drainAfterNextRequest();
    return new Promise((resolve) => this.#resumeAccepting = resolve);
  }

  #add(connection: DenoConnection): void {
    this.#connections.add(connection);
    void connection.closed.then(() => {
      this.#connections.delete(connection);
      this.#resumeAccepting();
    });
  }
}

function nullIfClientGone(error: { readonly code: string }): Promise<never> | null {
  return CLIENT_GONE.has(error.code) ? null : Promise.reject(error);
}

/** Binds a port with `node:http`, which works in every runtime. */
export function serveInNode(
  { hostname, port, cert, key, onError }: ListenOptions,
  handler: RequestHandler,
): HttpListener & Required<Pick<HttpListener, "listening">> {
  // For each socket, a promise that resolves when its latest response has ended.
  const lastAnswers = new WeakMap<Socket, Promise<void>>();
  const answerTo = (request: IncomingMessage, response: ServerResponse): void => {
    response.once("close", () => {
      if (!server.listening) server.closeIdleConnections();
    });
    // `node:http` reports pipelined requests at once, but each must see the effects of the earlier ones.
    const previous = lastAnswers.get(request.socket) ?? Promise.resolve();
    lastAnswers.set(request.socket, new Promise((resolve) => response.once("close", resolve)));
    const connection = { incoming: request };
    answerNodeRequest(request, response, (parsed) => previous.then(() => handler(parsed, connection)).catch(onError));
  };

  const options = { cert, key, maxHeaderSize: MAX_HEADER_BYTES };
  const server = cert === undefined ? createServer(options, answerTo) : createSecureServer(options, answerTo);

  // `closeAllConnections` would miss the sockets that are still in their TLS handshake.
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });

  const listening = once(server, "listening").then(() => {});
  listening.catch(() => {}); // `finished` rejects with the same error
  const finished = once(server, "close").then(() => {});
  server.listen(port, hostname);
  const stopAccepting = keepAccepting(server);
  finished.then(stopAccepting, stopAccepting);

  return {
    get addr() {
      const bound = server.address();
      return { hostname, port: bound === null || typeof bound === "string" ? port : bound.port };
    },
    listening,
    finished,
    shutdown: () =>
      new Promise((resolve) => {
        const close = (): void => {
          server.close(() => resolve());
          server.closeIdleConnections();
        };
        if (server.listening) close(); // synchronously, so that a new listener can bind the port
        else listening.then(close, resolve); // closing before the bind completes would not prevent it
      }),
    destroy: () => sockets.forEach((socket) => socket.destroy()),
  };
}
