// Chooses the client addresses that a node announces to the other members.
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { ClientAddresses } from "../../runtime/node/raft_node.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { formatAddress, isLoopback, isWildcard } from "../../runtime/transport/address.ts";
import { splitAddress } from "../redis/address.ts";

/** The addresses of one client server. */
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
