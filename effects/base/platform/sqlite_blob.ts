// Works around a difference between the runtimes' `node:sqlite` in binding an empty byte array.
import type { Bytes } from "../../../core/entry.ts";

/** An empty view of a buffer that is not empty. */
const EMPTY: Bytes = new Uint8Array(1).subarray(1);

/** Prepares `bytes` for binding. Node 22 would bind an empty array with an empty buffer as NULL. */
export function blob(bytes: Bytes): Bytes {
  return bytes.length === 0 ? EMPTY : bytes;
}
