/**
 * Addresses of nodes, and their parts.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { type HostAndPort, parseAddress } from "../../runtime/transport/address.ts";
import type { RespNode } from "./node_access.ts";

/** Where the members say that Redis clients reach them. */
export function announcedBy(node: Pick<RespNode, "status">): (id: NodeId) => Option<Address> {
  return (id) => O.fromNullable(node.status().members.find((member) => member.id === id)?.clients?.["resp"]);
}

/** The parts of an address; an IPv6 address stands in brackets. */
export function splitAddress(address: Address): Option<HostAndPort> {
  return O.fromEither(parseAddress(address));
}
