// The TCP transport, with mutual TLS or on loopback.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { isIP } from "node:net";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { type Clock, wait } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { decodeOrThrow, type OptionTable } from "../../../base/options/decode.ts";
import { BOOLEAN, DURATION, limitsOf, required, SIGNAL, STRING } from "../../../base/options/types.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Address } from "../../storage/storage.ts";
import { formatAddress, type HostAndPort, isLoopback, isWildcard, parseAddress } from "../address.ts";
import { limitsFor } from "../connection_watcher.ts";
import type { TransportLimits } from "../limits.ts";
import { DEFAULT_LIMITS } from "../limits.ts";
import { TLS_FILES, type TlsFiles, tlsTcp } from "../tls/tls_tcp.ts";
import type { LocalNode, OpenTransport, Transport, TransportError, TransportHandler } from "../transport.ts";
import { type Listener, type Network, resolver, type Socket } from "./socket.ts";
import { isBindable, OpenTcpTransport } from "./open_tcp_transport.ts";
import { nodeTcp } from "./node_tcp.ts";
import { newContext, type TransportContext } from "./transport_context.ts";

const READ_BYTES = 256 * 1024;

/** The delay before accepting again after a listener error, such as running out of file descriptors. */
const ACCEPT_PAUSE_MS = 100;

/** Options for {@linkcode tcpTransport}. */
export interface TcpTransportOptions {
  /** The `host:port` to listen on. Port 0 picks a free port. */
  readonly listen: Address;
  /** The address that peers dial, if it differs from `listen`. */
  readonly advertise?: Address;
  /** Certificate files for mutual TLS. Without them, traffic is neither encrypted nor authenticated. */
  readonly tls?: TlsFiles;
  /**
   * Allows a non-loopback address without TLS. Anyone who reaches it can read and write all data. Defaults to false.
   */
  readonly insecure?: boolean;
  /** Overrides for `DEFAULT_LIMITS`. */
  readonly limits?: Partial<TransportLimits>;
  /** How long to wait for the host name in `listen` to resolve to this machine, in milliseconds. Defaults to 120,000. */
  readonly resolveTimeoutMs?: number;
  /** Ends that wait early. */
  readonly signal?: AbortSignal;
}

const OPTION_TABLE: OptionTable<TcpTransportOptions> = {
  listen: required(STRING),
  advertise: STRING,
  tls: TLS_FILES,
  insecure: BOOLEAN,
  limits: limitsOf(DEFAULT_LIMITS),
  resolveTimeoutMs: DURATION,
  signal: SIGNAL,
};

/**
 * Creates a TCP transport.
 *
 * Each node dials one connection per peer for its own messages and requests. Snapshots use separate connections.
 *
 * @example Between machines, with certificates
 * ```ts ignore
 * import { tcpTransport } from "@raftfold/raftfold";
 *
 * const tls = { ca: "ca.pem", cert: "node.pem", key: "node.key" };
 * const transport = tcpTransport({ listen: "10.0.0.1:7001", tls });
 * ```
 *
 * @category Running a node
 */
export function tcpTransport(given: TcpTransportOptions): Transport {
  const options = decodeOrThrow(given, OPTION_TABLE);
  return { open: (local, handler) => open(options, local, handler) };
}

/**
 * A transport whose port `node:cluster` does not manage. Otherwise a worker's `disconnect` waits forever for the peers to
 * hang up. It is not the default, because a reloaded worker may rely on sharing its predecessor's port.
 */
export function exclusiveTcpTransport(options: TcpTransportOptions): Transport {
  return { open: (local, handler) => open(options, local, handler, true) };
}

function open(
  options: TcpTransportOptions,
  local: LocalNode,
  handler: TransportHandler,
  exclusive = false,
): Promise<Either<TransportError, OpenTransport>> {
  const context = newContext(local, handler, limitsFor(handler, options.limits));
  return pipe(
    E.Do,
    E.apSW("address", listenAddress(options, local.address)),
    E.bindW(
      "network",
      () =>
        pipe(
          makeNetwork(options, context),
          E.map((network) => resolving(network, local.clock, context.log, exclusive)),
        ),
    ),
    TE.fromEither,
    TE.flatMap(({ address, network }) =>
      pipe(
        () => listenWhenResolved(network, address.at, { ...options, clock: local.clock, log: context.log }),
        TE.match(
          (why) => {
            network.close();
            return E.left(`Cannot listen on ${options.listen}: ${why}.`);
          },
          (listener) => {
            const own = ownAddress(address, listener.address);
            const former = formerAddress(options, local, own);
            const opened: TransportContext = {
              ...context,
              get address() {
                return options.advertise === undefined && O.isSome(local.address) ? local.address : own;
              },
            };
            return E.right(new OpenTcpTransport(opened, network, listener, former));
          },
        ),
      )
    ),
    TE.mapLeft((message): TransportError => ({ type: "TransportError", message })),
  )();
}

