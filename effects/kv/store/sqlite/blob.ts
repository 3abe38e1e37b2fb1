// Releases the memory of large byte arrays early. The SQLite store passes megabytes through short-lived buffers, which
// would otherwise pile up long before the garbage collector runs.
import type { Bytes } from "../../../../core/entry.ts";
import { isInstance } from "../../../base/realm.ts";

/** Frees the buffer of `bytes` now, by detaching it. No view of that buffer may be used afterwards. */
export function free({ buffer }: Bytes): void {
  if (isInstance(buffer, ArrayBuffer)) buffer.transfer(0);
}

/**
 * Detaches a dummy buffer, and must be called at startup. The first time that a buffer with several views is detached,
 * V8 discards all optimized code that uses byte arrays. At startup, there is no such code yet.
 */
export function detachEarly(): void {
  free(new Uint8Array(2).subarray(1));
}
