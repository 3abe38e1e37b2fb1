// CRC-32, as in Ethernet and zlib.
import type { Bytes } from "../../core/entry.ts";

/** Up to this many bytes, a table lookup in JavaScript is faster than creating a view and calling native code. */
const MAX_TABLE_BYTES = 64;

/** Slicing-by-8 tables: table `n` is for a byte that is followed by `n` more. */
const TABLES = Array.from({ length: 8 }, () => new Int32Array(256));
const [TABLE, T1, T2, T3, T4, T5, T6, T7] = TABLES;
for (let byte = 0; byte < 256; byte++) {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ 0xedb88320;
  TABLE[byte] = crc;
}
for (let byte = 0; byte < 256; byte++) {
  for (let n = 1; n < 8; n++) {
    const crc = TABLES[n - 1][byte];
    TABLES[n][byte] = TABLE[crc & 255] ^ (crc >>> 8);
  }
}

/** The runtime's CRC-32, if any. It is looked up dynamically, because an import would fail in browsers. */
const NATIVE = nativeChecksum();

/**
 * The CRC-32 of `bytes` in the range [`from`, `to`).
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { checksum } from "./checksum.ts";
 *
 * assertEquals(checksum(new TextEncoder().encode("123456789")), 0xcbf43926);
 * ```
 */
export function checksum(bytes: Bytes, from = 0, to: number = bytes.length): number {
  if (to - from > MAX_TABLE_BYTES && NATIVE !== null) {
    return NATIVE(new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from));
  }
  return tableChecksum(bytes, from, to);
}

/** CRC-32 in pure JavaScript. */
export function tableChecksum(bytes: Bytes, from = 0, to: number = bytes.length): number {
  let crc = -1;
  let at = from;
  for (const end = to - 7; at < end; at += 8) {
    crc ^= bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);
    crc = T7[crc & 255] ^ T6[(crc >>> 8) & 255] ^ T5[(crc >>> 16) & 255] ^ T4[crc >>> 24] ^
      T3[bytes[at + 4]] ^ T2[bytes[at + 5]] ^ T1[bytes[at + 6]] ^ TABLE[bytes[at + 7]];
  }
  for (; at < to; at++) crc = TABLE[(crc ^ bytes[at]) & 255] ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** The `crc32` of `node:zlib`, in runtimes that have it. */
function nativeChecksum(): ((bytes: Bytes) => number) | null {
  const process: unknown = Reflect.get(globalThis, "process");
  if (!hasFunction(process, "getBuiltinModule")) return null;
  const zlib = process.getBuiltinModule("node:zlib");
  if (!hasFunction(zlib, "crc32")) return null;
  return (bytes) => Number(zlib.crc32(bytes));
}

function hasFunction<Name extends string>(
  value: unknown,
  name: Name,
): value is { readonly [K in Name]: (argument: unknown) => unknown } {
  return typeof value === "object" && value !== null && name in value &&
    typeof Reflect.get(value, name) === "function";
}
