// The two implementations of a listening port: `Deno.serve` and `node:http`.
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { Socket } from "node:net";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { formatAddress, type HostAndPort } from "../transport/address.ts";
import { problem } from "./http_problem.ts";
import { isStreamed, problemReply } from "./reply.ts";

/** A bound port and its connections. */
export interface HttpListener {
  readonly addr: HostAndPort;
  /** Resolves once the port is bound, or rejects. Absent for `Deno.serve`, which binds synchronously. */
  readonly listening?: Promise<void>;
  /** Resolves when the server has stopped. Rejects if accepting connections fails. */
  readonly finished: Promise<void>;
  /** Stops accepting requests and resolves when those in flight are answered. Unless `isFinal`, the port is free at once. */
  shutdown(isFinal?: boolean): Promise<void>;
  /** Gives up on the clients that delay `shutdown`, because their connections keep the process alive. */
  abandon(): void;
}

export interface ListenOptions extends HostAndPort {
  /** Certificate and private key as PEM, for HTTPS. */
  readonly cert?: string;
  readonly key?: string;
  /** The reads of request bodies that are in progress. */
  readonly uploads?: ReadonlySet<Promise<unknown>>;
  /** Produces the response when the handler throws. */
  readonly onError: (error: unknown) => Response;
}

const CLOSING = problem(503, "Unhealthy", "Cannot serve requests: the server is closing.");

/**
 * The faster listener in Deno. It cannot close a connection once its shutdown has begun, so a final shutdown begins only
 * when no request body or response is streaming.
 */
export function serveInDeno(
  { uploads = new Set(), ...options }: ListenOptions,
  handler: (request: Request) => Promise<Response>,
): HttpListener {
  const [aborting, streaming] = [new AbortController(), new Set<Promise<unknown>>()];
  let isWaiting = false;
  const server = Deno.serve({ ...options, onListen: () => {}, signal: aborting.signal }, async (request, info) => {
    const response = isWaiting ? problemReply(CLOSING) : await handler(request);
    if (isStreamed(response)) {
      const sent: Promise<unknown> = info.completed.catch(() => {}).then(() => streaming.delete(sent));
      streaming.add(sent);
    }
    return response;
  });
  return {
    addr: server.addr,
    finished: server.finished,
    async shutdown(isFinal = false) {
      isWaiting = isFinal;
      while (isFinal && streaming.size + uploads.size > 0) await Promise.all([...streaming, ...uploads]);
      isWaiting = false;
      await (aborting.signal.aborted ? server.finished : server.shutdown());
    },
    abandon: () => void (isWaiting && aborting.abort()),
  };
}

/** How long abandoned connections stay open, so that a download that makes progress can still complete. */
const LINGER_MS = 5_000;

/** Matches Deno's limit. It includes the request line, which may hold a long key. */
const MAX_HEADER_BYTES = 400_000;

/** The listener for every runtime. */
export function serveInNode(
  { hostname, port, cert, key, onError }: ListenOptions,
  handler: (request: Request) => Promise<Response>,
): HttpListener & Required<Pick<HttpListener, "listening">> {
  const answerTo = (request: IncomingMessage, response: ServerResponse): void => {
    response.once("close", () => server.listening || server.closeIdleConnections());
    // Writing fails if the client has disconnected.
    handleRequest(request, response, (request) => handler(request).catch(onError)).catch(() => response.destroy());
  };
  const options = { cert, key, maxHeaderSize: MAX_HEADER_BYTES };
  const server = cert === undefined ? createServer(options, answerTo) : createSecureServer(options, answerTo);
  // `closeAllConnections` misses those that are still in their TLS handshake.
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => sockets.add(socket.once("close", () => sockets.delete(socket))));
  const listening = once(server, "listening").then(() => {});
  listening.catch(() => {}); // `finished` rejects with the same error
  const finished = once(server, "close").then(() => {});
  server.listen(port, hostname);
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
    abandon() {
      // An ordinary timer would outlive `close`, which fails a program's tests in Deno as a leak.
      const timeout = AbortSignal.timeout(LINGER_MS);
      const destroy = (): void => sockets.forEach((socket) => socket.destroy());
      const cancel = (): void => timeout.removeEventListener("abort", destroy);
      timeout.addEventListener("abort", destroy);
      finished.then(cancel, cancel);
    },
  };
}

/**
 * Prefers `node:http`, which is slower but can close every connection of a stalled client. For a host name, it needs
 * Deno's permission for the resolved address too.
 */
export function serveInNodeIfPermitted(
  options: ListenOptions,
  handler: (request: Request) => Promise<Response>,
): HttpListener {
  if (!("Deno" in globalThis)) return serveInNode(options, handler);
  // Resolves the name to the address that `Deno.serve` would bind. It also throws if the permission is missing, which
  // `node:http` would report as an uncaught error.
  const probe = Deno.listen({ hostname: options.hostname, port: options.port });
  const resolved = { ...options, hostname: probe.addr.hostname };
  probe.close();
  const { state } = Deno.permissions.querySync({ name: "net", host: formatAddress(resolved) });
  return state === "granted" ? serveInNode(resolved, handler) : serveInDeno(options, handler);
}

async function handleRequest(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  handler: (request: Request) => Promise<Response>,
): Promise<void> {
  const { method = "GET", url = "/", headers } = incoming;
  const disconnected = new AbortController();
  outgoing.once("close", () => disconnected.abort());
  const target = url.startsWith("/") ? `http://${headers.host ?? "localhost"}${url}` : url;
  const request = new Request(target, {
    method,
    headers: Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]),
    signal: disconnected.signal,
    ...method === "GET" || method === "HEAD" ? {} : { body: Readable.toWeb(incoming), duplex: "half" },
  });
  Object.defineProperty(request, "url", { value: target }); // `Request` would normalize dots in keys
  const { status, headers: own, body } = await handler(request);
  outgoing.writeHead(status, Object.fromEntries(own));
  if (body === null) outgoing.end();
  else await pipeline(body, outgoing);
}
