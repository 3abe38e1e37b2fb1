// Computes the client addresses that a node announces to its peers, such as those of its HTTP and Redis servers. A
// server's bound address often cannot be used as it is: it may be a wildcard, a loopback address, or an IP address
// where the user configured a name.
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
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
  const configured = listen === undefined ? O.none : splitAddress(listen);
  const actual = O.flatMap(bound, splitAddress);
  if (O.isNone(configured) || O.isNone(actual)) return O.none;
  return O.some(formatAddress({ hostname: configured.value.hostname, port: actual.value.port }));
}

/** The address to announce for each server. `peer` is this node's peer address. */
export function announcedAddresses(
  servers: Readonly<Record<string, ClientServerAddress>>,
  peer: Address | undefined,
): ClientAddresses {
  const peerHost = peer === undefined ? undefined : O.toUndefined(splitAddress(peer))?.hostname;
  return Object.fromEntries(
    Object.entries(servers).flatMap(([name, { advertised, bound }]) => {
      const address = advertised ?? (O.isSome(bound) ? reachable(bound.value, peerHost) : undefined);
      return address === undefined ? [] : [[name, address]];
    }),
  );
}

/**
 * Replaces a wildcard host with the peer host. A loopback address is announced only in a loopback cluster, because
 * remote clients would otherwise connect to themselves.
 */
function reachable(bound: Address, peerHost: string | undefined): Address | undefined {
  const parsed = splitAddress(bound);
  if (O.isNone(parsed)) return undefined;
  const { hostname, port } = parsed.value;
  if (isWildcard(hostname)) return peerHost === undefined ? undefined : formatAddress({ hostname: peerHost, port });
  const isLoopbackCluster = peerHost !== undefined && isLoopback(peerHost);
  return isLoopback(hostname) && !isLoopbackCluster ? undefined : bound;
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
