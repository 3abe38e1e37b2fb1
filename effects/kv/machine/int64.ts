// Signed 64-bit integers, in the canonical decimal form that Redis accepts.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Reader } from "../../wire/reader.ts";
import { WireError } from "../../wire/wire_error.ts";
import type { Writer } from "../../wire/writer.ts";
import { asLatin1, fromLatin1, parseSafe } from "../engine/words.ts";

/** A sign and 19 digits. */
const MAX_LENGTH = 20;

/** No leading zeros, no plus sign, no minus zero, no spaces: equal numbers have equal bytes. */
const DECIMAL = /^(0|-?[1-9][0-9]*)$/;

/** Redis rejects a UTF-8 byte order mark, but log entries were applied with a decoder that skips it. */
const BOM = /^\xef\xbb\xbf/;

export function isInt64(n: bigint): boolean {
  return BigInt.asIntN(64, n) === n;
}

/** Returns none unless `bytes` is a canonical decimal integer that fits in 64 bits. */
export function parseInt64(bytes: Bytes): Option<bigint> {
  if (bytes.length > MAX_LENGTH) return O.none;
  const small = parseSafe(bytes, 0, bytes.length);
  if (!Number.isNaN(small)) return O.some(BigInt(small));
  const text = asLatin1(bytes).replace(BOM, "");
  if (!DECIMAL.test(text)) return O.none;
  const n = BigInt(text);
  return isInt64(n) ? O.some(n) : O.none;
}

export function formatInt64(n: bigint): Bytes {
  return fromLatin1(n.toString());
}

/** Writes eight little-endian bytes. Throws {@linkcode WireError} if `n` does not fit. */
export function writeInt64(writer: Writer, n: bigint): void {
  if (!isInt64(n)) throw new WireError(`Cannot write ${n}: it is not a signed 64-bit integer.`);
  writer.u32(Number(BigInt.asUintN(32, n)));
  writer.u32(Number(BigInt.asUintN(32, n >> 32n)));
}

/** Reads eight little-endian bytes. */
export function readInt64(reader: Reader): bigint {
  const low = reader.u32();
  return BigInt.asIntN(64, (BigInt(reader.u32()) << 32n) | BigInt(low));
}
