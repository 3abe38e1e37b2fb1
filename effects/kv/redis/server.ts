// The Redis server: accepts connections, enforces the connection limit, and tracks the connected clients. `listener.ts`
// provides the sockets, and `client_connection.ts` serves each client.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Clock, systemClock, turnTime } from "../../base/clock/clock.ts";
import { rightsOf } from "../../runtime/http/token.ts";
import { watchedBy } from "../../runtime/diagnosis/journal.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { containerMemory } from "../../runtime/node/contract/memory_budget.ts";
import type { Problem } from "../../base/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { formatAddress, parseAddress } from "../../runtime/transport/address.ts";
import { cannotListen } from "../../runtime/http/cannot_listen.ts";
import type { CommandTable } from "../engine/command_table.ts";
import { SERVER_TLS } from "../../runtime/http/server_certificate.ts";
import { checkExposure } from "../exposure.ts";
import { allCommands } from "./all_commands.ts";
import { Backend } from "./backend.ts";
import { BlockedClients } from "./blocked_clients.ts";
import { Connection } from "./client_connection.ts";
import { PendingRequests } from "./client_memory.ts";
import { UnreadReplies } from "./unread_replies.ts";
import { type Client, newClient } from "./client_state.ts";
import { advertisedBy, type CommandSpec, newCounters, type RespCounters, type ServerContext } from "./context.ts";
import { Flusher } from "./flusher.ts";
import { DEFAULT_RESP_LIMITS } from "./limits.ts";
import { type AcceptedSocket, type Listener, NodeListener } from "./listener.ts";
import type { RespServer, RespServerOptions } from "./options.ts";
import { closeGracefully, writeAll } from "./socket.ts";
import { SubscriberCounts } from "./subscriber_counts.ts";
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

export type { AcceptedSocket, Listener };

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
  readonly #sessions = new Set<Promise<void>>();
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
    const subscriptions = new Subscriptions(node, logger);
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
      subscriptions,
      subscriberCounts: new SubscriberCounts(node, subscriptions, clock, logger),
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
    const cancel = clock.after(
      limits.closeTimeoutMs,
      () => this.#connections.forEach((connection) => connection.close()),
    );
    await this.#accepting;
    while (this.#sessions.size > 0) await Promise.all(this.#sessions);
    this.#context.blocked.close();
    this.#context.subscriberCounts.close();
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
    this.#sessions.add(served);
    served.finally(() => this.#sessions.delete(served));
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
    const connected = this.#connect(socket);
    if (connected === null) return;
    const { client, connection } = connected;
    this.#clients.set(client.id, client);
    this.#connections.add(connection);
    await connection.run();
    this.#connections.delete(connection);
    this.#clients.delete(client.id);
    this.#context.subscriptions.release(client);
  }

  #connect(socket: AcceptedSocket): { client: Client; connection: Connection } | null {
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
      return { client, connection: new Connection(socket, { server, client }, shared) };
    } catch (cause) { // The peer has already reset the connection.
      server.logger.log("debug", "A connection failed during setup", { cause: String(cause) });
      socket.close();
      return null;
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
    const maxRejecting = this.#hasRoom() ? MAX_REJECTING.usually : MAX_REJECTING.withoutRoom;
    this.#rejecting++;
    if (this.#rejecting <= maxRejecting) {
      await writeAll(socket, TOO_MANY_CLIENTS).catch(close);
      if (!closed) await closeGracefully(socket, this.#context.clock, close);
    }
    close();
    this.#rejecting--;
  }
}
