/**
 * Validates the listen address and chooses the address to advertise.
 *
 * @module
 */
import { isIP } from "node:net";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Address } from "../../storage/storage.ts";
import { type HostAndPort, isLoopback, isWildcard, parseAddress } from "../address.ts";
import type { TlsFiles } from "../tls/credentials.ts";
import type { Clock } from "../../clock/clock.ts";
import { wait } from "../../clock/wait.ts";
import type { Logger } from "../../logging/logger.ts";
import type { Listener, Network } from "./socket.ts";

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
    log.log("warn", "Waiting for this node's host name to resolve.", { host: at.hostname, reason: result.left });
  }
}
