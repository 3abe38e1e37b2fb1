/**
 * Conversions between the words of a request and strings.
 *
 * @module
 */
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";

const UTF_8 = new TextDecoder("utf-8", { ignoreBOM: true });
const CHUNK = 4_096;

/** Decodes the first `max` bytes losslessly, as one character per byte. */
export function asLatin1(bytes: Bytes, max: number = bytes.length): string {
  const end = Math.min(bytes.length, max);
  let text = "";
  for (let at = 0; at < end; at += CHUNK) {
    const chunk = bytes.length <= Math.min(end, CHUNK) ? bytes : bytes.subarray(at, Math.min(end, at + CHUNK));
    text += Reflect.apply(String.fromCharCode, null, chunk);
  }
  return text;
}

/** The inverse of {@linkcode asLatin1}. */
export function fromLatin1(text: string): Bytes {
  const bytes = new Uint8Array(text.length);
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
  const bytes = new Uint8Array(UINT48 + rest.length);
  for (let i = UINT48 - 1; i >= 0; i--, number = Math.floor(number / 256)) bytes[i] = number % 256;
  bytes.set(rest, UINT48);
  return bytes;
}

export function readUint48(bytes: Bytes): number {
  let number = 0;
  for (let i = 0; i < UINT48; i++) number = number * 256 + bytes[i];
  return number;
}

/** A non-zero 48-bit hash. It is part of the stored format. */
export function hash48(bytes: Bytes): number {
  let [high, low] = [0x811c9dc5, bytes.length];
  for (let i = 0; i < bytes.length; i++) {
    high = Math.imul(high ^ bytes[i], 0x01000193);
    low = Math.imul(low ^ low >>> 15 ^ bytes[i], 0x2c1b3c6d) + 1;
  }
  return (high >>> 0) * 0x1_0000 + (low >>> 16) || 1;
}
