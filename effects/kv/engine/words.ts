// Conversions between words and strings or integers. A word is one element of a Redis request, as bytes. These
// functions run for every request, so they avoid allocations and calls into the runtime.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { Slab } from "../../wire/slab.ts";

const MINUS = 0x2d;
const ZERO = 0x30;

const UTF_8 = new TextDecoder("utf-8", { ignoreBOM: true });
/** The maximum number of arguments that one call of `String.fromCharCode` gets. */
const CHUNK = 4_096;

/** Up to this length, a loop copies faster than a call into V8. */
const MAX_SHORT_BYTES = 64;

/**
 * Words share small buffers. The buffers must stay small, because one word in a cached page retains its whole buffer.
 */
const WORDS = new Slab(512);

/** Allocates zeroed bytes. A command needs dozens of short arrays, and a buffer for each would cost a `malloc` each. */
export function newWord(length: number): Bytes {
  return WORDS.allocate(length);
}

/** A copy that does not keep a large buffer in memory. */
export function copyWord(bytes: Bytes): Bytes {
  return WORDS.copy(bytes);
}

/** One reusable argument list per length. Spreading a byte array into a call is slow. */
const CODES = Array.from({ length: MAX_SHORT_BYTES + 1 }, (_, length) => Array.from({ length }, () => 0));

/** Decodes the first `max` bytes losslessly, as one character per byte. */
export function asLatin1(bytes: Bytes, max: number = bytes.length): string {
  const end = Math.min(bytes.length, max);
  if (end <= MAX_SHORT_BYTES) {
    const codes = CODES[end];
    for (let i = 0; i < end; i++) codes[i] = bytes[i];
    return String.fromCharCode.apply(null, codes);
  }
  let text = "";
  for (let at = 0; at < end; at += CHUNK) {
    const chunk = bytes.length <= Math.min(end, CHUNK) ? bytes : bytes.subarray(at, Math.min(end, at + CHUNK));
    text += Reflect.apply(String.fromCharCode, null, chunk);
  }
  return text;
}

/** The inverse of {@linkcode asLatin1}. */
export function fromLatin1(text: string): Bytes {
  const bytes = newWord(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** Decodes UTF-8, replacing invalid sequences. */
export function asText(bytes: Bytes): string {
  return UTF_8.decode(bytes);
}

/** Compares case-insensitively with `word`, which must be lowercase. */
export function isWord(bytes: Bytes, word: string): boolean {
  if (bytes.length !== word.length) return false;
  for (let i = 0; i < bytes.length; i++) {
    if (toLower(bytes[i]) !== word.charCodeAt(i)) return false;
  }
  return true;
}

/** Lowercases an ASCII letter. */
export function toLower(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte;
}

/** The length of the longest common prefix. */
export function commonPrefix(a: Bytes, b: Bytes): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}

/** The length of the prefix that {@linkcode withUint48} adds. */
export const UINT48 = 6;

/** Prefixes `rest` with a big-endian 48-bit integer, so that byte order is numeric order. */
export function withUint48(number: number, rest: Bytes = NO_BYTES): Bytes {
  const bytes = newWord(UINT48 + rest.length);
  // Shifts work on 32 bits, so the two halves of 24 bits are written separately.
  const high = Math.floor(number / 2 ** 24);
  for (let i = 0; i < 3; i++) {
    bytes[2 - i] = high >> 8 * i;
    bytes[5 - i] = number >> 8 * i;
  }
  if (rest.length > MAX_SHORT_BYTES) bytes.set(rest, UINT48);
  else for (let i = 0; i < rest.length; i++) bytes[UINT48 + i] = rest[i];
  return bytes;
}

export function readUint48(bytes: Bytes): number {
  let number = 0;
  for (let i = 0; i < UINT48; i++) number = number * 256 + bytes[i];
  return number;
}

/** A non-zero 48-bit hash: 32 bits of FNV-1a, and 16 bits of a second hash. It is part of the stored format. */
export function hash48(bytes: Bytes): number {
  let high = 0x811c9dc5 | 0;
  let low = bytes.length;
  for (let i = 0; i < bytes.length; i++) {
    high = Math.imul(high ^ bytes[i], 0x01000193);
    low = Math.imul(low ^ low >>> 15 ^ bytes[i], 0x2c1b3c6d) + 1;
  }
  return (high >>> 0) * 0x1_0000 + (low >>> 16) || 1;
}

/** Every integer with this many digits is exact as a double. */
const SAFE_DIGITS = 15;

/**
 * Parses the bytes in [from, to) as Redis does: without a plus sign, leading zeros or spaces. Returns NaN if they are not
 * such an integer of at most 15 digits.
 */
export function parseSafe(bytes: Bytes, from: number, to: number): number {
  const negative = bytes[from] === MINUS;
  const first = negative ? from + 1 : from;
  if (to - first > SAFE_DIGITS) return NaN;
  if (to - first === 1 && bytes[first] === ZERO && !negative) return 0;
  if (!areDigits(bytes, first, to)) return NaN;
  let value = 0;
  for (let i = first; i < to; i++) value = value * 10 + (bytes[i] - ZERO);
  return negative ? -value : value;
}

/** Whether [from, to) holds at least one digit, only digits, and no leading zero. */
function areDigits(bytes: Bytes, from: number, to: number): boolean {
  if (from >= to || bytes[from] === ZERO) return false;
  for (let i = from; i < to; i++) {
    if (bytes[i] < ZERO || bytes[i] > ZERO + 9) return false;
  }
  return true;
}