/** The node's previous address, if it has moved and may still listen there. */
function formerAddress(
  { insecure, tls }: TcpTransportOptions,
  { formerAddress: former }: LocalNode,
  own: Option<Address>,
): Option<HostAndPort> {
  if (former === undefined || (O.isSome(own) && own.value === former)) return O.none;
  return pipe(
    listenAddress({ listen: former, insecure, tls }, O.none),
    O.fromEither,
    O.map(({ at }) => at),
    O.filter(isBindable),
  );
}

function resolving(network: Network, clock: Clock, log: Logger, exclusive: boolean): Network {
  return {
    dial: (address, id, signal) => network.dial(address, id, signal),
    resolve: resolver(clock, undefined, log),
    certificate: () => network.certificate?.(),
    listen: (at) => network.listen({ ...at, exclusive }),
    close: () => network.close(),
  };
}

function makeNetwork({ tls }: TcpTransportOptions, context: TransportContext): Either<string, Network> {
  const { local: { id, clock, logger }, limits, log, counters } = context;
  if (tls === undefined) return E.right("Deno" in globalThis ? denoTcp(clock) : nodeTcp);
  return tlsTcp(tls, { ...limits, id, clock, log, logger, refused: () => counters.violations++ });
}

// ---- Listen address ----
// Validates the listen address and chooses the address to advertise.

/** The transport options that affect addresses. */
export interface ListenOptions {
  readonly listen: Address;
  readonly advertise?: Address;
  readonly tls?: TlsFiles;
  readonly insecure?: boolean;
}

/** The validated listen address and the advertised one, if any. */
export interface ListenAddress {
  readonly at: HostAndPort;
  readonly advertised: Option<Address>;
}

/**
 * Validates the addresses. Without TLS, only loopback is allowed unless `insecure` is set. `known` is advertised if the
 * options name no address.
 */
export function listenAddress(
  { advertise, insecure, listen, tls }: ListenOptions,
  known: Option<Address>,
): Either<string, ListenAddress> {
  const advertised = advertise === undefined ? known : O.some(advertise);
  return pipe(
    parseAddress(listen),
    E.mapLeft((why) => `Cannot listen: ${why}.`),
    E.chainFirst(() =>
      O.isNone(advertised)
        ? E.right(undefined)
        : pipe(parseAddress(advertised.value), E.mapLeft((why) => `Cannot advertise this node's address: ${why}.`))
    ),
    E.filterOrElse(
      ({ hostname }) => tls !== undefined || isLoopback(hostname) || insecure === true,
      () =>
        `Cannot listen on ${listen} without certificates: anyone who can reach it could read and write all data. ` +
        "Configure TLS, use a loopback address, or set `insecure` (--insecure).",
    ),
    E.map((at) => ({ at, advertised })),
  );
}

/** The address to send to peers: the advertised one, or else `bound` unless that is a wildcard. */
export function ownAddress({ at, advertised }: ListenAddress, bound: Address): Option<Address> {
  return isWildcard(at.hostname) || O.isSome(advertised) ? advertised : O.some(bound);
}

/** How Deno, Node and Bun report a name that does not resolve, or that still resolves to another machine. */
const UNRESOLVED = /lookup|ENOTFOUND|EAI_AGAIN|No such host|EADDRNOTAVAIL|assign requested address/i;

const RESOLVE_RETRY_MS = 500;

