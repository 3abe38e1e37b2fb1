// How many more voters can fail before the cluster can no longer commit an entry.
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";

type Voters = Pick<ConfigurationIds, "voters" | "votersOutgoing">;

/**
 * By how many voters `ids` exceed the smallest majority. Negative if they fall short of it. Joint consensus needs a
 * majority of both sets.
 */
export function spareAmong({ voters, votersOutgoing }: Voters, ids: readonly NodeId[]): number {
  const spareIn = (set: readonly NodeId[]): number =>
    set.filter((id) => ids.includes(id)).length - Math.floor(set.length / 2) - 1;
  return Math.min(spareIn(voters), votersOutgoing.length > 0 ? spareIn(votersOutgoing) : Infinity);
}

/**
 * The number of failures that the `working` voters are sure to survive. After `n` failures, one of the `n + 1`
 * best-connected voters remains, and it can lead if it was linked to `n` voters beyond a majority.
 */
export function toleratedFailures(
  configuration: Voters,
  working: readonly NodeId[],
  areLinked: (a: NodeId, b: NodeId) => boolean,
): number {
  const spares = working.map((a) => spareAmong(configuration, working.filter((b) => a === b || areLinked(a, b))));
  const bestFirst = spares.sort((a, b) => b - a);
  return Math.max(0, bestFirst.findLastIndex((spare, failures) => spare >= failures));
}
