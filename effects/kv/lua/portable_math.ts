// Transcendental functions that give the same result in every runtime. ECMAScript leaves the last bits of `Math.pow`,
// `Math.log` and the like to the engine, so replicas on Deno, Node and Bun could diverge. `Math` is used only where its
// result is specified, as it is for zeros, infinities and NaN. All other results come from the series in
// `fixed_point.ts`.
import { ldexp } from "../engine/doubles.ts";
import {
  angle,
  divide,
  exponential,
  hyperbolic,
  LN_10,
  logarithm,
  multiply,
  sine,
  sqrtOfOneMinusSquare,
  toDouble,
  toFixed,
  WIDE_BITS,
} from "./fixed_point.ts";

/** Below this magnitude, sin, tan and their inverse and hyperbolic forms round to their argument. */
const TINY = 1e-9;

export function pow(x: number, y: number): number {
  if (x === 1 || (x === -1 && Math.abs(y) === Infinity)) return 1; // as in C, but not in JavaScript
  const isSpecified = x === 0 || y === 0 || !Number.isFinite(x) || !Number.isFinite(y);
  if (isSpecified) return x ** y;
  if (Number.isInteger(y)) return integerPower(x, y);
  return x < 0 ? NaN : positivePower(x, y);
}

/** Common powers are computed exactly, without a series. */
function integerPower(x: number, y: number): number {
  if (y === 2) return x * x;
  if (x < 0) return (y % 2 === 0 ? 1 : -1) * pow(-x, y);
  if (x === 2) return ldexp(1, y);
  const isSmallExponent = y > 0 && y <= 64;
  return Number.isSafeInteger(x) && isSmallExponent ? Number(BigInt(x) ** BigInt(y)) : positivePower(x, y);
}

/** x^y = e^(y ln x). */
function positivePower(x: number, y: number): number {
  return toDouble(...exponential(multiply(logarithm(x), toFixed(y))));
}

export function atan2(y: number, x: number): number {
  const sign = y < 0 || Object.is(y, -0) ? -1 : 1;
  if (Number.isNaN(x) || Number.isNaN(y)) return NaN;
  if (y === 0) return x > 0 || Object.is(x, 0) ? y : sign * Math.PI;
  // Two infinities lie on a diagonal.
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
