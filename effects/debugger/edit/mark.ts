// Describes an index by its distance from a node's own indexes, such as its commit index. An edit shifts all indexes,
// but a host that snapshots "the last applied entry" or forgets "the entries after its snapshot" still does the same.

/** Named indexes. If several are equal, the first one stands for them. */
export type Landmarks<Name extends string> = Readonly<Record<Name, number>>;

/** @ignore */
export interface Mark<Name extends string> {
  readonly from: Name;
  readonly offset: number;
  /** The nearest landmark below an index that lies between two of them. */
  readonly above?: Name;
}

/** Describes `index` by a landmark that equals it, or else by the nearest one above it, or else by the highest. */
export function markOf<Name extends string>(index: number, landmarks: Landmarks<Name>): Mark<Name> {
  const names = Object.keys(landmarks).filter((name): name is Name => name in landmarks);
  const [higher] = names.filter((name) => landmarks[name] >= index).sort((a, b) => landmarks[a] - landmarks[b]);
  const [lower] = names.filter((name) => landmarks[name] < index).sort((a, b) => landmarks[b] - landmarks[a]);
  const from = higher ?? lower;
  const offset = index - landmarks[from];
  return offset < 0 && lower !== undefined ? { from, offset, above: lower } : { from, offset };
}

/** The index that has the same place among other landmarks, as far as they leave room for it. */
export function indexAt<Name extends string>({ above, from, offset }: Mark<Name>, landmarks: Landmarks<Name>): number {
  const lowest = above === undefined ? 0 : Math.min(landmarks[above] + 1, landmarks[from]);
  return Math.max(landmarks[from] + offset, lowest);
}
