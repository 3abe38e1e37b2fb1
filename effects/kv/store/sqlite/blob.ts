// Helpers for the byte arrays that pass through SQLite.
import type { Bytes } from "../../../../core/entry.ts";
import { isInstance } from "../../../base/realm.ts";

/** Frees the buffer behind `bytes` now. Large buffers otherwise pile up long before the garbage collector runs. */
export function free({ buffer }: Bytes): void {
  if (isInstance(buffer, ArrayBuffer)) buffer.transfer(0);
}

/**
 * V8 discards all optimized code that uses byte arrays when a buffer with several views is first detached, as every
 * flush does. Call at startup, when there is no such code yet.
 */
export function detachEarly(): void {
  free(new Uint8Array(2).subarray(1));
}
