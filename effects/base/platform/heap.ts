// The JavaScript heap of this thread. A process that exhausts it ends at once, and no handler runs.
import { getHeapStatistics } from "node:v8";

export interface HeapUsage {
  /** It includes garbage. */
  readonly usedBytes: number;
  readonly limitBytes: number;
}

export function heapUsage(): HeapUsage {
  const { heap_size_limit: limitBytes, used_heap_size: usedBytes } = getHeapStatistics();
  return { usedBytes, limitBytes };
}

/** Completes "raise its limit, …". */
export const RAISE_HEAP = "with --max-old-space-size in NODE_OPTIONS or DENO_V8_FLAGS";
