// Long work as a generator that yields between its steps, so that one implementation serves callers that pause and
// callers that do not.

/** Runs a generator to its end without pausing, and returns its result. */
export function finish<A>(steps: Iterator<unknown, A>): A {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
