// Converts numbers to and from big-endian binary strings, in which each character is one byte. Sizes are in bytes.
import { asLatin1, fromLatin1 } from "../../engine/words.ts";
import { toUnsignedLong } from "../arguments.ts";

export function packInteger(number: number, size: number): string {
  let bytes = "";
  for (let rest = toUnsignedLong(number); bytes.length < size; rest >>= 8n) {
    bytes = String.fromCharCode(Number(rest & 0xffn)) + bytes;
  }
  return bytes;
}

export function unpackInteger(bytes: string, isSigned: boolean): number {
  let value = 0n;
  for (let i = 0; i < bytes.length; i++) value = value << 8n | BigInt(bytes.charCodeAt(i));
  return Number((isSigned ? BigInt.asIntN : BigInt.asUintN)(Math.min(64, 8 * bytes.length), value));
}

const FLOAT = new DataView(new ArrayBuffer(8));

const FLOAT_BYTES = new Uint8Array(FLOAT.buffer);

export function packFloat(number: number, size: number): string {
  // The bits of a NaN differ between runtimes.
  if (Number.isNaN(number)) return (size === 4 ? "\xff\xc0" : "\xff\xf8").padEnd(size, "\0");
  if (size === 4) FLOAT.setFloat32(0, number);
  else FLOAT.setFloat64(0, number);
  return asLatin1(FLOAT_BYTES, size);
}

export function unpackFloat(bytes: string): number {
  FLOAT_BYTES.set(fromLatin1(bytes));
  return bytes.length === 4 ? FLOAT.getFloat32(0) : FLOAT.getFloat64(0);
}
