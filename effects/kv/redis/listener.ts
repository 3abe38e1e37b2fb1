// Accepts the Redis server's connections with `node:net` in every runtime, and gives them the interface of Deno's sockets.
// Deno's own listeners cannot set the keepalive interval, and with TLS they can neither
// rotate the certificate nor disable Nagle's algorithm.
import { on, once } from "node:events";
import { createServer, isIP, type Server, type Socket as NetSocket } from "node:net";
import { Duplex } from "node:stream";
import { createSecureContext, type SecureContext, TLSSocket } from "node:tls";
import type { Bytes } from "../../../core/entry.ts";
import { keepAccepting } from "../../base/platform/keep_accepting.ts";
import type { HostAndPort } from "../../runtime/transport/address.ts";
import { currentOf } from "../../runtime/http/server_certificate.ts";
import type { RespServerOptions } from "./options.ts";
import { SizedReads } from "./sized_reads.ts";
import type { Socket } from "./socket.ts";

/** A client that has closed its sending side still expects its replies. */
const OPTIONS = { allowHalfOpen: true };
/** Redis's default `tcp-keepalive`. With the system's two hours, a dead worker's blocking pop would swallow jobs. */
const KEEPALIVE_MS = 300_000;
const HANDSHAKE_MS = 10_000;
/** Connections count towards the server's limit only after their handshake. */
const MAX_HANDSHAKES = 1_000;

export class NodeListener implements Listener {
  readonly #at: HostAndPort;
  readonly #server: Server;
  readonly #reads = new SizedReads();
  readonly #closing = new AbortController();
  /** The connections in their TLS handshake, oldest first. */
  readonly #handshakes = new Set<NetSocket>();
  #connections: AsyncIterator<AcceptedSocket[]>;
  readonly listening: Promise<unknown>;

