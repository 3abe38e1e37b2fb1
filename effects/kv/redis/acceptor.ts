/**
 * Accepts clients, serves them, and knows who is connected.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Clock, systemClock } from "../../runtime/clock/clock.ts";
import { turnTime } from "../../runtime/clock/turn_time.ts";
import { errorLogger } from "../../runtime/logging/error_logger.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import { limitRepeats } from "../../runtime/logging/repeats.ts";
import type { Problem } from "../../runtime/problem.ts";
import { systemRandom } from "../../runtime/random/random.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { formatAddress, type HostAndPort } from "../../runtime/transport/address.ts";
import { cannotListen } from "../cannot_listen.ts";
import type { CommandTable } from "../engine/command_table.ts";
import { announcedBy } from "./address.ts";
import { allCommands } from "./all_commands.ts";
import { Backend } from "./backend.ts";
import { BlockedClients } from "./blocked_clients.ts";
import { Connection } from "./client_connection.ts";
import { type Client, newClient } from "./client_state.ts";
import { type CommandSpec, newCounters, type RespCounters, type ServerContext } from "./context.ts";
import { Flusher } from "./flusher.ts";
import { DEFAULT_RESP_LIMITS } from "./limits.ts";
import type { RespServer, RespServerOptions } from "./options.ts";
import { closeSoftly, type Socket, writeAll } from "./socket.ts";
import { Subscriptions } from "./subscriptions.ts";
import { UnreadReplies } from "./unread_replies.ts";

/** A connection that was accepted: a part of `Deno.TcpConn`. */
export interface AcceptedSocket extends Socket {
  /** Who is at the other end. */
  readonly remoteAddr: HostAndPort;
  /** Whether small writes leave at once. */
  setNoDelay(noDelay: boolean): void;
  /** Whether the system finds out that the other end is gone. */
  setKeepAlive(keepAlive: boolean): void;
}

/** What connections are accepted from: a part of `Deno.TcpListener`. */
export interface Listener {
  readonly addr: HostAndPort;
  /** Resolves when it listens; rejects when it cannot. One that listens from the start leaves it out. */
  readonly listening?: Promise<unknown>;
  accept(): Promise<AcceptedSocket>;
  /** Stops listening; a waiting `accept` rejects. */
  close(): void;
}

const TOO_MANY = new TextEncoder().encode("-ERR max number of clients reached\r\n");
const MAX_REJECTING = 100; // that are being told at the same time
const PAUSE_MS = 20; // after a failed accept: it may be that no more files can be opened

/** Accepts connections and serves each of them. */
export class Acceptor implements RespServer {
  readonly #listener: Listener;
  readonly #context: ServerContext;
  readonly #commands: CommandTable<CommandSpec> = allCommands();
  readonly #flusher: Flusher;
  readonly #time: Pick<Clock, "now">;
  readonly #unread: UnreadReplies;
  readonly #hasRoom: () => boolean;
  /** Tells of connections that cannot be accepted: there may be very many. */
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
    this.#unread = new UnreadReplies(limits.maxUnreadBytes);
    this.#hasRoom = options.hasRoom ?? (() => true);
    const { node, logger = errorLogger, clientAddress = announcedBy(node), random = systemRandom } = options;
    const access = { node, clock, logger, clientAddress };
    const backend = new Backend(access, limits, random);
    this.#failures = limitRepeats(logger, { clock, everyMs: 60_000 });
    this.#context = {
      ...access,
      limits,
      startedAt: clock.now(),
      get port() {
        return listener.addr.port;
      },
      password: options.password ?? (() => O.none),
      readOnlyDefault: options.readOnlyDefault ?? false,
      info: options.info ?? (() => ({})),
      backend,
      blocked: new BlockedClients(access, backend),
      subscriptions: new Subscriptions(node, logger),
      clients: this.#clients,
      counters: newCounters(),
    };
    // Before anything is accepted, so that a failure ends that, too.
    this.listening = Promise.resolve(listener.listening).then(() => E.right(this.address), (cause) => {
      this.#stop();
      return cannotListen(options.listen, cause, this.#context.logger);
    });
    this.#accepting = this.#acceptAll();
  }

  get address(): Address {
    return formatAddress(this.#listener.addr);
  }

  /** How many clients are connected. */
  get connections(): number {
    return this.#connections.size;
  }

  /** What was counted since the start. */
  counters(): Readonly<RespCounters> {
    return { ...this.#context.counters };
  }

  /** Answers the requests that it has, and stops. */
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

  /** Not `for await`: that ends for good when a connection is reset before it is accepted. */
  async #acceptAll(): Promise<void> {
    while (!this.#closing) {
      try {
        const socket = await this.#listener.accept();
        if (this.#closing) socket.close();
        else this.#serve(socket);
      } catch (cause) {
        if (this.#closing) return;
        this.#failures.log("error", "A connection could not be accepted.", { cause: String(cause) });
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

  /** Closes the connection that has been idle for the longest, if that is long enough. */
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
    logger.log("info", "An idle client was disconnected to make room for another one.", { client: idlest.client });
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
        authenticated: O.isNone(server.password()),
        readOnly: server.readOnlyDefault,
      });
      const shared = { commands: this.#commands, flusher: this.#flusher, unread: this.#unread, time: this.#time };
      return O.some([client, new Connection(socket, { server, client }, shared)]);
    } catch (cause) { // it was reset meanwhile
      server.logger.log("debug", "A connection broke as it began.", { cause: String(cause) });
      socket.close();
      return O.none;
    }
  }

  /** Tells a client that there are too many connections. If very many are being told, it is closed without a word. */
  async #reject(socket: AcceptedSocket): Promise<void> {
    this.#context.counters.connectionsRejected++;
    let closed = false;
    const close = (): void => {
      if (!closed) socket.close();
      closed = true;
    };
    if (++this.#rejecting <= MAX_REJECTING) {
      await writeAll(socket, TOO_MANY).catch(close);
      if (!closed) await closeSoftly(socket, this.#context.clock, close);
    }
    close();
    this.#rejecting--;
  }
}
