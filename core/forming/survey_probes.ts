// Chooses the addresses that a running node probes periodically, and what each probe says. A healthy cluster with one
// IP address per node sends no probes.
//
// docs/maintainers/forming.md defines the terms.
import { O } from "../fp_ts.ts";
import { type Address, isStatic } from "./addresses.ts";
import { addresseesOf, ownRequest } from "./own_requests.ts";
import type { View } from "./node_view.ts";
import type { Probe } from "./probe.ts";
import type { Running } from "./state.ts";
import { ownAddress, sharedName } from "./view.ts";

/** The probes of one survey. A node that is leaving or rejoining sends its request instead of the usual probes. */
export function probesOf(state: Running, view: View): readonly Probe[] {
  const request = ownRequest(state, view);
  if (O.isNone(request)) return searchProbes(state, view);
  const names = new Set([...addresseesOf(state, view), ...state.extraAddresses.keys()]);
  return [...names].map((name) => ({ name, payload: request.value }));
}

/** The probes of a node that has no request of its own. */
function searchProbes(state: Running, view: View): readonly Probe[] {
  const isWatching = state.listVacantMs > 0;
  const { config: { seeds }, extraAddresses } = state;
  const { founders, members } = view;
  const looksForMissing = seeds.length > 0 || !state.hasMetAllListed;
  const missing = looksForMissing ? members.filter(({ isConnected }) => !isConnected) : [];
  const listed = [...seedsToProbe(state, view), ...missing.map(({ address }) => address)];

  // The shared name is visited only if something is amiss. A sole founder may then have returned empty under that name,
  // at an IP address that nobody dials.
  const isAmiss = missing.length > 0 || state.rivals.size > 0 || isWatching;
  const visited = isAmiss ? listed : listed.filter((name) => name !== sharedName(state, view));
  const from = ownAddress(state, view);
  const vacantList = isWatching ? seeds : undefined;
  // An extra address gets a plain probe. If a visit were answered with a visit, two deployments that a stale name has
  // brought together would never forget each other.
  return [...new Set([...listed, ...extraAddresses.keys()])].map((name) => {
    if (!visited.includes(name) || O.isNone(from) || O.isNone(view.clusterId)) return { name };
    return { name, payload: { from: from.value, to: name, founders, vacantList } };
  });
}

/**
 * The shared name, and the seeds that are no other member's address. A node's own name is probed too, because it may have taken
 * the name from a stale answer, and founded a second cluster. So is its former address, where the original of a copied
 * directory may still run.
 */
function seedsToProbe(state: Running, view: View): readonly Address[] {
  const isOwnStatic = (seed: Address): boolean => isStatic(seed) && seed === O.toUndefined(ownAddress(state, view));
  const isAccountedFor = (seed: Address): boolean =>
    view.members.some(({ address, id }) => address === seed && (id !== view.id || isOwnStatic(seed)));
  return state.config.seeds.filter((seed) => seed === sharedName(state, view) || !isAccountedFor(seed));
}
