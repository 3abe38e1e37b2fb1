// An equivalent of `Deno.serve` for Node and Bun.
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { HostAndPort } from "../../runtime/transport/address.ts";

/** The subset of `Deno.HttpServer` that RaftKV uses. */
export interface HttpListener {
  readonly addr: HostAndPort;
  /** Resolves once the port is bound, or rejects. Absent for `Deno.serve`, which binds synchronously. */
  readonly listening?: Promise<void>;
  /** Resolves when the server has stopped. Rejects if accepting connections fails. */
  readonly finished: Promise<void>;
  /** Stops accepting requests and resolves when those in flight are answered. */
  shutdown(): Promise<void>;
}

export interface ListenOptions extends HostAndPort {
  /** Certificate and private key as PEM, for HTTPS. */
  readonly cert?: string;
  readonly key?: string;
  /** Produces the response when the handler throws. */
  readonly onError: (error: unknown) => Response;
}

/** Matches Deno's limit. It includes the request line, which may hold a long key. */
const MAX_HEADER_BYTES = 400_000;

export function serveInNode(
  { hostname, port, cert, key, onError }: ListenOptions,
  handler: (request: Request) => Promise<Response>,
): HttpListener & Required<Pick<HttpListener, "listening">> {
  const answerTo = (request: IncomingMessage, response: ServerResponse): void => {
    // Writing fails if the client has disconnected.
    handleRequest(request, response, (request) => handler(request).catch(onError)).catch(() => response.destroy());
  };
  const options = { cert, key, maxHeaderSize: MAX_HEADER_BYTES };
  const server = cert === undefined ? createServer(options, answerTo) : createSecureServer(options, answerTo);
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
  };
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
