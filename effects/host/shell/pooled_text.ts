// Encodes short commands into shared buffers. A buffer of its own costs a command more than all its copying, mostly in
// the garbage collector. Only the log holds these views: a user's codec gets a copy, and the public codecs do not pool.
import type { Bytes } from "../../../core/entry.ts";

const ENCODER = new TextEncoder();
const POOL_BYTES = 16_384;
const MAX_POOLED_LENGTH = 1_024;
const MAX_BYTES_PER_CODE_UNIT = 3;

let free = new Uint8Array(0);

export function encodePooled(text: string): Bytes {
  // Some polyfills lack `encodeInto`.
  if (text.length > MAX_POOLED_LENGTH || ENCODER.encodeInto === undefined) return ENCODER.encode(text);
  if (free.length < MAX_BYTES_PER_CODE_UNIT * text.length) free = new Uint8Array(POOL_BYTES);
  const { written } = ENCODER.encodeInto(text, free);
  const bytes = free.subarray(0, written);
  free = free.subarray(written);
  return bytes;
}
