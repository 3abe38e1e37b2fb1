/**
 * Keeps garbage from pushing `serve` over its memory budget. V8 sizes its collections by the heap and lets dead byte
 * buffers pile up outside it. This changes process-wide state, so the library does not do it.
 *
 * @module
 */
import process from "node:process";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const CHECK_MS = 20;

/** A forced collection pauses the node for tens of milliseconds, so it runs only near the limit and if it can help. */
export function needsCollection(budget: number, rss: number, growth: number): boolean {
  // The allocator keeps freed buffers, so the process shrinks slowly and collections must start well below the limit.
  return rss > 0.65 * budget && growth > budget / (rss > 0.8 * budget ? 32 : 16);
}

/** Forces a garbage collection whenever the process approaches `budget` bytes, until it is closed. */
export function limitGarbage(budget: number): { close(): void } {
  if (budget === Infinity) return { close() {} };
  setFlagsFromString("--expose-gc");
  const collect: (() => void) | undefined = runInNewContext("globalThis.gc");
  let lowest = Infinity;
  const timer = setInterval(() => {
    const { external, heapUsed, rss } = process.memoryUsage();
    lowest = Math.min(lowest, external + heapUsed);
    if (!needsCollection(budget, rss, external + heapUsed - lowest)) return;
    collect?.();
    lowest = Infinity;
  }, CHECK_MS);
  return { close: () => clearInterval(timer) };
}
