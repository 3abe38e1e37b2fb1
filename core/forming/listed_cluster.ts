// Decides from the answers to probes whether configured addresses really lead to this deployment's processes. A stale
// DNS answer can lead to a process of another deployment, so the fact that a process answers at a listed address proves
// little.
//
// docs/maintainers/forming.md defines the terms.
import { type Address, isStatic } from "./addresses.ts";
import type { Answered } from "./probe.ts";

/**
 * Whether the cluster whose nodes gave the `results` is the one that the list `peers` describes. `own` is the address that
 * this process is configured to advertise.
 */
export function isListedCluster(results: readonly Answered[], peers: readonly Address[], own?: Address): boolean {
  const founders = results.flatMap(({ answer }) => [...answer.founders.values()]);
  const used = new Set([...founders, ...results.flatMap(addressesUsedBy)]);
  const usesMostPeers = 2 * peers.filter((peer) => used.has(peer)).length > peers.length;
  const usesOwnName = own !== undefined && !isStatic(own) && used.has(own);
  return usesMostPeers || usesOwnName || founders.every((founder) => peers.includes(founder));
}

/** The addresses that an answer shows its cluster to use. The probed address counts only if DNS cannot have misled. */
function addressesUsedBy({ answer, name }: Answered): readonly (Address | null)[] {
  return [...answer.names ?? [], answer.leader, isStatic(name) ? name : null];
}

/**
 * Whether the DNS name `name` also belongs to the `others` that answer there, so that a sole founder cannot use it as its
 * own address. `configured` is the address that this process is configured to advertise.
 */
export function isNameShared(name: Address, others: readonly Answered[], configured: Address | null): boolean {
  if (configured !== name) return others.length > 0;
  // Only a stale DNS answer can have led to a process that advertises another DNS name, so that one does not count.
  return others.some(({ answer: { address } }) => !!address && (address === name || isStatic(address)));
}
