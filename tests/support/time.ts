// Simulated time for tests that also use real files, sockets or workers.
import { systemClock } from "../../effects/base/clock/clock.ts";
import type { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";

/** Advances `clock` in small steps until `work` ends. When a busy machine stalls the test, the clock stalls too. */
export async function whileAdvancing<A>(clock: SimulatedClock, work: () => Promise<A>): Promise<A> {
  let isDone = false;
  const result = work();
  result.finally(() => isDone = true).catch(() => {});
  while (!isDone) {
    await clock.advance(5);
    await new Promise<void>((resolve) => systemClock.after(1, resolve));
  }
  return await result;
}
