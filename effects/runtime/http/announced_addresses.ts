// The addresses at which other members and clients reach a node's servers.
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import type { ClientAddresses } from "../node/contract/raft_node.ts";
import type { Address } from "../storage/storage.ts";
import { formatAddress, isLoopback, isWildcard, parseAddress, splitAddress } from "../transport/address.ts";

export interface ClientServerAddress {
  /** The bound address, if the server is running. */
  readonly bound: Option<Address>;
  /** The explicitly advertised address, if any. */
  readonly advertised: Address | undefined;
}

/**
 * Combines the host in `listen` with the bound port, because a DNS name outlives the IP address that it resolves to.
 */
export function withConfiguredHost(listen: Address | undefined, bound: Option<Address>): Option<Address> {
  const named = pipe(O.fromNullable(listen), O.flatMap(splitAddress));
  return pipe(
    bound,
    O.flatMap(splitAddress),
    O.flatMap(({ port }) => pipe(named, O.map(({ hostname }) => formatAddress({ hostname, port })))),
  );
}

/** The address to announce for each server. `peer` is this node's peer address. */
export function announcedAddresses(
  servers: Readonly<Record<string, ClientServerAddress>>,
  peer: Address | undefined,
): ClientAddresses {
  const host = pipe(O.fromNullable(peer), O.flatMap(splitAddress), O.map(({ hostname }) => hostname));
  return Object.fromEntries(
    Object.entries(servers).flatMap(([name, { advertised, bound }]) => {
      const address = advertised ?? pipe(bound, O.flatMap((bound) => reachable(bound, host)), O.toUndefined);
      return address === undefined ? [] : [[name, address]];
    }),
  );
}

/**
 * Replaces a wildcard host with the peer host. A loopback address is announced only in a loopback cluster, because
 * remote clients would otherwise connect to themselves.
 */
function reachable(bound: Address, host: Option<string>): Option<Address> {
  return pipe(
    splitAddress(bound),
    O.flatMap(({ hostname, port }) => {
      if (isWildcard(hostname)) return pipe(host, O.map((hostname) => formatAddress({ hostname, port })));
      return isLoopback(hostname) && !pipe(host, O.exists(isLoopback)) ? O.none : O.some(bound);
    }),
  );
}

/** A loopback server checks the Host header, so its advertised name must be allowed too. */
export function allowedHosts(
  listen: Address | undefined,
  advertise: Address | undefined,
  hosts: readonly string[] | undefined,
): readonly string[] | undefined {
  const [bound, advertised] = [listen, advertise].map((address) => parseAddress(address ?? ""));
  const isProxied = E.isRight(bound) && isLoopback(bound.right.hostname) && E.isRight(advertised);
  return isProxied ? [...hosts ?? [], advertised.right.hostname] : hosts;
}
