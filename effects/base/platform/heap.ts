// The JavaScript heap of this thread. A process that exhausts it ends at once, and no handler runs.
import { getHeapStatistics } from "node:v8";

export interface HeapUsage {
  /** It includes garbage. */
  readonly usedBytes: number;
  /** The room for lasting objects. */
  readonly limitBytes: number;
}

/** V8's limit includes its young generation, whose size it does not report. It is 48 to 192 MiB, or less in a small heap. */
const YOUNG_BYTES = 96 * 2 ** 20;
const MAX_YOUNG_SHARE = 0.45;

/** Bun's heap grows until the system's memory is full, and measuring it would block for a walk of all objects. */
const HAS_LIMIT: boolean = !("Bun" in globalThis);

export function heapUsage(): HeapUsage {
  if (!HAS_LIMIT) return { usedBytes: 0, limitBytes: Infinity };
  const { heap_size_limit: totalBytes, used_heap_size: usedBytes } = getHeapStatistics();
  return { usedBytes, limitBytes: totalBytes - Math.min(YOUNG_BYTES, MAX_YOUNG_SHARE * totalBytes) };
}

/** Completes "raise its limit, …". */
export const RAISE_HEAP = "with --max-old-space-size in NODE_OPTIONS or DENO_V8_FLAGS";

/**
 * Calls `listener` after each full garbage collection, until `signal` aborts. Only then does the usage show what is alive.
 * V8 finalizes nothing in the collections of its young generation.
 */
export function afterEachCollection(listener: () => void, signal: AbortSignal): void {
  const registry = new FinalizationRegistry<null>(() => {
    if (signal.aborted) return;
    registry.register({}, null);
    listener();
  });
  registry.register({}, null);
  // The listener keeps the registry alive, which otherwise would be collected itself.
  signal.addEventListener("abort", () => registry.unregister(signal), { once: true });
}
