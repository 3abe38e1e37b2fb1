// The state of a simulated state machine: a digest of everything that was applied.
import type { Bytes, Entry } from "../../../core/mod.ts";

/** The digest after one more entry. */
export function digestAfter(digest: number, { index, term, type, data }: Entry): number {
  let hash = mix(mix(mix(digest, index), term), type.length);
  for (const byte of data) hash = mix(hash, byte);
  return hash >>> 0;
}

/** The digest in a snapshot. */
export function digestOf({ data }: { readonly data: Bytes }): number {
  return new DataView(data.buffer, data.byteOffset).getUint32(0);
}

/** Encodes a digest as snapshot data. */
export function bytesOf(digest: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, digest);
  return bytes;
}

function mix(hash: number, value: number): number {
  return Math.imul(hash ^ value, 16777619) ^ (hash >>> 15);
}
