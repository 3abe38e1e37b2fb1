// The Redis server: listens with Deno's API or Node's, accepts connections and tracks the connected clients.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { on, once } from "node:events";
import { createServer, type Server, type Socket as NetSocket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import type { Bytes } from "../../../core/entry.ts";
import { type Clock, systemClock, turnTime } from "../../runtime/clock/clock.ts";
import { rightsOf } from "../../runtime/http/token.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import { limitRepeats } from "../../runtime/logging/repeats.ts";
import { errorLogger } from "../../runtime/logging/writers.ts";
import { containerMemory } from "../../runtime/node/memory_budget.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { formatAddress, type HostAndPort, parseAddress } from "../../runtime/transport/address.ts";
import { cannotListen } from "../cannot_listen.ts";
import type { CommandTable } from "../engine/command_table.ts";
import { currentOf } from "../server_certificate.ts";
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
import { closeGracefully, type Socket, writeAll } from "./socket.ts";
import { Subscriptions } from "./subscriptions.ts";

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
    const { node, logger = errorLogger, clientAddress = advertisedBy(node) } = options;
    const access = { node, clock, logger, clientAddress };
    const backend = new Backend(access, limits, options.memoryBytes ?? Infinity);
    const unread = new UnreadReplies(limits.maxUnreadBytes, clock);
    this.#failures = limitRepeats(logger, { clock, everyMs: 60_000 });
    this.#context = {
      ...access,
      limits,
      startedAt: clock.now(),
      get port() {
        return listener.addr.port;
      },
      passwords: {
        token: options.password ?? (() => O.none),
        readToken: options.readPassword,
        adminToken: options.adminPassword,
      },
      readOnlyDefault: options.readOnlyDefault ?? false,
      info: options.info ?? (() => ({})),
      backend,
      requests: new PendingRequests(limits.maxPendingBytes, clock),
      unread,
      blocked: new BlockedClients(access, backend, unread),
      subscriptions: new Subscriptions(node, logger),
      clients: this.#clients,
      counters: newCounters(),
    };
    // Set up before the accept loop, so that a bind failure also stops the loop.
    this.listening = Promise.resolve(listener.listening).then(() => E.right(this.address), (cause) => {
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
