// The search of delta debugging, which `checkStorage` shares with the tools that shrink logs and simulated runs.

/**
 * Yields shorter versions of `list` to try: first without large chunks, then without ever smaller ones. Pass the next
 * call of `next` the candidate (or a part of it) to accept it, or null to reject it. As a generator, it serves both
 * synchronous and asynchronous callers.
 */
export function* partsOf<A>(list: readonly A[]): Generator<readonly A[], void, readonly A[] | null> {
  let best = list;
  for (let size = best.length; size >= 1; size = Math.floor(size / 2)) {
    for (let at = 0; at < best.length;) {
      const accepted = yield best.toSpliced(at, size);
      if (accepted === null) at += size;
      else best = accepted;
    }
  }
}
