// Conversions between words and strings or numbers. A word is one element of a Redis request, as bytes. These functions
// run for every request, so they avoid allocations and calls into the runtime.
//
// Doubles are parsed and formatted exactly as by C's `strtod` and `printf`, because Redis' replies show them.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { Slab } from "../../wire/slab.ts";

/** Scratch space for the bits of a double. */
const BITS = new DataView(new ArrayBuffer(8));
const DECIMAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const HEXADECIMAL = /^[+-]?0x(?=\.?[\da-f])([\da-f]{0,200})(?:\.([\da-f]{0,50}))?(?:p([+-]?\d+))?$/i;

const MINUS = 0x2d;
const ZERO = 0x30;

const UTF_8 = new TextDecoder("utf-8", { ignoreBOM: true });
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

/** A non-zero 48-bit hash. It is part of the stored format. */
export function hash48(bytes: Bytes): number {
  let high = 0x811c9dc5 | 0;
  let low = bytes.length;
  for (let i = 0; i < bytes.length; i++) {
    high = Math.imul(high ^ bytes[i], 0x01000193);
    low = Math.imul(low ^ low >>> 15 ^ bytes[i], 0x2c1b3c6d) + 1;
  }
  return (high >>> 0) * 0x1_0000 + (low >>> 16) || 1;
}

// Integers are parsed as in Redis: no plus sign, leading zeros or spaces.
const SAFE_DIGITS = 15; // Every 15-digit integer is exact as a double.

/** Parses the bytes in [from, to). Returns NaN if they are not an integer of at most 15 digits. */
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

function areDigits(bytes: Bytes, from: number, to: number): boolean {
  if (from >= to || bytes[from] === ZERO) return false;
  for (let i = from; i < to; i++) {
    if (bytes[i] < ZERO || bytes[i] > ZERO + 9) return false;
  }
  return true;
}

/** Parses the whole of `text`, or returns undefined. */
export function parseDouble(text: string): number | undefined {
  if (DECIMAL.test(text)) return Number(text);
  const sign = text[0] === "-" ? -1 : 1;
  if (/^[+-]?inf(inity)?$/i.test(text)) return sign * Infinity;
  if (/^[+-]?nan$/i.test(text)) return NaN;
  const [, whole, fraction = "", exponent = "0"] = HEXADECIMAL.exec(text) ?? [];
  if (whole === undefined) return undefined;
  return sign * ldexp(Number(BigInt(`0x${whole}${fraction}`)), Number(exponent) - 4 * fraction.length);
}

/** Returns `x * 2^exponent`. The `**` operator is not exact in every runtime. */
export function ldexp(x: number, exponent: number): number {
  // A double holds powers of two only up to 2^1023, so a larger exponent is applied in steps.
  for (let left = Math.max(-3_000, Math.min(3_000, exponent)); left !== 0;) {
    const step = left % 1_000 || Math.sign(left) * 1_000;
    BITS.setUint32(0, (step + 1023) << 20); // the bits of 2^step
    BITS.setUint32(4, 0);
    x *= BITS.getFloat64(0);
    left -= step;
  }
  return x;
}

/** Splits the magnitude of a finite `x` into `mantissa * 2^exponent`. */
export function decompose(x: number): readonly [mantissa: bigint, exponent: number] {
  BITS.setFloat64(0, Math.abs(x));
  const biased = BITS.getUint16(0) >> 4;
  const fraction = BigInt.asUintN(52, BITS.getBigUint64(0));
  return biased === 0 ? [fraction, -1074] : [fraction | 1n << 52n, biased - 1075];
}

/** `%.{precision}{style}`. `alternate` is the `#` flag. */
export function formatDouble(x: number, precision = 17, style = "g", alternate = false): string {
  if (Number.isNaN(x)) return "-nan";
  if (x < 0 || Object.is(x, -0)) return `-${formatDouble(-x, precision, style, alternate)}`;
  if (x === Infinity) return "inf";
  if (style === "g" && !alternate && Number.isSafeInteger(x) && `${x}`.length <= precision) return `${x}`;

  /** Inserts the decimal point before the last `places` digits. */
  const withPoint = (digits: string, places: number): string => {
    const padded = digits.padStart(places + 1, "0");
    const text = `${padded.slice(0, padded.length - places)}.${padded.slice(padded.length - places)}`;
    return alternate ? text : text.replace(style === "g" ? /\.?0*$/ : /\.$/, "");
  };
  if (style === "f") return withPoint(scaledDigits(x, precision), precision);
  const places = style === "e" ? precision : Math.max(precision, 1) - 1;
  const exponent = Number(x.toExponential(places).split("e")[1]);
  const digits = scaledDigits(x, places - exponent);
  if (style === "g" && exponent >= -4 && exponent <= places) return withPoint(digits, places - exponent);
  const exponentDigits = `${Math.abs(exponent)}`.padStart(2, "0");
  return `${withPoint(digits, places)}e${exponent < 0 ? "-" : "+"}${exponentDigits}`;
}

/** The digits of `x * 10^places`, rounded half to even. */
function scaledDigits(x: number, places: number): string {
  const [mantissa, exponent] = decompose(x);
  // The exact value is the fraction `mantissa * 2^exponent * 10^places`. Negative powers go into its denominator.
  const numerator = mantissa * positivePowers(places, exponent);
  const denominator = positivePowers(-places, -exponent);
  const quotient = numerator / denominator;
  const roundsUp = 2n * (numerator % denominator) + (quotient & 1n) > denominator;
  return `${roundsUp ? quotient + 1n : quotient}`;
}

/** Returns `10^tens * 2^twos`, where a negative exponent counts as 0. */
function positivePowers(tens: number, twos: number): bigint {
  return (10n ** BigInt(Math.max(0, tens))) << BigInt(Math.max(0, twos));
}
