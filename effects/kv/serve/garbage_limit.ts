// Keeps garbage from pushing `serve` over its memory budget. V8 sizes its collections by the heap and lets dead byte
// buffers pile up outside it. This changes process-wide state, so the library does not do it.
import process from "node:process";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isGranted } from "../../runtime/node/contract/memory_budget.ts";

const CHECK_MS = 20;
const GLIBC_SYMBOLS = { malloc_trim: { parameters: ["usize"], result: "i32" } } as const;

/**
 * Whether to force a collection, given the resident size and the `growth` of used memory since the last collection. A
 * collection pauses the node for tens of milliseconds, so it runs only near the budget, and only if it can free enough.
 */
export function needsCollection(budget: number, rss: number, growth: number): boolean {
  // One turn of the event loop can allocate tens of MiB, so collections must start well below the limit.
  const isNearLimit = rss > 0.65 * budget;
  const minGrowth = budget / (rss > 0.8 * budget ? 32 : 16);
  return isNearLimit && growth > minGrowth;
}

/** Forces a garbage collection whenever the process approaches `budget` bytes, until it is closed. */
export function limitGarbage(budget: number): { close(): void } {
  if (budget === Infinity) return { close() {} };
  setFlagsFromString("--expose-gc");
  const collect: (() => void) | undefined = runInNewContext("globalThis.gc");
  const glibc = openGlibc();
  let lowestUsage = Infinity;
  let hasCollected = false;
  const timer = setInterval(() => {
    // V8 frees buffers on another thread, shortly after the collection.
    if (hasCollected) glibc?.symbols.malloc_trim(0n);
    const { external, heapUsed, rss } = process.memoryUsage();
    lowestUsage = Math.min(lowestUsage, external + heapUsed);
    hasCollected = needsCollection(budget, rss, external + heapUsed - lowestUsage);
    if (!hasCollected) return;
    collect?.();
    lowestUsage = Infinity;
  }, CHECK_MS);
  let isClosed = false;
  return {
    close(): void {
      clearInterval(timer);
      if (!isClosed) glibc?.close();
      isClosed = true;
    },
  };
}

/** glibc keeps freed buffers resident, tens of MiB under large writes, until `malloc_trim` returns them to the kernel. */
function openGlibc(): Deno.DynamicLibrary<typeof GLIBC_SYMBOLS> | undefined {
  if (Deno.build.os !== "linux" || !isGranted("ffi")) return undefined;
  try {
    return Deno.dlopen("libc.so.6", GLIBC_SYMBOLS);
  } catch {
    return undefined; // Another C library.
  }
}
