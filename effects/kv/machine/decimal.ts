// Exact decimal arithmetic for `INCRBYFLOAT`, so that every replica computes the same digits.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";

/** `digits` · 10^-`scale`. */
export interface Decimal {
  readonly digits: bigint;
  readonly scale: number;
}

const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,4}))?$/;

/** The number of decimal places that Redis prints. */
const MAX_PLACES = 17;

/** Longer numbers and larger exponents are rejected, because adding them is slow. */
const MAX_DIGITS = 400;

const ENCODER = new TextEncoder();
const LATIN1 = new TextDecoder("latin1");

export function parseDecimal(bytes: Bytes): Option<Decimal> {
  const parts = bytes.length > MAX_DIGITS ? null : DECIMAL.exec(LATIN1.decode(bytes));
  if (parts === null) return O.none;
  const [, sign, whole, fraction = "", exponent = "0"] = parts;
  const power = Number(exponent);
  if (whole.length + fraction.length === 0 || Math.abs(power) > MAX_DIGITS) return O.none;
  const digits = BigInt(whole + fraction);
  return O.some({ digits: sign === "-" ? -digits : digits, scale: fraction.length - power });
}

export function addDecimals(a: Decimal, b: Decimal): Decimal {
  const scale = Math.max(a.scale, b.scale);
  return { digits: scaled(a, scale) + scaled(b, scale), scale };
}

/** Rounds to 17 places and drops trailing zeros. */
export function formatDecimal(number: Decimal): Bytes {
  const digits = rounded(number);
  const text = (digits < 0n ? -digits : digits).toString().padStart(MAX_PLACES + 1, "0");
  const fraction = text.slice(-MAX_PLACES).replace(/0+$/, "");
  const whole = text.slice(0, -MAX_PLACES);
  return ENCODER.encode(`${digits < 0n ? "-" : ""}${whole}${fraction === "" ? "" : `.${fraction}`}`);
}

/** The number times 10^`scale`, which must be an integer. */
function scaled(number: Decimal, scale: number): bigint {
  return number.digits * 10n ** BigInt(scale - number.scale);
}

/** The number times 10^17, rounded to an integer. */
function rounded({ digits, scale }: Decimal): bigint {
  if (scale <= MAX_PLACES) return scaled({ digits, scale }, MAX_PLACES);
  const unit = 10n ** BigInt(scale - MAX_PLACES);
  const whole = digits / unit;
  const remainder = digits % unit;
  const twiceRemainder = 2n * (remainder < 0n ? -remainder : remainder);
  const isTie = twiceRemainder === unit;
  const roundsUp = twiceRemainder > unit || (isTie && whole % 2n !== 0n); // Round half to even.
  return roundsUp ? whole + (digits < 0n ? -1n : 1n) : whole;
}
