// Transcendental functions in fixed-point arithmetic. ECMAScript leaves the last bits of `Math.pow`, `Math.log` and the
// like to the runtime, so replicas on Deno, Node and Bun could diverge. `Math` is used only where its result is specified.
import { decompose, ldexp } from "../engine/words.ts";
import { meter } from "./meter.ts";

const BITS = 160n;
const ONE = 1n << BITS;
/** Below this magnitude, sin, tan and their inverse and hyperbolic forms round to their argument. */
const TINY = 1e-9;
/** Enough bits of pi to reduce the largest double. */
const WIDE = 1_280n;
const WIDE_HALF_PI = 8n * arcSeries((1n << WIDE) / 5n, -1n, WIDE) - 2n * arcSeries((1n << WIDE) / 239n, -1n, WIDE);
const HALF_PI = WIDE_HALF_PI >> WIDE - BITS;
const LN_2 = 2n * arcSeries(ONE / 3n, 1n);
const LN_10 = logarithm(10);

export function pow(x: number, y: number): number {
  if (x === 1 || x === -1 && Math.abs(y) === Infinity) return 1;
  if (x === 0 || y === 0 || !Number.isFinite(x) || !Number.isFinite(y)) return x ** y;
  if (y === 2) return x * x;
  if (x < 0) return Number.isInteger(y) ? (y % 2 === 0 ? 1 : -1) * pow(-x, y) : NaN;
  if (x === 2 && Number.isInteger(y)) return ldexp(1, y);
  if (Number.isSafeInteger(x) && Number.isInteger(y) && y > 0 && y <= 64) return Number(BigInt(x) ** BigInt(y));
  return toDouble(...exponential(logarithm(x) * toFixed(y) >> BITS));
}

export function atan2(y: number, x: number): number {
  const sign = y < 0 || Object.is(y, -0) ? -1 : 1;
  if (Number.isNaN(x) || Number.isNaN(y)) return NaN;
  if (y === 0) return x > 0 || Object.is(x, 0) ? y : sign * Math.PI;
  if (!Number.isFinite(x) && !Number.isFinite(y)) return atan2(sign, Math.sign(x));
  if (x > 0 && Math.abs(y / x) < TINY) return y / x;
  if (!Number.isFinite(x) || !Number.isFinite(y)) return sign * Math.PI / (x === -Infinity ? 1 : 2);
  return toDouble(angle(toFixed(y, WIDE), toFixed(x, WIDE)));
}

/** The functions of one argument, by their names in Lua. */
export const FUNCTIONS: Readonly<Record<string, (x: number) => number>> = {
  exp: (x) => Number.isFinite(x) ? toDouble(...exponential(toFixed(x))) : Math.exp(x),
  log: (x) => x > 0 && x < Infinity ? toDouble(logarithm(x)) : Math.log(x),
  log10: (x) => x > 0 && x < Infinity ? toDouble((logarithm(x) << BITS) / LN_10) : Math.log10(x),
  sin: odd((x) => x < Infinity ? toDouble(sine(x, 0n)) : NaN),
  cos: (x) => Number.isFinite(x) ? toDouble(sine(Math.abs(x), 1n)) : NaN,
  tan: odd((x) => x < Infinity ? toDouble((sine(x, 0n) << BITS) / sine(x, 1n)) : NaN),
  asin: odd((x) => x <= 1 ? toDouble(angle(toFixed(x), otherLeg(x))) : NaN),
  acos: (x) => Math.abs(x) <= 1 ? toDouble(angle(otherLeg(x), toFixed(x))) : NaN,
  atan: (x) => atan2(x, 1),
  sinh: odd((x) => toDouble(...hyperbolic(x, -1n))),
  cosh: (x) => Number.isNaN(x) ? x : toDouble(...hyperbolic(Math.abs(x), 1n)),
  tanh: odd((x) => toDouble((hyperbolic(x, -1n)[0] << BITS) / hyperbolic(x, 1n)[0])),
};

function odd(ofPositive: (x: number) => number): (x: number) => number {
  return (x) => Math.abs(x) >= TINY ? Math.sign(x) * ofPositive(Math.abs(x)) : x;
}

function toFixed(x: number, bits = BITS): bigint {
  const [mantissa, exponent] = decompose(x);
  return (x < 0 ? -mantissa : mantissa) << BigInt(exponent) + bits;
}

function toDouble(x: bigint, exponent = 0n): number {
  meter.execute(100);
  return ldexp(Number(x), Number(exponent - BITS));
}

/** atanh (`sign` 1) or atan (`sign` -1) of a small non-negative `x`. */
function arcSeries(x: bigint, sign: bigint, bits = BITS): bigint {
  const square = x * x >> bits;
  let sum = 0n;
  for (let n = 1n, s = 1n; x > 0n; n += 2n, s *= sign, x = x * square >> bits) sum += s * x / n;
  return sum;
}

function logarithm(x: number): bigint {
  const [mantissa, exponent] = decompose(x);
  const top = BigInt(mantissa.toString(2).length - 1);
  const unit = 1n << top;
  return 2n * arcSeries((mantissa - unit << BITS) / (mantissa + unit), 1n) + (top + BigInt(exponent)) * LN_2;
}

function exponential(x: bigint): [mantissa: bigint, exponent: bigint] {
  const rest = x % LN_2;
  let sum = 0n;
  for (let n = 1n, term = ONE; term !== 0n; term = (term * rest >> BITS) / n++) sum += term;
  return [sum, x / LN_2];
}

/** (e^x ± e^-x) / 2. */
function hyperbolic(x: number, sign: bigint): [mantissa: bigint, exponent: bigint] {
  const [mantissa, exponent] = exponential(toFixed(Math.min(x, 1_000)));
  return [mantissa + sign * ((ONE << BITS) / mantissa >> 2n * exponent), exponent - 1n];
}

function sine(x: number, quarterTurns: bigint): bigint {
  const reduced = (toFixed(x, WIDE) + quarterTurns * WIDE_HALF_PI) % (4n * WIDE_HALF_PI) >> WIDE - BITS;
  const square = reduced * reduced >> BITS;
  let sum = 0n;
  for (let n = 2n, term = reduced; term !== 0n; term = -(term * square >> BITS) / (n++ * n++)) sum += term;
  return sum;
}

function angle(y: bigint, x: bigint): bigint {
  if (y < 0n) return -angle(-y, x);
  if (x < 0n) return 2n * HALF_PI - angle(y, -x);
  if (y > x) return HALF_PI - angle(x, y);
  return 2n * y > x ? HALF_PI / 2n - angle(x - y, x + y) : arcSeries((y << BITS) / x, -1n);
}

/** The square root of 1 - x², refined by Newton's method. */
function otherLeg(x: number): bigint {
  const square = ONE * ONE - toFixed(x) ** 2n;
  let root = toFixed(Math.sqrt((1 - x) * (1 + x)));
  for (let i = 0; i < 2 && root > 0n; i++) root = root + square / root >> 1n;
  return root;
}
