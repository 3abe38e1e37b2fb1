// The JavaScript heap of this thread. A process that exhausts it ends at once, and no handler runs.
import process from "node:process";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";

export interface HeapUsage {
  /** It includes garbage. */
  readonly usedBytes: number;
  /** The room for lasting objects. */
  readonly limitBytes: number;
}

/**
 * V8's limit includes its young generation, whose size it does not report. It has 96 MiB in Deno. In Node it has up to
 * 192 MiB, which matters only beside an old generation that the user has limited.
 */
const YOUNG_BYTES = 96 * 2 ** 20;
const MAX_YOUNG_SHARE = 0.45;

/** Bun's heap grows until the system's memory is full, and measuring it would block for a walk of all objects. */
const HAS_LIMIT: boolean = !("Bun" in globalThis);

const CONFIGURED_BYTES: number = HAS_LIMIT && !("Deno" in globalThis) ? configuredOldBytes() : Infinity;

export function heapUsage(): HeapUsage {
  if (!HAS_LIMIT) return { usedBytes: 0, limitBytes: Infinity };
  const { heap_size_limit: totalBytes, used_heap_size: usedBytes } = getHeapStatistics();
  const estimate = totalBytes - Math.min(YOUNG_BYTES, MAX_YOUNG_SHARE * totalBytes);
  // An option that was set after the start has no effect, and may exceed the real limit.
  return { usedBytes, limitBytes: CONFIGURED_BYTES < totalBytes ? CONFIGURED_BYTES : estimate };
}

/** The size of the old generation that Node was given, or `Infinity`. The last flag counts, also in a worker. */
function configuredOldBytes(): number {
  const options = [process.env.NODE_OPTIONS ?? "", ...process.execArgv].join(" ");
  const flag = [...options.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return (Number(flag ?? 0) || resourceLimits?.maxOldGenerationSizeMb || Infinity) * 2 ** 20;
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
