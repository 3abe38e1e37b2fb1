// Converts a machine's commands and state to bytes and back. The log keeps those bytes for good, so it takes nothing from
// a user's codec that is not bytes, and shares no memory with one.
import * as E from "fp-ts/lib/Either.js";
import { equalBytes } from "../../../core/bytes.ts";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Codec } from "../../runtime/node/contract/state_machine.ts";
import { formatValue } from "../../runtime/options/format_value.ts";
import { pooledEncoder } from "./pooled_text.ts";

type CodecName = "commandCodec" | "stateCodec";

/**
 * Wraps the user's codec, or returns the default one. Its `encode` throws for a value that the log cannot hold. The user's
 * `encode` may return nothing for a value that `needsNoData`.
 */
export function logCodec<A>(
  name: CodecName,
  codec: Codec<A> | undefined,
  needsNoData?: (value: A) => boolean,
): Codec<A> {
  if (codec === undefined) return plainJson(name);
  return {
    encode(value) {
      const encoded = codec.encode(value);
      const data = toBytes(codec, value, encoded);
      if (data !== null) return data;
      if (!encoded && needsNoData?.(value)) return NO_BYTES;
      throw new TypeError(notBytes(name, encoded));
    },
    decode: (data) => codec.decode(data.slice()), // the result may be a view, which `apply` then updates in place
  };
}

/** Says what is wrong with the result of `encode`, without quoting the user's data. */
export function notBytes(name: CodecName, encoded: unknown): string {
  return `${name}.encode must return a Uint8Array, got ${kindOf(encoded)}. Convert text with a TextEncoder.`;
}

function kindOf(value: unknown): string {
  const isObject = typeof value === "object" && value !== null;
  return isObject ? `an instance of ${value.constructor?.name}` : `a value of type ${typeof value}`;
}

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
export function equalsEmptySnapshot<State>(codec: Codec<State>): (state: State) => boolean {
  const jsonOf = (state: State): string | null => findNonJson(state) === null ? JSON.stringify(state) : null;
  try {
    const restored = codec.decode(NO_BYTES.slice());
    const json = E.isRight(restored) ? jsonOf(restored.right) : null;
    return (state) => json !== null && jsonOf(state) === json;
  } catch {
    return () => false;
  }
}

const DECODER = new TextDecoder();

/** Refuses the values that JSON would change silently, because a restored replica would then differ from the others. */
function plainJson<A>(name: CodecName): Codec<A> {
  const encodeText = pooledEncoder();
  return {
    encode(value) {
      const text = JSON.stringify(value); // throws for a cycle
      const lost = findNonJson(value);
      if (lost === null) return encodeText(text);
      throw new TypeError(`JSON cannot hold ${lost}. Use plain data, or give the machine a ${name}.`);
    },
    decode: (data) => E.tryCatch(() => JSON.parse(DECODER.decode(data)), () => "it is not JSON."),
  };
}

/** It visits every value of a snapshot while the host is blocked, so it uses plain loops. */
function findNonJson(value: unknown): string | null {
  if (value === null || typeof value === "string" || typeof value === "boolean") return null;
  if (typeof value === "number") return Number.isFinite(value) ? null : String(value);
  if (typeof value !== "object") return kindOf(value);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const lost = findNonJson(value[i]);
      if (lost !== null) return `${lost} in ${i}`;
    }
    return null;
  }
  const prototype = Object.getPrototypeOf(value);
  const isPlain = prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
  if (!isPlain) return kindOf(value);
  for (const key of Object.keys(value)) {
    const item = (value as Record<string, unknown>)[key];
    const lost = item === undefined ? null : findNonJson(item); // JSON omits such a field
    if (lost !== null) return `${lost} in ${formatValue(key)}`;
  }
  return null;
}
