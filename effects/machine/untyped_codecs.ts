// Keeps programs of 0.12.0 working whose codec violates its type. That release accepted any result of `encode`, such as
// an array of numbers, text or nothing. These functions guess what such a codec means, wherever no data can be lost.
// A codec that returns a `Uint8Array` needs none of the guesses, so add no more of them.
import { equalBytes } from "../../core/bytes.ts";
import { type Bytes, NO_BYTES } from "../../core/entry.ts";
import { E } from "../../core/fp_ts.ts";
import type { Codec } from "./state_machine.ts";
import { isInstance } from "../base/realm.ts";
import { findNonJson } from "./plain_json.ts";

/**
 * Copies what the codec has returned for `value`, or returns null if bytes cannot hold it. `new Uint8Array` alone would
 * turn text, a promise or an object into an empty array, and would truncate larger numbers.
 */
export function toBytes<A>(codec: Codec<A>, value: A, encoded: unknown): Bytes | null {
  const width = (encoded as Uint8Array | undefined)?.BYTES_PER_ELEMENT; // of a typed array, from any realm
  if (width === 1) return new Uint8Array(encoded as Uint8Array);
  const isStateless = (value ?? encoded ?? null) === null;
  if (isStateless || encoded === "") return NO_BYTES;
  if (typeof encoded !== "object" || encoded === null) return null;
  const isBuffer = Object.prototype.toString.call(encoded).endsWith("ArrayBuffer]");
  if (isBuffer) return new Uint8Array(encoded as ArrayBuffer).slice();
  const numbers = Array.from(encoded as ArrayLike<number>);
  if (numbers.length === 0) {
    // Any object converts to an empty array.
    return Symbol.iterator in encoded || Object.keys(encoded).join() === "length" ? NO_BYTES : null;
  }
  if (!numbers.every((item) => typeof item === "number" || typeof item === "boolean")) return null;
  const data = new Uint8Array(numbers);
  // Even if its numbers are small, the codec may expect all bytes of a wider typed array.
  return (!width && equalBytes(data, numbers)) || recovers(codec, data, numbers) ? data : null;
}

/** Numbers beyond a byte, as in `[x >> 8, x]`, are fine if the codec gets the same numbers back from their low bytes. */
function recovers<A>(codec: Codec<A>, lowBytes: Bytes, numbers: readonly number[]): boolean {
  try {
    const decoded = codec.decode(lowBytes.slice());
    return E.isRight(decoded) && equalBytes(codec.encode(decoded.right), numbers);
  } catch {
    return false;
  }
}

/** Returns a test of whether a state equals the one that `codec` decodes from an empty snapshot now. */
function equalsEmptySnapshot<State>(codec: Codec<State>): (state: State) => boolean {
  const jsonOf = (state: State): string | null => findNonJson(state) === null ? JSON.stringify(state) : null;
  try {
    const restored = codec.decode(NO_BYTES.slice());
    const json = E.isRight(restored) ? jsonOf(restored.right) : null;
    return (state) => json !== null && jsonOf(state) === json;
  } catch {
    return () => false;
  }
}

/** Returns a test of whether `encode` may return nothing for a state, given its result for the initial one. */
export function needsNoDataTest<State>(codec: Codec<State>, encodedInitial: unknown): (state: State) => boolean {
  // A codec that never saves anything may decode to the live state, so it is asked before that state changes.
  return encodedInitial ? (state) => equalsEmptySnapshot(codec)(state) : equalsEmptySnapshot(codec);
}

/**
 * Gives `decode` the type that `encode` has returned, such as text or a `Buffer`, because a program that never takes a
 * snapshot works with such a codec.
 */
export function decodeUnconverted<State>(codec: Codec<State>, encoded: unknown): E.Either<string, State> {
  const copy = isInstance(encoded, Uint8Array) ? Uint8Array.prototype.slice.call(encoded) : encoded;
  return codec.decode(copy as Bytes);
}

/** Whether the result for the initial state shows that snapshots will fail. Empty text converts, but later text does not. */
export function willSnapshotsFail<State>(codec: Codec<State>, initial: State, encoded: unknown): boolean {
  return typeof encoded === "string" || toBytes(codec, initial, encoded) === null;
}
