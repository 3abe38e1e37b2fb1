// Starts the only member of a `startJob` cluster. No peer can tell it that a rollback has brought back an older directory,
// and no peer relies on its promises.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import { type Entry, isConfChange, type NodeId } from "../../../../core/entry.ts";
import { type Clock, dateOf } from "../../../base/clock/clock.ts";
import { isStamped, readStamp } from "../../session/stamp.ts";
import type { Found, OpenStorage } from "../../storage/storage.ts";
import { type NodeMetadata, saveMetadata } from "../state/metadata.ts";
import { MAX_COUNTED_TERM } from "../state/fences.ts";
import { raiseTerm } from "./start_over.ts";

/** What a node starts from. */
interface Stored {
  readonly found: Found;
  readonly metadata: NodeMetadata;
}

/**
 * Whether node `id` has run before, and has no other member. The configuration is the one before the log. The log may
 * have changed it, but a node knows the peers that it has gained or kept.
 */
export function isSoleMember(id: NodeId, { learners, voters }: ConfigurationIds, { found, metadata }: Stored): boolean {
  const { hardState, log } = found;
  const isOwn = (member: NodeId): boolean => member === id;
  if (O.isNone(hardState) || hardState.value.term === 0 || ![...metadata.peers.keys()].every(isOwn)) return false;
  return [...voters, ...learners].every(isOwn) || log.slice(log.first, log.lastIndex).some(isConfChange);
}

/**
 * Raises the term to the date, so that the fence exceeds those of every other copy of the directory, and lifts the
 * promise that a repaired log would imply. Both are durable with the first election. `appliedTime` is the log time of the
 * restored state.
 *
 * A node with peers must not do this: the jump would depose their leader, and `core/leaderless.ts` would count it as
 * failed elections.
 */
export function takeOverAlone(storage: OpenStorage, stored: Stored, clock: Clock, appliedTime: number): Stored {
  const metadata = { ...stored.metadata, unpromisedStart: stored.metadata.starts };
  saveMetadata(storage, { ...metadata, stoppedAt: null });
  // A lower date, as of a test's clock, would count as elections, and exceed the fence of a later cluster.
  if (dateOf(clock) <= MAX_COUNTED_TERM) return { found: stored.found, metadata };
  return { found: raiseTerm(storage, clock, minDatedTerm(stored.found, appliedTime)), metadata };
}

/**
 * The lowest date whose fence exceeds that of the stored term, in case the clock has gone back. A counted term's fence
 * adds it to the date of the cluster's creation, and no timestamp in the log precedes that.
 */
function minDatedTerm({ hardState, log }: Found, appliedTime: number): number {
  const term = O.isSome(hardState) ? hardState.value.term : 0;
  if (term > MAX_COUNTED_TERM) return 0;
  const stamps = log.slice(log.first, log.lastIndex).filter(({ data, type }) => type === "normal" && isStamped(data));
  const timeOf = ({ data }: Entry): number => {
    const stamped = readStamp(data);
    return E.isRight(stamped) ? stamped.right.stamp.time : 0;
  };
  return stamps.reduce((latest, entry) => Math.max(latest, timeOf(entry)), appliedTime) + term + 1;
}
