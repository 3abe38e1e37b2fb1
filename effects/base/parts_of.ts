// The search of delta debugging, which `checkStorage` shares with the tools that shrink logs and simulated runs.

/**
 * Yields candidates, removing ever smaller chunks of `list`. Pass back the part of each that suffices, or null to
 * reject it. A generator can serve both synchronous and asynchronous callers.
 */
export function* partsOf<A>(list: readonly A[]): Generator<readonly A[], void, readonly A[] | null> {
  let best = list;
  for (let size = best.length; size >= 1; size = Math.floor(size / 2)) {
    for (let at = 0; at < best.length;) {
      const enough = yield best.toSpliced(at, size);
      if (enough === null) at += size;
      else best = enough;
    }
  }
}
