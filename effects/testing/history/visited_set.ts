// The states that the search for a linearization (`search.ts`) has visited. An open operation is one with an unknown outcome.

/**
 * A search state is a key and the sorted list of open operations used to reach it. A state that used a subset of them
 * subsumes it.
 */
export class VisitedSet {
  readonly #minimalSets = new Map<string, readonly (readonly number[])[]>();

  /** Adds a state. Returns false if a visited state subsumes it. */
  add(key: string, spent: readonly number[]): boolean {
    const before = this.#minimalSets.get(key);
    if (before === undefined) {
      this.#minimalSets.set(key, [spent]);
      return true;
    }
    if (before.some((less) => isSubset(less, spent))) return false;
    this.#minimalSets.set(key, [...before.filter((more) => !isSubset(spent, more)), spent]);
    return true;
  }
}

/** Whether the sorted multiset `part` is contained in the sorted multiset `whole`. */
function isSubset(part: readonly number[], whole: readonly number[]): boolean {
  let at = 0;
  for (const number of part) {
    while (at < whole.length && whole[at] < number) at++;
    if (whole[at] !== number) return false;
    at++;
  }
  return true;
}
