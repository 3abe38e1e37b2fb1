// A fence is an integer that grows with every leader. Terms start again in a recreated cluster, so it counts from a date.

/** A higher term is a date, to which the terms were raised. */
export const MAX_COUNTED_TERM = 1e12;

/**
 * Twice the date at which the cluster was last created, restored, recovered or taken over by a sole member, plus the
 * elections since. Each of those events therefore raises it, in any order. It is doubled to exceed `base + term`, the
 * fence of older releases, in which both numbers can be dates.
 */
export function datedFence(base: number, term: number): number {
  return term > MAX_COUNTED_TERM ? Math.max(base, term) + term : 2 * base + term;
}
