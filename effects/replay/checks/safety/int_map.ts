// A persistent map with non-negative integer keys. It is a radix tree, so an update copies one short path, which keeps
// the safety checker both pure and linear.

const BRANCHING_FACTOR = 16;

/**
 * An immutable map from non-negative safe integers to `A`.
 *
 * @ignore
 */
export interface IntMap<A> {
  /** The number of keys that each slot covers. Slots hold values if it is 1, and subtrees otherwise. */
  readonly span: number;
  /** Sparse, with at most 16 elements. */
  readonly slots: readonly (A | IntMap<A> | undefined)[];
}

export const EMPTY_MAP: IntMap<never> = { span: 1, slots: [] };

export function lookup<A>(map: IntMap<A> | undefined, key: number): A | undefined {
  while (map !== undefined && map.span > 1) {
    const slot = Math.floor(key / map.span);
    key -= slot * map.span;
    map = map.slots[slot] as IntMap<A> | undefined;
  }
  return map?.slots[key] as A | undefined;
}

export function insert<A>(map: IntMap<A> | undefined, key: number, value: A): IntMap<A> {
  let root = map ?? EMPTY_MAP;
  while (key >= root.span * BRANCHING_FACTOR) {
    root = { span: root.span * BRANCHING_FACTOR, slots: root.slots.length === 0 ? [] : [root] };
  }
  const { span } = root;
  const slot = Math.floor(key / span);
  const slots = root.slots.slice();
  slots[slot] = span === 1 ? value : insert(slots[slot] as IntMap<A> | undefined, key - slot * span, value);
  return { span, slots };
}

/** Yields the entries with keys up to `max`, highest key first. */
export function* descending<A>(
  map: IntMap<A> | undefined,
  max = Infinity,
  offset = 0,
): Generator<readonly [number, A]> {
  if (map === undefined) return;
  const { slots, span } = map;
  for (let slot = Math.min(slots.length - 1, Math.floor((max - offset) / span)); slot >= 0; slot--) {
    if (slots[slot] === undefined) continue;
    if (span === 1) yield [offset + slot, slots[slot] as A];
    else yield* descending(slots[slot] as IntMap<A>, max, offset + slot * span);
  }
}
