// For attempts whose failure is an ordinary answer, such as parsing text that may not be JSON.

/** The result of `work`, or null if it throws. */
export function orNull<A>(work: () => A): A | null {
  try {
    return work();
  } catch {
    return null;
  }
}
