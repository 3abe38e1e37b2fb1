// Keys and values as bytes. Their order is that of `memcmp` and of SQLite.
import type { Bytes } from "../../core/entry.ts";

export { equalBytes } from "../../core/bytes.ts";

/** Compares lexicographically: negative if `a` sorts first, 0 if equal, otherwise positive. A prefix sorts first. */
export function compareBytes(a: Bytes, b: Bytes): number {
  const length = a.length < b.length ? a.length : b.length;
  for (let i = 0; i < length; i++) {
    const difference = a[i] - b[i];
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function concatBytes(parts: readonly Bytes[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** Encodes as base64, with a fallback for Node 24 and earlier. */
export function toBase64(bytes: Bytes): string {
  if (typeof bytes.toBase64 === "function") return bytes.toBase64();
  let characters = "";
  for (let at = 0; at < bytes.length; at += 8_192) {
    characters += String.fromCharCode(...bytes.subarray(at, at + 8_192));
  }
  return btoa(characters);
}

/** Decodes base64. Throws on invalid input. */
export function fromBase64(text: string): Bytes {
  if (typeof Uint8Array.fromBase64 === "function") return Uint8Array.fromBase64(text);
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** The value of an ASCII hexadecimal digit, or -1 for any other byte. */
export function hexDigit(byte: number | undefined): number {
  if (byte === undefined) return -1;
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const lower = byte | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}
