// The public entry to the TCP transport, with mutual TLS or on loopback. It validates the options and addresses, picks
// the sockets for the runtime, and binds the port. `open_tcp_transport.ts` takes over from there.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { isIP } from "node:net";
import { type Clock, wait } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { decodeOrThrow, type OptionTable } from "../../../base/options/decode.ts";
import { BOOLEAN, DURATION, limitsOf, required, SIGNAL, STRING } from "../../../base/options/types.ts";
import type { Address } from "../../storage/storage.ts";
import { type HostAndPort, isLoopback, isWildcard, parseAddress } from "../address.ts";
import { limitsFor } from "../abilities.ts";
import type { TransportLimits } from "../limits.ts";
import { DEFAULT_LIMITS } from "../limits.ts";
import { TLS_FILES, type TlsFiles } from "../tls/credentials.ts";
import { tlsTcp } from "../tls/tls_tcp.ts";
import type { LocalNode, OpenTransport, Transport, TransportError, TransportHandler } from "../transport.ts";
import { denoTcp } from "./deno_tcp.ts";
import { isBindable } from "./former_address.ts";
import { resolver } from "./resolver.ts";
import type { Binding, Listener, Network } from "./socket.ts";
import { OpenTcpTransport } from "./open_tcp_transport.ts";
import { nodeTcp } from "./node_tcp.ts";
import { newContext, type TransportContext } from "./transport_context.ts";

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
  return { open: (local, handler) => open({ ...options, exclusive: true }, local, handler) };
}

async function open(
  options: TcpTransportOptions & Pick<Binding, "exclusive">,
  local: LocalNode,
  handler: TransportHandler,
): Promise<Either<TransportError, OpenTransport>> {
  const context = newContext(local, handler, limitsFor(handler, options.limits));
  const address = listenAddress(options, local.address);
  if (E.isLeft(address)) return transportError(address.left);
  const sockets = makeNetwork(options, context);
  if (E.isLeft(sockets)) return transportError(sockets.left);

  const network = withResolver(sockets.right, context, options);
  const listener = await listenWhenResolved(network, address.right.at, {
    ...options,
    clock: local.clock,
    log: context.log,
  });
  if (E.isLeft(listener)) {
    network.close();
    return transportError(`Cannot listen on ${options.listen}: ${listener.left}.`);
  }

  const own = ownAddress(address.right, listener.right.address);
  const opened: TransportContext = {
    ...context,
    get address() {
      return options.advertise === undefined && O.isSome(local.address) ? local.address : own;
    },
  };
  return E.right(new OpenTcpTransport(opened, network, listener.right, formerAddress(options, local, own)));
}

function transportError(message: string): Either<TransportError, never> {
  return E.left({ type: "TransportError", message });
}

/** The node's previous address, if it has moved and may still listen there. */
function formerAddress(
  { insecure, tls }: TcpTransportOptions,
  { formerAddress: former }: LocalNode,
  own: Option<Address>,
): Option<HostAndPort> {
  if (former === undefined || (O.isSome(own) && own.value === former)) return O.none;
  const address = listenAddress({ listen: former, insecure, tls }, O.none);
  return E.isRight(address) && isBindable(address.right.at) ? O.some(address.right.at) : O.none;
}

/** Adds name resolution to `network`, and passes `exclusive` to each of its binds. */
function withResolver(
  network: Network,
  { local: { clock }, log }: TransportContext,
  { exclusive = false }: Pick<Binding, "exclusive">,
): Network {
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

// ---- The addresses to listen on and to advertise ----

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
  const at = parseAddress(listen);
  if (E.isLeft(at)) return E.left(`Cannot listen: ${at.left}.`);
  if (O.isSome(advertised)) {
    const parsed = parseAddress(advertised.value);
    if (E.isLeft(parsed)) return E.left(`Cannot advertise this node's address: ${parsed.left}.`);
  }
  if (tls === undefined && !isLoopback(at.right.hostname) && insecure !== true) {
    return E.left(
      `Cannot listen on ${listen} without certificates: anyone who can reach it could read and write all data. ` +
        "Configure TLS, use a loopback address, or set `insecure` (--insecure).",
    );
  }
  return E.right({ at: at.right, advertised });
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
  const deadline = clock.now() + resolveTimeoutMs;
  while (true) {
    const result = await network.listen(at);
    if (E.isRight(result) || isIP(at.hostname) !== 0 || !UNRESOLVED.test(result.left)) return result;
    if (signal?.aborted || clock.now() >= deadline) {
      return E.left(`the name does not resolve to this machine (${result.left})`);
    }
    log.log("info", "Waiting for this node's host name to resolve.", { host: at.hostname, reason: result.left });
    await wait(RESOLVE_RETRY_MS, clock, signal);
  }
}
