// The *trail* of a node is a running sum of the hashes of its replies. The difference of the sums at two indexes is a hash
// of the replies between them, so one reply that differs does not spoil the later ranges.
//
// A node stores a few points of its trail before its replies leave. After a kill, they are the only local evidence of what
// the commands after its last mark have done.
import type { ReplayStart } from "./mark.ts";

export interface TrailPoint {
  readonly index: number;
  /** The sum up to and including `index`, as an unsigned 32-bit integer. */
  readonly sum: number;
}

/** How the replies of a replay compare with the stored ones. */
export type ReplayedReplies =
  | "Same"
  /** They differ even where a mark has confirmed the state, so a difference says nothing about the state. */
  | "Reworded"
  /** They differ only after the last mark. */
  | "Changed";

/** Besides its start, a trail keeps the sums at this many of the latest marks and snapshots. */
const LATER_ANCHORS = 3;

/** The hash of the replies after `from`, up to and including `to`. */
export function hashBetween(from: TrailPoint, to: TrailPoint): number {
  return (to.sum - from.sum) >>> 0;
}

/** Adds the point of a mark or a snapshot. The next replay begins at `snapshotIndex`, so it cannot check earlier points. */
export function withAnchor(
  anchors: readonly TrailPoint[],
  point: TrailPoint,
  snapshotIndex: number,
): readonly TrailPoint[] {
  const [first, ...later] = [...anchors.filter(({ index }) => snapshotIndex <= index && index < point.index), point];
  return [first, ...later.slice(-LATER_ANCHORS)];
}

/** The stored points that a replay passes. An operator who skips an entry has decided to change the later replies. */
export function pointsToCheck(
  stored: readonly TrailPoint[],
  { applied, commit, skipEntries }: ReplayStart,
): readonly TrailPoint[] {
  const end = Math.min(commit, ...skipEntries.filter((entry) => entry > applied).map((entry) => entry - 1));
  return stored.filter(({ index }) => applied <= index && index <= end);
}

/** Both lists have the same indexes. `markedIndex` is that of the mark which the replay has reproduced, or 0. */
export function compareTrails(
  stored: readonly TrailPoint[],
  replayed: readonly TrailPoint[],
  markedIndex: number,
): ReplayedReplies {
  const firstDifference = stored.find((point, i) =>
    i > 0 && hashBetween(stored[i - 1], point) !== hashBetween(replayed[i - 1], replayed[i])
  );
  if (firstDifference === undefined) return "Same";
  return firstDifference.index <= markedIndex ? "Reworded" : "Changed";
}