  /** With `isSynchronous`, the port is bound when the constructor returns, or it throws. That works only in Deno. */
  constructor(at: HostAndPort, tls?: RespServerOptions["tls"], isSynchronous = false) {
    this.#at = at;
    const context = tls && secureContexts(tls);
    this.#server = createServer({ ...OPTIONS, pauseOnConnect: context === undefined });
    this.#connections = this.#connectionEvents();
    this.#server.on("connection", (tcp: NetSocket) => {
      if (context === undefined) this.#server.emit("accepted", this.#startPlain(tcp));
      else this.#startTls(tcp, context());
    });
    this.listening = once(this.#server, "listening");
    if (isSynchronous) listenNow(this.#server, at);
    else this.#server.listen(at.port, at.hostname);
    this.#closing.signal.addEventListener("abort", keepAccepting(this.#server));
  }

  get addr(): HostAndPort {
    const bound = this.#server.address();
    return bound === null || typeof bound === "string" ? this.#at : { ...this.#at, port: bound.port };
  }

  async accept(): Promise<AcceptedSocket> {
    await this.listening;
    try {
      return (await this.#connections.next()).value[0];
    } catch (error) {
      if (!this.#closing.signal.aborted) this.#connections = this.#connectionEvents();
      throw error;
    }
  }

  close(): void {
    this.#closing.abort();
    for (const tcp of this.#handshakes) tcp.destroy();
    this.listening.then(() => this.#server.close(), () => {}); // Closing before the port is bound has no effect.
  }

  /** Iterates over new connections until an accept fails. */
  #connectionEvents(): AsyncIterator<AcceptedSocket[]> {
    return on(this.#server, "accepted", { signal: this.#closing.signal });
  }

  #startPlain(accepted: NetSocket): NodeSocket {
    const tcp = this.#reads.adopt(accepted, OPTIONS, {
      received: (chunk) => socket.received(chunk),
      wanted: () => socket.wanted,
    });
    const socket: NodeSocket = new NodeSocket(tcp, tcp, tcp);
    return socket;
  }

  #startTls(tcp: NetSocket, secureContext: SecureContext): void {
    const drop = (socket: NetSocket): void => void this.#handshakes.delete(socket.destroy());
    if (this.#handshakes.size >= MAX_HANDSHAKES) this.#handshakes.values().take(1).forEach(drop);
    this.#handshakes.add(tcp.setNoDelay(true));
    const timer = setTimeout(drop, HANDSHAKE_MS, tcp);
    const endHandshake = (): void => {
      clearTimeout(timer);
      this.#handshakes.delete(tcp);
    };
    // Deno's TLS socket keeps reading a TCP socket into an unbounded buffer while it is paused. With a relay between the
    // two, pausing the TCP socket stops the input.
    const isRelayed = "Deno" in globalThis;
    const secure = new TLSSocket(isRelayed ? relayOf(tcp) : tcp, { ...OPTIONS, isServer: true, secureContext });
    const socket = new NodeSocket(tcp, secure, isRelayed ? tcp : secure);
    const abandon = (): void => {
      endHandshake();
      secure.destroy(); // Deno would keep it forever, because the relay hides that the connection has closed.
    };
    tcp.once("close", abandon);
    for (const event of ["error", "end"]) secure.once(event, () => this.#handshakes.has(tcp) && drop(tcp));
    secure.once("secure", () => {
      tcp.off("close", abandon);
      endHandshake();
      this.#server.emit("accepted", socket);
    });
  }
}

/** Binds synchronously, because Deno programs rely on getting the port or the error from `respServer` itself. */
function listenNow(
  server: Server & { _listen2?(host: string, port: number, family: number): void },
  at: HostAndPort,
): void {
  const trial = Deno.listen(at); // Resolves the name and throws the error.
  const { hostname } = trial.addr;
  trial.close();
  const { port } = at; // For port 0, the trial's port is not reused, because another program may have taken it by now.
  // `listen` calls this method only after a lookup, even for an IP address.
  if (server._listen2 !== undefined) server._listen2(hostname, port, isIP(hostname));
  else server.listen(port, hostname);
}

/** Returns a function that gives the context of the current certificate. Throws if the first one is invalid. */
function secureContexts(tls: NonNullable<RespServerOptions["tls"]>): () => SecureContext {
  let { certificate: cert, key } = currentOf(tls);
  let context = createSecureContext({ cert, key, honorCipherOrder: true });
  return () => {
    const current = currentOf(tls);
    if (current.certificate === cert && current.key === key) return context;
    ({ certificate: cert, key } = current);
    context = createSecureContext({ cert, key, honorCipherOrder: true });
    return context;
  };
}

function relayOf(tcp: NetSocket): Duplex {
  const relay = new Duplex({
    read() {},
    write: (chunk, _, done) => void tcp.write(chunk, done),
    final: (done) => void tcp.end(done),
  });
  tcp.on("data", (chunk) => relay.push(chunk)).on("end", () => relay.push(null));
  return relay;
}

class NodeSocket implements AcceptedSocket {
  readonly #tcp: NetSocket;
  readonly #stream: NetSocket;
  readonly #input: NetSocket;
  readonly #chunks: Bytes[] = [];
  readonly remoteAddr: HostAndPort;
  /** The room of the waiting `read` that the input has not filled yet. */
  wanted = 0;
  #error: Error | undefined;
  #wake: () => void = () => {};

  /** `stream` carries the plain text, and pausing `input` stops it. Without TLS, both are `tcp`. */
  constructor(tcp: NetSocket, stream: NetSocket, input: NetSocket) {
    this.#tcp = tcp;
    this.#stream = stream;
    this.#input = input;
    this.remoteAddr = { hostname: tcp.remoteAddress ?? "unknown", port: tcp.remotePort ?? 0 };
    stream.on("data", (chunk: Bytes) => this.received(chunk) || input.pause());
    for (const socket of new Set([tcp, stream])) {
      socket.on("error", (error) => this.#error ??= error);
      for (const event of ["end", "error", "close"]) socket.on(event, () => this.#wake());
    }
  }

  /** Returns whether there is room for more. */
  received(chunk: Bytes): boolean {
    this.wanted = Math.max(this.wanted - chunk.length, 0);
    this.#wake();
    return this.#chunks.push(chunk) < 2;
  }

  async read(into: Bytes): Promise<number | null> {
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) {
        if (chunk.length > into.length) this.#chunks.unshift(chunk.subarray(into.length));
        const taken = chunk.subarray(0, into.length);
        into.set(taken);
        return taken.length;
      }
      if (this.#error !== undefined) throw this.#error;
      if (this.#stream.readableEnded || this.#stream.destroyed) return null;
      this.wanted = into.length;
      this.#input.resume();
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  write(bytes: Bytes): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#stream.write(bytes, (error) => {
        // Deno does not report the errors of a relay to the writer.
        if (error || this.#tcp.errored) reject(error ?? this.#tcp.errored);
        else resolve(bytes.length);
      });
    });
  }

  closeWrite(): Promise<void> {
    return new Promise((resolve) => this.#stream.end(resolve));
  }

  close(): void {
    this.#stream.destroy();
    this.#tcp.destroy();
  }

  setNoDelay(noDelay: boolean): void {
    this.#tcp.setNoDelay(noDelay);
  }

  setKeepAlive(keepAlive: boolean): void {
    this.#tcp.setKeepAlive(keepAlive, KEEPALIVE_MS);
  }
}

/** The subset of `Deno.TcpConn` that an accepted connection needs. */
export interface AcceptedSocket extends Socket {
  readonly remoteAddr: HostAndPort;
  setNoDelay(noDelay: boolean): void;
  setKeepAlive(keepAlive: boolean): void;
}

/** The subset of `Deno.TcpListener` that the server needs. */
export interface Listener {
  readonly addr: HostAndPort;
  /** Resolves once the port is bound, or rejects. Absent if binding is synchronous. */
  readonly listening?: Promise<unknown>;
  accept(): Promise<AcceptedSocket>;
  /** Stops listening; a waiting `accept` rejects. */
  close(): void;
}
