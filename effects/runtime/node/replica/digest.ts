// Hash functions for comparing replicas.
import type { Bytes } from "../../../../core/entry.ts";
import { checksum } from "../../../wire/checksum.ts";

/**
 * Hashes a stream of chunks. If equal states always produce the same snapshot chunks, a state machine can implement
 * `digest()` as `digestOf(this.snapshot())`. That excludes JSON of objects whose keys may be in another order on another
 * node, and the snapshots of `stateMachineOf` without a `stateCodec`, which show which objects are shared. The hash detects accidents and is not cryptographic.
 *
 * @category State machines
 */
export async function digestOf(chunks: AsyncIterable<Bytes>): Promise<string> {
  let hash = 0;
  let length = 0;
  for await (const chunk of chunks) {
    hash = (Math.imul(hash, 0x9e3779b1) + checksum(chunk)) >>> 0;
    length += chunk.length;
  }
  return `${hash.toString(16)}-${length}`;
}
