/**
 * Caches the time for a burst of requests. Reading the clock takes about 0.1 µs, and a whole request only a few.
 *
 * @module
 */
import type { Clock } from "./clock.ts";

/** Returns a clock whose reading is reused until the microtasks already queued have run. */
export function turnTime(clock: Pick<Clock, "now">): Pick<Clock, "now"> {
  let time: number | null = null;
  const forget = (): void => void (time = null);
  return {
    now() {
      if (time === null) {
        time = clock.now();
        queueMicrotask(forget);
      }
      return time;
    },
  };
}
