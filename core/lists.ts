/**
 * Fast copies of the short arrays that every step creates.
 *
 * @module
 */

/** Returns `[...items, item]`. For short arrays, a literal is five times faster than a spread. */
export function appended<A>(items: readonly A[], item: A): readonly A[] {
  switch (items.length) {
    case 0:
      return [item];
    case 1:
      return [items[0], item];
    case 2:
      return [items[0], items[1], item];
    case 3:
      return [items[0], items[1], items[2], item];
    default:
      return [...items, item];
  }
}

/** Copies an array, with fast paths for the usual cluster sizes. */
export function copyOf<A>(items: readonly A[]): A[] {
  switch (items.length) {
    case 3:
      return [items[0], items[1], items[2]];
    case 5:
      return [items[0], items[1], items[2], items[3], items[4]];
    default:
      return items.slice();
  }
}
