// Stands in for a command that a recording has left out, so that size limits behave the same in a replay.
import type { Option } from "fp-ts/lib/Option.js";
import { type Hash, Hasher } from "./hash.ts";
import type { Bytes } from "../../core/entry.ts";
import * as O from "fp-ts/lib/Option.js";

/** A zero-filled placeholder for an unrecorded payload. All instances share one buffer. */
export class LeftOut extends Uint8Array {
  /** The hash of the original payload, if recorded. */
  readonly of: Option<Hash>;

  /** Slices are plain arrays, because the hash does not apply to them. */
  static get [Symbol.species](): Uint8ArrayConstructor {
    return Uint8Array;
  }

  /** Creates a placeholder of `length` bytes. */
  constructor(length: number, of: Option<Hash>) {
    super(zeros(length), 0, length);
    this.of = of;
  }
}

/** Limits the memory that a corrupt length can allocate. */
export const MAX_PAYLOAD_BYTES: number = 1 << 30;

let zeroBuffer = new ArrayBuffer(1024);

function zeros(length: number): ArrayBuffer {
  if (length > zeroBuffer.byteLength) zeroBuffer = new ArrayBuffer(Math.max(length, 2 * zeroBuffer.byteLength));
  return zeroBuffer;
}

/** The hash of a command, also if it was left out. */
export function payloadHash(data: Bytes, hasher: Hasher = new Hasher()): Hash {
  if (data instanceof LeftOut && O.isSome(data.of)) return data.of.value;
  hasher.reset();
  hasher.bytes(data);
  return hasher.hash();
}
