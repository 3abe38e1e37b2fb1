// The Redis server: listens with Deno's API or Node's, accepts connections and tracks the connected clients.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { on, once } from "node:events";
import { createServer, isIP, type Server, type Socket as NetSocket } from "node:net";
import { Duplex } from "node:stream";
import { createSecureContext, type SecureContext, TLSSocket } from "node:tls";
import type { Bytes } from "../../../core/entry.ts";
import { type Clock, systemClock, turnTime } from "../../base/clock/clock.ts";
import { rightsOf } from "../../runtime/http/token.ts";
import { watchedBy } from "../../runtime/diagnosis/journal.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { containerMemory } from "../../runtime/node/contract/memory_budget.ts";
import { keepAccepting } from "../../base/platform/keep_accepting.ts";
import type { Problem } from "../../base/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { formatAddress, type HostAndPort, parseAddress } from "../../runtime/transport/address.ts";
import { cannotListen } from "../../runtime/http/cannot_listen.ts";
import type { CommandTable } from "../engine/command_table.ts";
import { currentOf, SERVER_TLS } from "../../runtime/http/server_certificate.ts";
import { checkExposure } from "../exposure.ts";
import { allCommands } from "./all_commands.ts";
import { Backend } from "./backend.ts";
import { BlockedClients } from "./blocked_clients.ts";
import { Connection } from "./client_connection.ts";
import { PendingRequests, UnreadReplies } from "./client_memory.ts";
import { type Client, newClient } from "./client_state.ts";
import { advertisedBy, type CommandSpec, newCounters, type RespCounters, type ServerContext } from "./context.ts";
import { Flusher } from "./flusher.ts";
import { DEFAULT_RESP_LIMITS } from "./limits.ts";
import type { RespServer, RespServerOptions } from "./options.ts";
import { SizedReads } from "./sized_reads.ts";
import { closeGracefully, type Socket, writeAll } from "./socket.ts";
import { Subscriptions } from "./subscriptions.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import {
  BOOLEAN,
  CLOCK,
  FUNCTION,
  implementing,
  limitsOf,
  LOGGER,
  NON_NEGATIVE,
  required,
  secret,
  STRING,
} from "../../base/options/types.ts";

const OPTION_TABLE: OptionTable<RespServerOptions> = {
  listen: required(STRING),
  node: required(implementing("a running node of kvStateMachine", "propose")),
  password: secret(FUNCTION),
  insecure: BOOLEAN,
  readPassword: secret(FUNCTION),
  adminPassword: secret(FUNCTION),
  tls: SERVER_TLS,
  readOnlyDefault: BOOLEAN,
  clientAddress: FUNCTION,
  info: FUNCTION,
  memoryBytes: NON_NEGATIVE,
  limits: limitsOf(DEFAULT_RESP_LIMITS),
  hasRoom: FUNCTION,
  logger: LOGGER,
  clock: CLOCK,
};

/**
 * Starts a Redis protocol server for a node. The requests of a connection are answered in order, and each sees the
 * effects of earlier ones.
 */
export function respServer(given: RespServerOptions): Either<Problem, RespServer> {
  const options = decodeOrThrow(given, OPTION_TABLE);
  const { listen, tls } = options;
  const allowed = checkExposure(options, "password", options.password);
  if (E.isLeft(allowed)) return allowed;
  const at = parseAddress(listen);
  if (E.isLeft(at)) return cannotListen(listen, at.left);
  try {
    const listener = new NodeListener(at.right, tls, "Deno" in globalThis && tls === undefined);
    return E.right(
      new Acceptor(listener, { ...options, memoryBytes: options.memoryBytes ?? containerMemory() }),
    );
  } catch (cause) {
    return cannotListen(listen, cause);
  }
}

