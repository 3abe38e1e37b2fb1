// The addresses at which Redis clients reach nodes.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { type HostAndPort, parseAddress } from "../../runtime/transport/address.ts";
import type { RespNode } from "./node_access.ts";

/** Looks up the RESP address that a member advertises. */
export function advertisedBy(node: Pick<RespNode, "status">): (id: NodeId) => Option<Address> {
  return (id) => O.fromNullable(node.status().members.find((member) => member.id === id)?.clients?.["resp"]);
}

/** Parses `host:port`, with an IPv6 host in brackets. */
export function splitAddress(address: Address): Option<HostAndPort> {
  return O.fromEither(parseAddress(address));
}
