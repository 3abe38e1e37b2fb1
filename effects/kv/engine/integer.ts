// Parses integers as Redis does: no plus sign, leading zeros or spaces.
import type { Bytes } from "../../../core/entry.ts";

const MINUS = 0x2d;
const ZERO = 0x30;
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
