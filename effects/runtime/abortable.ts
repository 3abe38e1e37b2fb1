// Abortable async iteration, for the watches of nodes and of clients. It imports nothing, so it loads in browsers.

/**
 * Wraps a generator so that it ends when one of `signals` aborts or the consumer calls `return`. A plain generator
 * would not process `return` until its pending `await` settles.
 */
export function abortable<A>(
  generate: (signal: AbortSignal) => AsyncGenerator<A, void, void>,
  signals: readonly (AbortSignal | undefined)[],
): AsyncIterable<A> {
  return {
    [Symbol.asyncIterator]() {
      const returned = new AbortController();
      const events = generate(AbortSignal.any([returned.signal, ...signals.filter((signal) => signal !== undefined)]));
      return {
        next: () => events.next(),
        return() {
          returned.abort();
          return events.return();
        },
      };
    },
  };
}
