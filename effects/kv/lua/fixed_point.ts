// Taylor series in fixed-point arithmetic, which is exact and therefore the same in every runtime.
//
// A `bigint` here stands for that integer divided by 2^BITS. A value too large for that form is a fixed-point mantissa
// with a binary exponent.
import { decompose, ldexp } from "../engine/doubles.ts";
import { meter } from "./meter.ts";

const BITS = 160n;

const ONE = 1n << BITS;

/** Enough bits of pi to reduce the largest double. */
export const WIDE_BITS = 1_280n;

/** Machin's formula: pi/2 = 8 atan(1/5) - 2 atan(1/239). */
const WIDE_HALF_PI = 8n * arcSeries((1n << WIDE_BITS) / 5n, -1n, WIDE_BITS) -
  2n * arcSeries((1n << WIDE_BITS) / 239n, -1n, WIDE_BITS);

const HALF_PI = WIDE_HALF_PI >> (WIDE_BITS - BITS);

/** ln 2 = 2 atanh(1/3). */
const LN_2 = 2n * arcSeries(ONE / 3n, 1n);

export const LN_10 = logarithm(10);

export function toFixed(x: number, bits = BITS): bigint {
  const [mantissa, exponent] = decompose(x);
  return (x < 0 ? -mantissa : mantissa) << (BigInt(exponent) + bits);
}

export function multiply(a: bigint, b: bigint, bits = BITS): bigint {
  return (a * b) >> bits;
}

export function divide(a: bigint, b: bigint): bigint {
  return (a << BITS) / b;
}

export function toDouble(x: bigint, exponent = 0n): number {
  meter.execute(100);
  return ldexp(Number(x), Number(exponent - BITS));
}

/** atanh (`sign` 1) or atan (`sign` -1) of a small non-negative `x`. */
function arcSeries(x: bigint, sign: bigint, bits = BITS): bigint {
  const square = multiply(x, x, bits);
  let sum = 0n;
  let power = x;
  let termSign = 1n;
  for (let n = 1n; power > 0n; n += 2n) {
    sum += termSign * power / n;
    termSign *= sign;
    power = multiply(power, square, bits);
  }
  return sum;
}

/** ln(m * 2^e) = 2 atanh((m - 1) / (m + 1)) + e ln 2, with m in [1, 2). */
export function logarithm(x: number): bigint {
  const [mantissa, exponent] = decompose(x);
  const topBit = BigInt(mantissa.toString(2).length - 1);
  const unit = 1n << topBit;
  return 2n * arcSeries(divide(mantissa - unit, mantissa + unit), 1n) + (topBit + BigInt(exponent)) * LN_2;
}

/** e^x = e^r * 2^k, where x = k ln 2 + r. */
export function exponential(x: bigint): [mantissa: bigint, exponent: bigint] {
  const remainder = x % LN_2;
  let sum = 0n;
  let term = ONE;
  for (let n = 1n; term !== 0n; n++) {
    sum += term;
    term = multiply(term, remainder) / n;
  }
  return [sum, x / LN_2];
}

/** (e^x + sign * e^-x) / 2, which is cosh for the sign 1 and sinh for -1. */
export function hyperbolic(x: number, sign: bigint): [mantissa: bigint, exponent: bigint] {
  const [mantissa, exponent] = exponential(toFixed(Math.min(x, 1_000)));
  const reciprocal = divide(ONE, mantissa) >> (2n * exponent);
  return [mantissa + sign * reciprocal, exponent - 1n];
}

/** sin(x + quarterTurns * pi/2), so that one quarter turn gives the cosine. */
export function sine(x: number, quarterTurns: bigint): bigint {
  const wideAngle = (toFixed(x, WIDE_BITS) + quarterTurns * WIDE_HALF_PI) % (4n * WIDE_HALF_PI);
  const reduced = wideAngle >> (WIDE_BITS - BITS);
  const square = multiply(reduced, reduced);
  let sum = 0n;
  let term = reduced;
  for (let n = 2n; term !== 0n; n += 2n) {
    sum += term;
    term = -multiply(term, square) / (n * (n + 1n));
  }
  return sum;
}

/** atan2 in fixed point. Symmetries reduce the slope to at most 1/2, where the series converges quickly. */
export function angle(y: bigint, x: bigint): bigint {
  if (y < 0n) return -angle(-y, x);
  if (x < 0n) return 2n * HALF_PI - angle(y, -x);
  if (y > x) return HALF_PI - angle(x, y);
  return 2n * y > x ? HALF_PI / 2n - angle(x - y, x + y) : arcSeries(divide(y, x), -1n);
}

/** The square root of 1 - x², refined by Newton's method. */
export function sqrtOfOneMinusSquare(x: number): bigint {
  const square = ONE * ONE - toFixed(x) ** 2n;
  let root = toFixed(Math.sqrt((1 - x) * (1 + x)));
  for (let i = 0; i < 2 && root > 0n; i++) root = (root + square / root) >> 1n;
  return root;
}