/** Binds `at`, retrying while its name does not resolve. Orchestrators often publish a name after starting its process. */
export async function listenWhenResolved(
  network: Pick<Network, "listen">,
  at: HostAndPort,
  { clock, log, resolveTimeoutMs = 120_000, signal }: {
    readonly clock: Clock;
    readonly log: Logger;
    readonly resolveTimeoutMs?: number;
    readonly signal?: AbortSignal;
  },
): Promise<Either<string, Listener>> {
  for (const deadline = clock.now() + resolveTimeoutMs;; await wait(RESOLVE_RETRY_MS, clock, signal)) {
    const result = await network.listen(at);
    if (E.isRight(result) || isIP(at.hostname) !== 0 || !UNRESOLVED.test(result.left)) return result;
    if (signal?.aborted || clock.now() >= deadline) {
      return E.left(`the name does not resolve to this machine (${result.left})`);
    }
    log.log("info", "Waiting for this node's host name to resolve.", { host: at.hostname, reason: result.left });
  }
}

/** Unauthenticated TCP on Deno's native sockets, which use a third less CPU time than its `node:net`. */
function denoTcp(clock: Clock): Network {
  return { dial, listen: (at) => Promise.resolve(listen(at, clock)), close: () => {} };
}

async function dial(address: Address, _id: NodeId, signal: AbortSignal): Promise<Socket> {
  const parsed = parseAddress(address);
  if (E.isLeft(parsed)) throw new Error(parsed.left);
  signal.throwIfAborted();
  // If the abort comes just as the connection opens, `Deno.connect` throws and never closes it. With a signal that does
  // not throw, it returns the connection instead.
  const cancelling = Object.assign(AbortSignal.any([signal]), { throwIfAborted(): void {} });
  const conn = await Deno.connect({ ...parsed.right, signal: cancelling });
  try {
    signal.throwIfAborted();
    return new TcpSocket(conn);
  } catch (error) {
    conn.close();
    throw error;
  }
}

function listen(at: HostAndPort, clock: Clock): Either<string, Listener> {
  try {
    return E.right(new TcpListener(Deno.listen({ ...at }), clock));
  } catch (error) {
    return E.left(reasonOf(error));
  }
}

class TcpSocket implements Socket {
  readonly #conn: Deno.TcpConn;
  readonly remote: string;
  readonly #buffer = new Uint8Array(READ_BYTES);
  #isClosed = false;

  constructor(conn: Deno.TcpConn) {
    this.#conn = conn;
    this.remote = conn.remoteAddr.hostname;
    conn.setNoDelay(true);
    conn.setKeepAlive(true);
  }

  async read(): Promise<Option<Bytes>> {
    const length = await this.#conn.read(this.#buffer);
    return length === null ? O.none : O.some(this.#buffer.subarray(0, length));
  }

  async write(bytes: Bytes): Promise<void> {
    let written = await this.#conn.write(bytes);
    while (written < bytes.length) written += await this.#conn.write(bytes.subarray(written));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#conn.close();
  }

  certifies(): boolean {
    return true;
  }
}

class TcpListener implements Listener {
  readonly #listener: Deno.TcpListener;
  readonly #clock: Clock;
  readonly address: Address;
  #isClosed = false;
  #done: Promise<void> = Promise.resolve();
  #wake: () => void = () => {};

  constructor(listener: Deno.TcpListener, clock: Clock) {
    this.#listener = listener;
    this.#clock = clock;
    this.address = formatAddress(listener.addr);
  }

  start(accept: (socket: Socket) => void): void {
    this.#done = this.#loop(accept);
  }

  close(): Promise<void> {
    if (!this.#isClosed) {
      this.#isClosed = true;
      this.#listener.close();
      this.#wake();
    }
    return this.#done;
  }

  // `accept` throws if a connection was reset while queued, which would end a `for await` over the listener.
  async #loop(accept: (socket: Socket) => void): Promise<void> {
    while (!this.#isClosed) {
      try {
        handleAccepted(await this.#listener.accept(), accept);
      } catch (error) {
        if (!this.#isClosed && !isConnectionError(error)) await this.#pause();
      }
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.after(ACCEPT_PAUSE_MS, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }
}

// Setting socket options throws if the connection has already been reset.
function handleAccepted(conn: Deno.TcpConn, accept: (socket: Socket) => void): void {
  let socket: Socket;
  try {
    socket = new TcpSocket(conn);
  } catch {
    return conn.close();
  }
  accept(socket);
}

function isConnectionError(error: unknown): boolean {
  return error instanceof Deno.errors.NotConnected || error instanceof Deno.errors.ConnectionReset ||
    error instanceof Deno.errors.ConnectionAborted;
}
