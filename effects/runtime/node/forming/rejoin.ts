// Lets the processes of a grown deployment end up in one cluster. A node that has given way (`discovery_server.ts`)
// moves its data aside and joins the original cluster as an empty node.
//
// The premature cluster may have run a job, whose fence counts from a later date than the original's. A term that is a
// date outranks it (`replicate/fence.ts`), so both sides raise their term to the date, as a restore does.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { type Clock, dateOf } from "../../clock/clock.ts";
import type { Logger } from "../../logging/logger.ts";
import { ASIDE_SUFFIX, type ResettableStorage, SET_ASIDE } from "../../storage/set_aside.ts";
import type { Address, Found, OpenStorage } from "../../storage/storage.ts";
import { StartFailure } from "../contract/failures.ts";
import { type GaveWay, loadMetadata, saveMetadata } from "../state/metadata.ts";

/** The start of a node that has given way. */
export class GivenWayFailure extends StartFailure {
  constructor(readonly gaveWay: GaveWay) {
    super({ type: "Identity", message: `Cannot start: ${gaveWay.message}` });
  }
}

/** Whether `listed` consists of `founders` and at least one appended member. */
export function hasGrown(founders: ReadonlyMap<NodeId, Address>, listed: ReadonlyMap<NodeId, Address>): boolean {
  return founders.size < listed.size && [...founders].every(([id, address]) => listed.get(id) === address);
}

/** Moves the data of a node that has given way aside, and leaves a storage that can only join a cluster. */
export async function startOver(
  storage: ResettableStorage,
  { clusterId, hadTerms = true }: GaveWay,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Promise<void> {
  const label = clusterId || `${dateOf(clock)}`;
  storage[SET_ASIDE](label);
  const opened = await storage.open();
  if (E.isLeft(opened)) throw new StartFailure({ type: "Storage", error: opened.left, message: opened.left.message });
  const open = opened.right;
  try {
    saveMetadata(open, { ...loadMetadata(open.found), sawCluster: true });
    // The leader learns this term from the node's first response, and the next election is held above it.
    if (hadTerms) raiseTerm(open, clock);
    await open.sync();
  } finally {
    await open.close();
  }
  logger.log("error", "This process has left a premature cluster, and joins the original one. No action is needed.", {
    formerData: `*${ASIDE_SUFFIX}${label}`,
  });
}

/** Whether the listed processes that this member has never met are a majority, and so may have founded a cluster. */
export function mayHaveRival(found: Found, id: NodeId, listedCount: number): boolean {
  const knownCount = new Set([id, ...loadMetadata(found).peers.keys()]).size;
  return found.log.last.index > 0 && 2 * (listedCount - knownCount) > listedCount;
}

/** Raises the stored term to the date, and returns what a start would now find. It is durable after the next sync. */
export function raiseTerm(storage: OpenStorage, clock: Clock): Found {
  const { found } = storage;
  const { commit = 0, term = 0 } = O.toUndefined(found.hardState) ?? {};
  if (term >= dateOf(clock)) return found;
  const hardState = O.some({ term: dateOf(clock), vote: O.none, commit });
  storage.write([{ type: "Persist", hardState, entries: [], snapshot: O.none, sync: true, then: [] }]);
  return { ...found, hardState };
}
