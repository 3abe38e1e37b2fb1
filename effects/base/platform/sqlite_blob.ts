// Binds byte arrays alike in every runtime.
import type { Bytes } from "../../../core/entry.ts";

const EMPTY: Bytes = new Uint8Array(1).subarray(1);

/** Prepares `bytes` for binding. Node 22 would bind an empty array with an empty buffer as NULL. */
export function blob(bytes: Bytes): Bytes {
  return bytes.length === 0 ? EMPTY : bytes;
}
