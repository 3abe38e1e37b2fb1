// The addresses of processes, and the list of a cluster's founders, as the rules of forming compare them.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";

/** A host and a port, such as `10.0.0.1:7000` or `raft-0.raft:7000`. */
export type Address = string;

/** The random id of a data directory. */
export type Incarnation = string;

/** The initial members of a cluster. They never change, and their hash is the cluster's name. */
export type Founders = ReadonlyMap<NodeId, Address>;

/** Longer than the usual DNS caches keep a stale answer. */
export const DNS_CACHE_MS = 60_000;

/** Matches `10.0.0.1:7000` and `[::1]:7000`. */
const IP_ADDRESS_AND_PORT = /^(\[.*\]|[\d.]+):\d+$/;

/** Whether the host in `address` is a name, as opposed to an IP address. */
export function isHostName(address: Address): boolean {
  return !IP_ADDRESS_AND_PORT.test(address);
}

/** Whether an address means the same whatever the name servers say. */
export function isStatic(address: Address): boolean {
  return !isHostName(address) || address.startsWith("localhost:");
}

/** The *shared name*: the only configured address, if that is a DNS name. It may resolve to any number of nodes. */
export function sharedNameOf(seeds: readonly Address[], canResolve: boolean): Option<Address> {
  return seeds.length === 1 && !isStatic(seeds[0]) && canResolve ? O.some(seeds[0]) : O.none;
}

/** Whether `whole` has every entry of `part`. */
export function isPartOf(part: Founders, whole: Founders): boolean {
  return [...part].every(([id, address]) => whole.get(id) === address);
}

export function isSame(a: Founders, b: Founders): boolean {
  return a.size === b.size && isPartOf(a, b);
}

/** Whether `listed` consists of `founders` and at least one appended member. */
export function hasGrown(founders: Founders, listed: Founders): boolean {
  return founders.size < listed.size && isPartOf(founders, listed);
}

/** Numbers the founders from 1 in natural order, so that nodes agree even if their lists are ordered differently. */
export function numbered(addresses: readonly Address[]): Founders {
  // The padding sorts node-2 before node-10.
  const key = (address: Address): string => address.replace(/\d+/g, (digits) => digits.padStart(8, "0"));
  return new Map(addresses.toSorted((a, b) => key(a) < key(b) ? -1 : 1).map((address, i) => [i + 1, address]));
}

/** A *contact* is the address of a process that has been in touch with this one. */
const MAX_CONTACTS = 8;

/** Adds addresses to the contacts, which keep the most recent ones. */
export function withContacts(contacts: readonly Address[], added: readonly Address[]): readonly Address[] {
  return [...new Set([...contacts, ...added])].slice(-MAX_CONTACTS);
}
