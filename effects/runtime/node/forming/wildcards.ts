// Warns if a node's address is a wildcard such as 0.0.0.0. That works on one machine, so it cannot be refused.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import type { Address } from "../../storage/storage.ts";
import { isWildcard, splitAddress } from "../../transport/address.ts";

interface Addresses {
  readonly address?: Address | undefined;
  readonly cluster: ReadonlyMap<NodeId, Address>;
  readonly peers: ReadonlyMap<NodeId, Address>;
  readonly logger: Logger;
}

export function warnOfWildcards({ address, cluster, logger, peers }: Addresses): void {
  const options = { cluster: [...cluster.values()], peers: [...peers.values()], address: address ? [address] : [] };
  for (const [option, addresses] of Object.entries(options)) {
    const wildcard = addresses.find(hasWildcardHost);
    if (wildcard === undefined) continue;
    const message =
      `The option \`${option}\` has the wildcard address ${wildcard}, so a peer on another machine would dial ` +
      "itself. Give it an address that peers can reach. To listen on all interfaces, pass the wildcard as `listen`.";
    return logger.log("warn", message, { option, address: wildcard });
  }
}

function hasWildcardHost(address: Address): boolean {
  const parsed = splitAddress(address);
  return O.isSome(parsed) && isWildcard(parsed.value.hostname);
}
