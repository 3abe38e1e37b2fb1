/**
 * Clock functions that work in every runtime, including browsers.
 *
 * @module
 */

/** Monotonic time in milliseconds. */
export function now(): number {
  return performance.now();
}

/** `setTimeout` fires immediately for longer delays. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** Calls `callback` after `ms` milliseconds. Negative delays count as 0, and very long ones use several timers. */
export function after(ms: number, callback: () => void): () => void {
  let left = ms > 0 ? ms : 0;
  let timer: ReturnType<typeof setTimeout>;
  const schedule = (): void => {
    const part = Math.min(left, MAX_TIMEOUT_MS);
    left -= part;
    timer = setTimeout(left > 0 ? schedule : callback, part);
  };
  schedule();
  return () => clearTimeout(timer);
}
