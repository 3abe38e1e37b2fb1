// Starts the Redis server, on Deno's listener or on Node's.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { on, once } from "node:events";
import { createServer, type Server, type Socket as NetSocket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import type { Bytes } from "../../../core/entry.ts";
import { containerMemory } from "../../runtime/node/memory_budget.ts";
import type { Problem } from "../../runtime/problem.ts";
import { type HostAndPort, parseAddress } from "../../runtime/transport/address.ts";
import { cannotListen } from "../cannot_listen.ts";
import { currentOf } from "../server_certificate.ts";
import { type AcceptedSocket, Acceptor, type Listener } from "./acceptor.ts";
import type { RespServer, RespServerOptions } from "./options.ts";

/**
 * Starts a Redis protocol server for a node. The requests of a connection are answered in order, and each sees the
 * effects of earlier ones.
 */
export function respServer(options: RespServerOptions): Either<Problem, RespServer> {
  const { listen, tls } = options;
  const at = parseAddress(listen);
  if (E.isLeft(at)) return cannotListen(listen, at.left);
  try {
    const listener = "Deno" in globalThis && tls === undefined
      ? Deno.listen(at.right)
      : new NodeListener(at.right, tls);
    return E.right(new Acceptor(listener, { ...options, memoryBytes: options.memoryBytes ?? containerMemory() }));
  } catch (cause) {
    return cannotListen(listen, cause);
  }
}

// The equivalent of `Deno.listen` for Node and Bun. It also serves TLS in Deno, whose own TLS listener can neither rotate
// its certificate nor disable Nagle's algorithm.

/** A client that has closed its sending side still expects its replies. */
const OPTIONS = { allowHalfOpen: true };
const HANDSHAKE_MS = 10_000;
/** Connections count towards the server's limit only after their handshake. */
const MAX_HANDSHAKES = 1_000;

export class NodeListener implements Listener {
  readonly #at: HostAndPort;
  readonly #server: Server;
  readonly #event: "connection" | "secureConnection";
  readonly #closing = new AbortController();
  #connections: AsyncIterator<NetSocket[]>;
  readonly listening: Promise<unknown>;

  constructor(at: HostAndPort, tls?: RespServerOptions["tls"]) {
    this.#at = at;
    this.#server = tls === undefined ? createServer(OPTIONS) : tlsServer(tls, this.#closing.signal);
    this.#event = tls === undefined ? "connection" : "secureConnection";
    this.#connections = this.#next();
    this.listening = once(this.#server, "listening");
    this.#server.listen(at.port, at.hostname);
  }

  get addr(): HostAndPort {
    const bound = this.#server.address();
    return bound === null || typeof bound === "string" ? this.#at : { ...this.#at, port: bound.port };
  }

  async accept(): Promise<AcceptedSocket> {
    await this.listening;
    try {
      const { value: [socket] } = await this.#connections.next();
      return new NodeSocket(socket);
    } catch (error) {
      if (!this.#closing.signal.aborted) this.#connections = this.#next();
      throw error;
    }
  }

  close(): void {
    this.#closing.abort();
    this.listening.then(() => this.#server.close(), () => {}); // Closing before the port is bound has no effect.
  }

  /** Iterates over new connections until an accept fails. */
  #next(): AsyncIterator<NetSocket[]> {
    return on(this.#server, this.#event, { signal: this.#closing.signal });
  }
}

function tlsServer(tls: NonNullable<RespServerOptions["tls"]>, closing: AbortSignal): Server {
  let { certificate: cert, key } = currentOf(tls);
  const server = createTlsServer({ ...OPTIONS, cert, key });
  /** The connections in their handshake, by remote address, oldest first. */
  const pending = new Map<string, { readonly socket: NetSocket; readonly timer: ReturnType<typeof setTimeout> }>();
  const nameOf = ({ remoteAddress, remotePort }: NetSocket): string => `${remoteAddress} ${remotePort}`;
  const forget = (name: string): void => {
    clearTimeout(pending.get(name)?.timer);
    pending.delete(name);
  };
  const drop = (name: string): void => {
    pending.get(name)?.socket.destroy();
    forget(name);
  };
  server.prependListener("connection", (socket: NetSocket) => {
    const [current, name] = [currentOf(tls), nameOf(socket)];
    if (current.certificate !== cert || current.key !== key) {
      ({ certificate: cert, key } = current);
      server.setSecureContext({ cert, key });
    }
    if (pending.size >= MAX_HANDSHAKES) pending.keys().take(1).forEach(drop);
    socket.setNoDelay(true).once("close", () => forget(name));
    pending.set(name, { socket, timer: setTimeout(() => drop(name), HANDSHAKE_MS) });
  });
  server.on("secureConnection", (socket: NetSocket) => forget(nameOf(socket.on("error", () => {}))));
  server.on("tlsClientError", (_, socket: NetSocket) => socket.destroy());
  closing.addEventListener("abort", () => [...pending.keys()].forEach(drop));
  return server;
}

class NodeSocket implements AcceptedSocket {
  readonly #socket: NetSocket;
  readonly remoteAddr: HostAndPort;
  #wake: () => void = () => {};

  constructor(socket: NetSocket) {
    this.#socket = socket;
    this.remoteAddr = { hostname: socket.remoteAddress ?? "unknown", port: socket.remotePort ?? 0 };
    for (const event of ["readable", "end", "error", "close"]) socket.on(event, () => this.#wake());
  }

  async read(into: Bytes): Promise<number | null> {
    for (;;) {
      const chunk: Bytes | null = this.#socket.read();
      if (chunk !== null) {
        if (chunk.length > into.length) this.#socket.unshift(chunk.subarray(into.length));
        const taken = chunk.subarray(0, into.length);
        into.set(taken);
        return taken.length;
      }
      if (this.#socket.errored) throw this.#socket.errored;
      if (this.#socket.readableEnded || this.#socket.destroyed) return null;
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  write(bytes: Bytes): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#socket.write(bytes, (error) => error ? reject(error) : resolve(bytes.length));
    });
  }

  closeWrite(): Promise<void> {
    return new Promise((resolve) => this.#socket.end(resolve));
  }

  close(): void {
    this.#socket.destroy();
  }

  setNoDelay(noDelay: boolean): void {
    this.#socket.setNoDelay(noDelay);
  }

  setKeepAlive(keepAlive: boolean): void {
    this.#socket.setKeepAlive(keepAlive);
  }
}
