// Describes a log index relative to a node's own indexes, so that it stays meaningful after the run has been edited.
//
// Suppose that a host compacts its log up to index 38 when it has applied index 40. After `shrink` has removed 30 commands,
// index 38 no longer exists, but "2 below the applied index" still does. The node's own indexes are the landmarks, and a
// relative index is an offset from one of them.

/** Named indexes. If several are equal, the first one stands for them. */
export type Landmarks<Name extends string> = Readonly<Record<Name, number>>;

/**
 * An index as an offset from a landmark.
 *
 * @ignore
 */
export interface RelativeIndex<Name extends string> {
  readonly from: Name;
  readonly offset: number;
  /** If the index lies between two landmarks, the lower one. The index must stay above it. */
  readonly above?: Name;
}

/** Describes `index` by a landmark that equals it, or else by the nearest one above it, or else by the highest. */
export function relativeIndexOf<Name extends string>(index: number, landmarks: Landmarks<Name>): RelativeIndex<Name> {
  const names = Object.keys(landmarks).filter((name): name is Name => name in landmarks);
  const [higher] = names.filter((name) => landmarks[name] >= index).sort((a, b) => landmarks[a] - landmarks[b]);
  const [lower] = names.filter((name) => landmarks[name] < index).sort((a, b) => landmarks[b] - landmarks[a]);
  const from = higher ?? lower;
  const offset = index - landmarks[from];
  return offset < 0 && lower !== undefined ? { from, offset, above: lower } : { from, offset };
}

/** Converts a relative index back to an index, using the landmarks of the edited run. It stays above `above` if there is room. */
export function indexAt<Name extends string>(
  { above, from, offset }: RelativeIndex<Name>,
  landmarks: Landmarks<Name>,
): number {
  const lowest = above === undefined ? 0 : Math.min(landmarks[above] + 1, landmarks[from]);
  return Math.max(landmarks[from] + offset, lowest);
}
