// Transcendental functions that give the same result in every runtime. ECMAScript leaves the last bits of `Math.pow`,
// `Math.log` and the like to the engine, so replicas on Deno, Node and Bun could diverge. `Math` is used only where its
// result is specified.
//
// The functions sum Taylor series in fixed-point arithmetic: a `bigint` here stands for that integer divided by 2^BITS.
// A value too large for that form is a fixed-point mantissa with a binary exponent.
import { decompose, ldexp } from "../engine/words.ts";
import { meter } from "./meter.ts";

const BITS = 160n;
const ONE = 1n << BITS;
/** Below this magnitude, sin, tan and their inverse and hyperbolic forms round to their argument. */
const TINY = 1e-9;
/** Enough bits of pi to reduce the largest double. */
const WIDE_BITS = 1_280n;
/** Machin's formula: pi/2 = 8 atan(1/5) - 2 atan(1/239). */
const WIDE_HALF_PI = 8n * arcSeries((1n << WIDE_BITS) / 5n, -1n, WIDE_BITS) -
  2n * arcSeries((1n << WIDE_BITS) / 239n, -1n, WIDE_BITS);
const HALF_PI = WIDE_HALF_PI >> (WIDE_BITS - BITS);
/** ln 2 = 2 atanh(1/3). */
const LN_2 = 2n * arcSeries(ONE / 3n, 1n);
const LN_10 = logarithm(10);

export function pow(x: number, y: number): number {
  if (x === 1 || (x === -1 && Math.abs(y) === Infinity)) return 1; // as in C, but not in JavaScript
  if (x === 0 || y === 0 || !Number.isFinite(x) || !Number.isFinite(y)) return x ** y;
  if (y === 2) return x * x;
  if (x < 0) return Number.isInteger(y) ? (y % 2 === 0 ? 1 : -1) * pow(-x, y) : NaN;
  if (x === 2 && Number.isInteger(y)) return ldexp(1, y);
  if (Number.isSafeInteger(x) && Number.isInteger(y) && y > 0 && y <= 64) return Number(BigInt(x) ** BigInt(y));
  return toDouble(...exponential(multiply(logarithm(x), toFixed(y))));
}

export function atan2(y: number, x: number): number {
  const sign = y < 0 || Object.is(y, -0) ? -1 : 1;
  if (Number.isNaN(x) || Number.isNaN(y)) return NaN;
  if (y === 0) return x > 0 || Object.is(x, 0) ? y : sign * Math.PI;
  if (!Number.isFinite(x) && !Number.isFinite(y)) return atan2(sign, Math.sign(x));
  if (x > 0 && Math.abs(y / x) < TINY) return y / x;
  if (!Number.isFinite(x) || !Number.isFinite(y)) return sign * Math.PI / (x === -Infinity ? 1 : 2);
  return toDouble(angle(toFixed(y, WIDE_BITS), toFixed(x, WIDE_BITS)));
}

/** The functions of one argument, by their names in Lua. */
export const UNARY_FUNCTIONS: Readonly<Record<string, (x: number) => number>> = {
  exp: (x) => Number.isFinite(x) ? toDouble(...exponential(toFixed(x))) : Math.exp(x),
  log: (x) => x > 0 && x < Infinity ? toDouble(logarithm(x)) : Math.log(x),
  log10: (x) => x > 0 && x < Infinity ? toDouble(divide(logarithm(x), LN_10)) : Math.log10(x),
  sin: odd((x) => x < Infinity ? toDouble(sine(x, 0n)) : NaN),
  cos: (x) => Number.isFinite(x) ? toDouble(sine(Math.abs(x), 1n)) : NaN,
  tan: odd((x) => x < Infinity ? toDouble(divide(sine(x, 0n), sine(x, 1n))) : NaN),
  asin: odd((x) => x <= 1 ? toDouble(angle(toFixed(x), sqrtOfOneMinusSquare(x))) : NaN),
  acos: (x) => Math.abs(x) <= 1 ? toDouble(angle(sqrtOfOneMinusSquare(x), toFixed(x))) : NaN,
  atan: (x) => atan2(x, 1),
  sinh: odd((x) => toDouble(...hyperbolic(x, -1n))),
  cosh: (x) => Number.isNaN(x) ? x : toDouble(...hyperbolic(Math.abs(x), 1n)),
  tanh: odd((x) => toDouble(divide(hyperbolic(x, -1n)[0], hyperbolic(x, 1n)[0]))),
};

/** Extends a function of positive numbers by f(-x) = -f(x). */
function odd(ofPositive: (x: number) => number): (x: number) => number {
  return (x) => Math.abs(x) >= TINY ? Math.sign(x) * ofPositive(Math.abs(x)) : x;
}

function toFixed(x: number, bits = BITS): bigint {
  const [mantissa, exponent] = decompose(x);
  return (x < 0 ? -mantissa : mantissa) << (BigInt(exponent) + bits);
}

function multiply(a: bigint, b: bigint, bits = BITS): bigint {
  return (a * b) >> bits;
}

function divide(a: bigint, b: bigint): bigint {
  return (a << BITS) / b;
}

function toDouble(x: bigint, exponent = 0n): number {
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
function logarithm(x: number): bigint {
  const [mantissa, exponent] = decompose(x);
  const topBit = BigInt(mantissa.toString(2).length - 1);
  const unit = 1n << topBit;
  return 2n * arcSeries(divide(mantissa - unit, mantissa + unit), 1n) + (topBit + BigInt(exponent)) * LN_2;
}

/** e^x = e^r * 2^k, where x = k ln 2 + r. */
function exponential(x: bigint): [mantissa: bigint, exponent: bigint] {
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
function hyperbolic(x: number, sign: bigint): [mantissa: bigint, exponent: bigint] {
  const [mantissa, exponent] = exponential(toFixed(Math.min(x, 1_000)));
  const reciprocal = divide(ONE, mantissa) >> (2n * exponent);
  return [mantissa + sign * reciprocal, exponent - 1n];
}

/** sin(x + quarterTurns * pi/2), so that one quarter turn gives the cosine. */
function sine(x: number, quarterTurns: bigint): bigint {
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
function angle(y: bigint, x: bigint): bigint {
  if (y < 0n) return -angle(-y, x);
  if (x < 0n) return 2n * HALF_PI - angle(y, -x);
  if (y > x) return HALF_PI - angle(x, y);
  return 2n * y > x ? HALF_PI / 2n - angle(x - y, x + y) : arcSeries(divide(y, x), -1n);
}

/** The square root of 1 - x², refined by Newton's method. */
function sqrtOfOneMinusSquare(x: number): bigint {
  const square = ONE * ONE - toFixed(x) ** 2n;
  let root = toFixed(Math.sqrt((1 - x) * (1 + x)));
  for (let i = 0; i < 2 && root > 0n; i++) root = (root + square / root) >> 1n;
  return root;
}
