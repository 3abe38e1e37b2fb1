// Plain TCP on `node:net` for Node and Bun, and helpers shared with the TLS sockets.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { identity } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { connect, createServer, type Server, type Socket as NetSocket } from "node:net";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Address } from "../../storage/storage.ts";
import { formatAddress, parseAddress } from "../address.ts";
import type { Binding, Listener, Network, Socket } from "./socket.ts";

/** Unauthenticated TCP for Node and Bun. */
export const nodeTcp: Network = { dial, listen, close: () => {} };

async function dial(address: Address, _id: NodeId, signal: AbortSignal): Promise<Socket> {
  return new StreamSocket(await connectTcp(address, signal));
}

export async function connectTcp(address: Address, signal: AbortSignal): Promise<NetSocket> {
  const parsed = parseAddress(address);
  if (E.isLeft(parsed)) throw new Error(parsed.left);
  const { hostname: host, port } = parsed.right;
  return await connected(connect({ host, port }), "connect", signal);
}

async function listen(at: Binding): Promise<Either<string, Listener>> {
  const server = createServer();
  // A cluster worker can get connections before `start`. If nobody took them, `close` would wait for them forever.
  const early: Socket[] = [];
  let accept = (socket: Socket): void => void early.push(socket);
  server.on("connection", (socket: NetSocket) => accept(new StreamSocket(socket)));
  const address = await listening(server, at);
  // Accept errors can be ignored, because the peer dials again.
  server.on("error", () => {});
  if (E.isLeft(address)) return address;
  return E.right<string, Listener>({
    address: address.right,
    start(given) {
      accept = given;
      for (const socket of early.splice(0)) accept(socket);
    },
    close() {
      for (const socket of early.splice(0)) socket.close();
      return new Promise((resolve) => server.close(() => resolve()));
    },
  });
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
export function listening(server: Server, at: Binding): Promise<Either<string, Address>> {
  return new Promise((resolve) => {
    server.once("error", (error) => resolve(E.left(error.message)));
    server.listen({ port: at.port, host: at.hostname, exclusive: at.exclusive }, () => {
      server.removeAllListeners("error");
      const bound = server.address();
      if (bound === null || typeof bound === "string") throw new Error("Cannot determine the bound address.");
      resolve(E.right(formatAddress({ hostname: bound.address, port: bound.port })));
    });
  });
}

interface Reading {
  readonly resolve: (chunk: Option<Bytes>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Adapts an established `node:net` or `node:tls` socket to `Socket`.
 *
 * The stream is never paused, because Deno 2.9 would keep reading into an unbounded buffer. Data is consumed as it
 * arrives, so TCP flow control provides the backpressure.
 */
export class StreamSocket implements Socket {
  readonly #socket: NetSocket;
  readonly remote: string;
  readonly #chunks: Bytes[] = [];
  #reading: Reading | null = null;
  #rejectWrite: ((error: unknown) => void) | null = null;
  /** Null while the stream is open. Afterwards, the error that ended it, or none for a clean end. */
  #end: Option<Error> | null = null;

  constructor(socket: NetSocket) {
    this.#socket = socket;
    this.remote = socket.remoteAddress ?? "unknown";
    socket.setNoDelay(true);
    socket.setKeepAlive(true);
    socket.on("data", (chunk: Bytes) => this.#arrived(chunk));
    socket.on("end", () => this.#ended(O.none));
    socket.on("error", (error) => this.#ended(O.some(error)));
    socket.on("close", () => this.#ended(O.none));
  }

  read(): Promise<Option<Bytes>> {
    const chunk = this.#chunks.shift();
    if (chunk !== undefined) return Promise.resolve(O.some(chunk));
    if (this.#end !== null) return O.isSome(this.#end) ? Promise.reject(this.#end.value) : Promise.resolve(O.none);
    return new Promise((resolve, reject) => this.#reading = { resolve, reject });
  }

  write(bytes: Bytes): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#rejectWrite = reject;
      this.#socket.write(bytes, (error) => error ? reject(error) : resolve());
    });
  }

  close(): void {
    this.#socket.destroy();
    this.#ended(O.none);
  }

  /** Plain TCP does not authenticate peers. */
  certifies(_id: NodeId): boolean {
    return true;
  }

  #arrived(chunk: Bytes): void {
    const reading = this.#reading;
    if (reading !== null) {
      this.#reading = null;
      return reading.resolve(O.some(chunk));
    }
    this.#chunks.push(chunk);
  }

  #ended(error: Option<Error>): void {
    this.#end ??= error;
    const reading = this.#reading;
    const rejectWrite = this.#rejectWrite;
    this.#reading = null;
    this.#rejectWrite = null;
    if (reading !== null) {
      if (O.isSome(this.#end)) reading.reject(this.#end.value);
      else reading.resolve(O.none);
    }
    rejectWrite?.(O.isSome(this.#end) ? this.#end.value : new Error("the connection is closed"));
  }
}
