/**
 * Decimal numbers as Redis reads them: no plus sign, no leading zeros, no spaces.
 *
 * @module
 */
import type { Bytes } from "../../../core/entry.ts";

const MINUS = 0x2d;
const ZERO = 0x30;
const SAFE_DIGITS = 15; // every number of so many digits is exact

/** The decimal number in the bytes from `from` up to `to`; NaN if there is none, or if it has more than 15 digits. */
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
