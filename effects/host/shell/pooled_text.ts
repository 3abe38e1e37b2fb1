// Encodes short commands into shared buffers. A buffer of its own costs a command more than all its copying, mostly in
// the garbage collector. Only the log holds these views: a user's codec gets a copy, and the public codecs do not pool.
import type { Bytes } from "../../../core/entry.ts";

const ENCODER = new TextEncoder();
const POOL_BYTES = 16_384;
const MAX_POOLED_LENGTH = 1_024;
const MAX_BYTES_PER_CODE_UNIT = 3;

/** One view keeps its whole buffer alive, so each host and each source of commands needs a pool of its own. */
export function pooledEncoder(): (text: string) => Bytes {
  let free = new Uint8Array(0);
  return (text) => {
    // Some polyfills lack `encodeInto`.
    if (text.length > MAX_POOLED_LENGTH || ENCODER.encodeInto === undefined) return ENCODER.encode(text);
    if (free.length < MAX_BYTES_PER_CODE_UNIT * text.length) free = new Uint8Array(POOL_BYTES);
    const { written } = ENCODER.encodeInto(text, free);
    const bytes = free.subarray(0, written);
    free = free.subarray(written);
    return bytes;
  };
}
