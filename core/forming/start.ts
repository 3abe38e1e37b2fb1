// What a process does with the data directory that it finds. `started` chooses the place before the storage is open,
// and `open_storage.ts` then decides whether the node runs on the data.
//
// docs/maintainers/forming.md defines the terms, except for these:
// - To *search* is to probe the configured addresses for a cluster, before the process has an id.
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { Action } from "./action.ts";
import { type Address, type Founders, hasGrown, isSame } from "./addresses.ts";
import type { Misplaced, Started } from "./observation.ts";
import type { Config, Place } from "./config.ts";

/**
 * How long the only initial member listens before it founds a cluster. If it has lost its data, it looks like a new node,
 * and only the members that joined it later can reveal that the cluster exists. They dial it twice in this time.
 */
export const LISTEN_MS = 300;

/**
 * How soon a member must dial a peer again. If the process at the sole founder's address loses its disk, it starts as that
 * founder, and must be reached while it listens.
 */
export function maxRedialMs(founders: Founders, peer: NodeId, address: Address | undefined): number {
  const [[founder, founderAddress]] = founders;
  return founders.size === 1 && (peer === founder || address === founderAddress) ? LISTEN_MS / 2 : Infinity;
}

/** Starts the node in its stored or configured place, or searches for a cluster first. */
export function started(config: Config, { isRepeated, place }: Started): Action {
  const { address, claim, isProgram, mayWait } = config;
  const start = (place: Place): Action => ({ type: "StartNode", place, address });
  if (O.isNone(claim)) return O.isSome(place) ? start(place.value) : { type: "Search" };
  if (O.isSome(place)) return start(resume(config, claim.value, place.value));
  // A new directory may replace a lost one, so a job or a store first asks the other founders whether its id was used.
  const asks = isRepeated || (isProgram && mayWait && claim.value.founders.size > 1);
  return asks && maySearch(config) ? { type: "Search" } : start(claim.value);
}

/** The place of a process that has both a configured and a stored one. The shell reports any remaining mismatch. */
function resume(config: Config, claim: Place, stored: Place): Place {
  // If the list has only grown, the initial members stay as they were, and the added nodes join them.
  const isGrown = hasGrown(stored.founders, claim.founders);
  const founders = isGrown ? stored.founders : claim.founders;
  const mayHaveRejoined = config.isProgram ? maySearch(config) : isGrown;
  // A node that has rejoined keeps its new id. The id of another founder, however, means a wrong data directory.
  return { id: mayHaveRejoined && !founders.has(stored.id) ? stored.id : claim.id, founders };
}

/**
 * The storage belongs to another place than the one that was tried. After a power failure, the stored place may be unknown
 * until the storage is open, so the process starts again if the stored place is one that it could have resumed.
 */
export function misplaced(config: Config, { message, stored, tried }: Misplaced): Action {
  const { claim, startsOver } = config;
  const place = O.isSome(claim) && O.isSome(stored) ? resume(config, claim.value, stored.value) : tried;
  const isOther = place.id !== tried.id || !isSame(place.founders, tried.founders);
  return isOther && startsOver !== "Never" && maySearch(config)
    ? { type: "StartOver", move: O.none }
    : { type: "Fail", reason: { type: "Misplaced", message } };
}

/** Whether the process may look for a cluster. A node that an operator adds must keep its configured id. */
export function maySearch({ claim, isAddedByOperator }: Config): boolean {
  return O.isNone(claim) || (!isAddedByOperator && claim.value.founders.has(claim.value.id));
}

/** A process that cannot ask keeps its configured id, unless it already knows of a cluster. */
export function cannotSearch(
  { address, claim }: Config,
  { message, sawCluster }: { readonly message: string; readonly sawCluster: boolean },
): Action {
  return O.isSome(claim) && !sawCluster
    ? { type: "StartNode", place: claim.value, address }
    : { type: "Fail", reason: { type: "CannotSearch", message } };
}
