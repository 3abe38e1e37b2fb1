// A persistent map with non-negative integer keys. It is a radix tree, so an update copies one short path, which keeps
// the safety checker both pure and linear.

const BRANCHING_FACTOR = 16;

/**
 * An immutable map from non-negative safe integers to `A`.
 *
 * @ignore
 */
export interface IntMap<A> {
  /** The lowest key that it covers. A subtree covers no more than it must, so large keys do not make the tree deep. */
  readonly start: number;
  /** The number of keys that each slot covers. Slots hold values if it is 1, and subtrees otherwise. */
  readonly span: number;
  /** Sparse, with at most 16 elements. */
  readonly slots: readonly (A | IntMap<A> | undefined)[];
}

export const EMPTY_MAP: IntMap<never> = { start: 0, span: 1, slots: [] };

export function lookup<A>(map: IntMap<A> | undefined, key: number): A | undefined {
  while (map !== undefined && key >= map.start) {
    if (map.span === 1) return map.slots[key - map.start] as A | undefined;
    map = map.slots[Math.floor((key - map.start) / map.span)] as IntMap<A> | undefined;
  }
  return undefined;
}

/** Returns a copy of `map` with `key` set. Only the path to the key is copied. */
export function insert<A>(map: IntMap<A> | undefined, key: number, value: A): IntMap<A> {
  const tree = map === undefined || map.slots.length === 0 ? { start: key, span: 1, slots: [] } : map;

  // If the key is outside of the tree, a wider root is needed, of which the old tree becomes one slot.
  let span = tree.span;
  while (startOf(key, span) !== startOf(tree.start, span)) span *= BRANCHING_FACTOR;
  const start = startOf(key, span);
  const isWider = span > tree.span;
  const slots: (A | IntMap<A> | undefined)[] = isWider ? [] : tree.slots.slice();
  if (isWider) slots[Math.floor((tree.start - start) / span)] = tree;

  const slot = Math.floor((key - start) / span);
  slots[slot] = span === 1 ? value : insert(slots[slot] as IntMap<A> | undefined, key, value);
  return { start, span, slots };
}

/** The start of the tree with this span that covers `key`. */
function startOf(key: number, span: number): number {
  return key - key % (span * BRANCHING_FACTOR);
}

/** Yields the entries with keys up to `max`, highest key first. */
export function* descending<A>(map: IntMap<A> | undefined, max = Infinity): Generator<readonly [number, A]> {
  if (map === undefined) return;
  const { slots, span, start } = map;
  for (let slot = Math.min(slots.length - 1, Math.floor((max - start) / span)); slot >= 0; slot--) {
    if (slots[slot] === undefined) continue;
    if (span === 1) yield [start + slot, slots[slot] as A];
    else yield* descending(slots[slot] as IntMap<A>, max);
  }
}