// The listener of every runtime. Deno's own listeners cannot set the keepalive interval, and with TLS they can neither
// rotate the certificate nor disable Nagle's algorithm.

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

  constructor(at: HostAndPort, tls?: RespServerOptions["tls"], isSynchronous = false) {
    this.#at = at;
    const context = tls && secureContexts(tls);
    this.#server = createServer({ ...OPTIONS, pauseOnConnect: context === undefined });
    this.#connections = this.#next();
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
      if (!this.#closing.signal.aborted) this.#connections = this.#next();
      throw error;
    }
  }

  close(): void {
    this.#closing.abort();
    for (const tcp of this.#handshakes) tcp.destroy();
    this.listening.then(() => this.#server.close(), () => {}); // Closing before the port is bound has no effect.
  }

  /** Iterates over new connections until an accept fails. */
  #next(): AsyncIterator<AcceptedSocket[]> {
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

const TOO_MANY_CLIENTS = new TextEncoder().encode("-ERR max number of clients reached\r\n");
/** The concurrent rejections that get an error reply. Each holds a file descriptor, so fewer do when those are scarce. */
const MAX_REJECTING = { usually: 100, withoutRoom: 16 };
const PAUSE_MS = 20; // Backoff after a failed accept, which often means that file descriptors ran out.

export class Acceptor implements RespServer {
  readonly #listener: Listener;
  readonly #context: ServerContext;
  readonly #commands: CommandTable<CommandSpec> = allCommands();
  readonly #flusher: Flusher;
  readonly #time: Pick<Clock, "now">;
  readonly #hasRoom: () => boolean;
  /** A rate-limited logger for accept failures. */
  readonly #failures: Logger;
  readonly #clients = new Map<number, Client>();
  readonly #connections = new Set<Connection>();
  readonly #served = new Set<Promise<void>>();
  readonly #accepting: Promise<void>;
  readonly listening: Promise<Either<Problem, Address>>;
  #lastId = 0;
  #rejecting = 0;
  #closing = false;
  #endPause: () => void = () => {};

  constructor(listener: Listener, options: RespServerOptions) {
    const limits = { ...DEFAULT_RESP_LIMITS, ...options.limits };
    const clock = options.clock ?? systemClock;
    this.#listener = listener;
    this.#flusher = new Flusher(clock);
    this.#time = turnTime(clock);
    this.#hasRoom = options.hasRoom ?? (() => true);
    const { node, clientAddress = advertisedBy(node) } = options;
    const logger = watchedBy(node, options.logger ?? defaultLogger);
    const access = { node, clock, logger, clientAddress };
    const backend = new Backend(access, limits, options.memoryBytes ?? Infinity);
    const unread = new UnreadReplies(limits.maxUnreadBytes, clock);
    const passwords = {
      token: options.password ?? (() => O.none),
      readToken: options.readPassword,
      adminToken: options.adminPassword,
    };
    this.#failures = limitRepeats(logger, { clock, everyMs: 60_000 });
    this.#context = {
      ...access,
      limits,
      startedAt: clock.now(),
      get port() {
        return listener.addr.port;
      },
      passwords,
      readOnlyDefault: options.readOnlyDefault ?? false,
      info: options.info ?? (() => ({})),
      backend,
      requests: new PendingRequests(limits.maxPendingBytes, clock),
      unread,
      blocked: new BlockedClients(access, backend, unread, passwords),
      subscriptions: new Subscriptions(node, logger),
      clients: this.#clients,
      counters: newCounters(),
    };
    // Set up before the accept loop, so that a bind failure also stops the loop.
    this.listening = (listener.listening ?? Promise.resolve()).then(() => E.right(this.address), (cause) => {
      this.#stop();
      return cannotListen(options.listen, cause, this.#context.logger);
    });
    this.#accepting = this.#acceptAll();
  }

  get address(): Address {
    return formatAddress(this.#listener.addr);
  }

  get connections(): number {
    return this.#connections.size;
  }

  counters(): Readonly<RespCounters> {
    return { ...this.#context.counters };
  }

  async close(): Promise<void> {
    this.#stop();
    const { clock, limits } = this.#context;
    const cancel = clock.after(limits.closeTimeoutMs, () => this.#connections.forEach((one) => one.close()));
    await this.#accepting;
    while (this.#served.size > 0) await Promise.all(this.#served);
    this.#context.blocked.close();
    cancel();
  }

  #stop(): void {
    if (this.#closing) return;
    this.#closing = true;
    this.#endPause();
    this.#listener.close();
    for (const connection of this.#connections) connection.stop();
  }

  /** `for await` would end permanently when a connection is reset before it is accepted. */
  async #acceptAll(): Promise<void> {
    while (!this.#closing) {
      try {
        const socket = await this.#listener.accept();
        if (this.#closing) socket.close();
        else this.#serve(socket);
      } catch (cause) {
        if (this.#closing) return;
        this.#failures.log("error", "Cannot accept a connection", { cause: String(cause) });
        await this.#pause();
      }
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#context.clock.after(PAUSE_MS, resolve);
      this.#endPause = () => {
        cancel();
        resolve();
      };
    });
  }

  #serve(socket: AcceptedSocket): void {
    this.#context.counters.connectionsReceived++;
    if (this.#isFull()) this.#closeIdlest();
    const served = this.#isFull() ? this.#reject(socket) : this.#serveClient(socket);
    this.#served.add(served);
    served.finally(() => this.#served.delete(served));
  }

  #isFull(): boolean {
    return this.#connections.size >= this.#context.limits.maxConnections || !this.#hasRoom();
  }

  /** Closes the connection that has been idle longest, if it has been idle for at least `idleMs`. */
  #closeIdlest(): void {
    const { clock, limits, logger } = this.#context;
    let idlest: Connection | undefined;
    let since = clock.now() - limits.idleMs;
    for (const connection of this.#connections) {
      if (connection.idleSince > since) continue;
      idlest = connection;
      since = connection.idleSince;
    }
    if (idlest === undefined) return;
    logger.log("info", "Disconnected an idle client to admit a new one", { client: idlest.client });
    this.#connections.delete(idlest);
    idlest.close();
  }

  async #serveClient(socket: AcceptedSocket): Promise<void> {
    const connection = this.#connect(socket);
    if (O.isNone(connection)) return;
    const [client, served] = connection.value;
    this.#clients.set(client.id, client);
    this.#connections.add(served);
    await served.run();
    this.#connections.delete(served);
    this.#clients.delete(client.id);
    this.#context.subscriptions.release(client);
  }

  #connect(socket: AcceptedSocket): Option<readonly [Client, Connection]> {
    const server = this.#context;
    try {
      socket.setNoDelay(true);
      socket.setKeepAlive(true);
      const client = newClient({
        id: ++this.#lastId,
        address: formatAddress(socket.remoteAddr),
        since: server.clock.now(),
        rights: rightsOf(server.passwords, () => false),
        readOnly: server.readOnlyDefault,
      });
      const shared = { commands: this.#commands, flusher: this.#flusher, logger: this.#failures, time: this.#time };
      return O.some([client, new Connection(socket, { server, client }, shared)]);
    } catch (cause) { // The peer has already reset the connection.
      server.logger.log("debug", "A connection failed during setup", { cause: String(cause) });
      socket.close();
      return O.none;
    }
  }

  /** Replies that the server is full and closes the socket. Under a flood, the reply is skipped. */
  async #reject(socket: AcceptedSocket): Promise<void> {
    this.#context.counters.connectionsRejected++;
    let closed = false;
    const close = (): void => {
      if (!closed) socket.close();
      closed = true;
    };
    if (++this.#rejecting <= (this.#hasRoom() ? MAX_REJECTING.usually : MAX_REJECTING.withoutRoom)) {
      await writeAll(socket, TOO_MANY_CLIENTS).catch(close);
      if (!closed) await closeGracefully(socket, this.#context.clock, close);
    }
    close();
    this.#rejecting--;
  }
}
