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

// A full collection shows when it finalizes a marker object. But recent versions of V8 also finalize young objects in their
// frequent minor collections, after which the heap still holds all old garbage. So each marker first survives a few collections
// in this queue, which moves it to the old generation. The first markers age while the program allocates its state.
const agingMarkers: object[] = [{}, {}, {}];
const listeners = new Set<() => void>();
let hasReleasedMarker = false;

const registry = new FinalizationRegistry<null>(() => {
  hasReleasedMarker = false;
  if (listeners.size > 0) releaseMarker();
  for (const listener of listeners) listener();
});

function releaseMarker(): void {
  hasReleasedMarker = true;
  registry.register(agingMarkers.shift() ?? {}, null);
  agingMarkers.push({});
}

/** Calls `listener` after each full garbage collection, until `signal` aborts. Only then does the usage show what is alive. */
export function afterEachCollection(listener: () => void, signal: AbortSignal): void {
  if (signal.aborted) return;
  listeners.add(listener);
  signal.addEventListener("abort", () => listeners.delete(listener), { once: true });
  if (!hasReleasedMarker) releaseMarker();
}
