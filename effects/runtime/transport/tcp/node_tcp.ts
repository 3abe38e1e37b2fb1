/**
 * Plain TCP on `node:net` for Node and Bun, and helpers shared with the TLS sockets.
 *
 * @module
 */
import { connect, createServer, type Server, type Socket as NetSocket } from "node:net";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { identity } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Address } from "../../storage/storage.ts";
import { formatAddress, type HostAndPort, parseAddress } from "../address.ts";
import type { Listener, Network, Socket } from "./socket.ts";
import { StreamSocket } from "./stream_socket.ts";

/** Unauthenticated TCP for Node and Bun. */
export const nodeTcp: Network = { dial, listen, close: () => {} };

async function dial(address: Address, _id: NodeId, signal: AbortSignal): Promise<Socket> {
  const parsed = parseAddress(address);
  if (E.isLeft(parsed)) throw new Error(parsed.left);
  const { hostname: host, port } = parsed.right;
  return new StreamSocket(await connected(connect({ host, port }), "connect", signal));
}

async function listen(at: HostAndPort): Promise<Either<string, Listener>> {
  const server = createServer();
  const address = await listening(server, at);
  // Accept errors can be ignored, because the peer dials again.
  server.on("error", () => {});
  return E.map((address: Address): Listener => ({
    address,
    start: (accept) => void server.on("connection", (socket: NetSocket) => accept(new StreamSocket(socket))),
    close: () => new Promise((resolve) => server.close(() => resolve())),
  }))(address);
}

/**
 * Resolves with `socket`, its listeners removed, once `event` fires. Rejects if `signal` aborts, or with
 * `explain(error)` on a socket error.
 */
export function connected<S extends NetSocket>(
  socket: S,
  event: "connect" | "secureConnect",
  signal: AbortSignal,
  explain: (error: Error) => Error = identity,
): Promise<S> {
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      signal.removeEventListener("abort", abort);
      socket.destroy();
      reject(error);
    };
    const abort = (): void => fail(new Error("the connection attempt was aborted"));
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
    socket.on("error", (error) => fail(explain(error)));
    socket.on("close", () => fail(new Error("the connection was lost")));
    socket.once(event, () => {
      signal.removeEventListener("abort", abort);
      socket.removeAllListeners();
      resolve(socket);
    });
  });
}

/** Starts `server`. Resolves with the bound address, or with the error message on the left. */
export function listening(server: Server, at: HostAndPort): Promise<Either<string, Address>> {
  return new Promise((resolve) => {
    server.once("error", (error) => resolve(E.left(error.message)));
    server.listen(at.port, at.hostname, () => {
      server.removeAllListeners("error");
      const bound = server.address();
      if (bound === null || typeof bound === "string") throw new Error("Cannot determine the bound address.");
      resolve(E.right(formatAddress({ hostname: bound.address, port: bound.port })));
    });
  });
}
