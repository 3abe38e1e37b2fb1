// Finds where the digests of replicas agree and differ, for `replica_check.ts`. A *digest* is a hash of the state at one log index.
// A *copy* is a state that came from a peer's snapshot. It shares that peer's faults, so it does not count towards a majority.
import type { NodeId } from "../../../../core/entry.ts";
import { byIndex, groupsOf, type Hashes } from "../../../../core/marks/peers.ts";
import type { Report } from "./integrity_requests.ts";

export interface Divergence {
  readonly index: number;
  /** The digest of each node that has one at `index`. */
  readonly digests: ReadonlyMap<NodeId, string>;
  /** The nodes that agree and include a majority of the voters, not counting copies. Empty if there is no such group. */
  readonly majority: readonly NodeId[];
  /** All other nodes that have a digest at `index`. */
  readonly differing: readonly NodeId[];
  readonly copies: readonly NodeId[];
}

/** Finds the latest index after `settledAt` at which replicas differ, preferring one at which a majority agrees. */
export function findDivergence(
  reports: ReadonlyMap<NodeId, Report>,
  voters: readonly NodeId[],
  settledAt: number,
): Divergence | null {
  const copies = [...reports].filter(([, { isCopy }]) => isCopy).map(([id]) => id);
  const isWitness = (id: NodeId): boolean => voters.includes(id) && !copies.includes(id);
  let undecided: Divergence | null = null;
  for (const [index, digests] of byIndex(digestsIn(reports))) {
    const groups = groupsOf(digests);
    if (groups.length === 1 || index <= settledAt) continue;
    const majority = groups.find((group) => 2 * group.filter(isWitness).length > voters.length) ?? [];
    const found = {
      index,
      digests,
      majority,
      copies,
      differing: [...digests.keys()].filter((id) => !majority.includes(id)),
    };
    if (majority.length > 0) return found;
    undecided ??= found;
  }
  return undecided;
}

/** The latest index at which all of `required` have a digest and no node has a different one, or -1. */
export function lastAgreement(reports: ReadonlyMap<NodeId, Report>, required: readonly NodeId[]): number {
  const agreed = byIndex(digestsIn(reports)).find(([, digests]) =>
    required.every((id) => digests.has(id)) && groupsOf(digests).length === 1
  );
  return agreed?.[0] ?? -1;
}

/** A colon would separate the two parts of a mark. */
export function digestsIn(reports: ReadonlyMap<NodeId, Report>): ReadonlyMap<NodeId, Hashes> {
  const escaped = (digests: Hashes): Hashes =>
    new Map([...digests].map(([index, digest]) => [index, digest.replaceAll(":", ";")]));
  return new Map([...reports].map(([id, { digests }]) => [id, escaped(digests)]));
}
