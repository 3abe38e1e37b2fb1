// Compares the sampled marks of several nodes. A difference is only reported, because the majority may be the nodes that
// run the changed code.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { Mark } from "./mark.ts";

/** A node's hashes by log index. */
export type Hashes = ReadonlyMap<number, string>;

export interface PeerDifference {
  readonly index: number;
  /** The nodes that have the same hash at `index`, the largest group first. There are at least two groups. */
  readonly groups: readonly (readonly NodeId[])[];
  /** The last earlier index at which all of these nodes have the same hash. */
  readonly matchedAt: Option<number>;
}

/** The marks that peers have too. A node takes a `whole` one alone, and the replica check compares digests. */
export function samplesOf(marks: readonly Mark[]): Hashes {
  return new Map(marks.filter(({ kind }) => kind === "sample").map(({ hash, index }) => [index, hash]));
}

/**
 * Finds an index at which the samples differ: the earliest of those that the most nodes have. A later match settles
 * nothing, because that sample may have missed the difference.
 */
export function compareSamples(samples: ReadonlyMap<NodeId, Hashes>): Option<PeerDifference> {
  const compared = byIndex(samples).map(([index, hashes]) => ({ index, hashes, groups: groupsOf(hashes) }));
  const found = compared
    .filter(({ groups }) => groups.length > 1)
    .sort((a, b) => b.hashes.size - a.hashes.size || a.index - b.index)
    .at(0);
  if (found === undefined) return O.none;
  const matched = compared.find(({ groups, hashes, index }) =>
    index < found.index && groups.length === 1 && found.groups.flat().every((id) => hashes.has(id))
  );
  const groups = [...found.groups].sort((a, b) => b.length - a.length);
  return O.some({ index: found.index, groups, matchedAt: O.fromNullable(matched?.index) });
}

/** The nodes' hashes at each index, the latest index first. */
export function byIndex(
  nodes: ReadonlyMap<NodeId, Hashes>,
): readonly (readonly [number, ReadonlyMap<NodeId, string>])[] {
  const all = new Map<number, Map<NodeId, string>>();
  for (const [id, hashes] of [...nodes].sort(([a], [b]) => a - b)) {
    for (const [index, hash] of hashes) all.set(index, (all.get(index) ?? new Map()).set(id, hash));
  }
  return [...all].sort(([a], [b]) => b - a);
}

/** Groups the nodes that have the same hash. */
export function groupsOf(hashes: ReadonlyMap<NodeId, string>): readonly (readonly NodeId[])[] {
  return [...new Set(hashes.values())].map((hash) => [...hashes.keys()].filter((id) => hashes.get(id) === hash));
}
