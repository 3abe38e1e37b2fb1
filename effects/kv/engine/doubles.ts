// Parses and formats doubles exactly as C's `strtod` and `printf` do, because Redis' replies and Lua's strings show
// them.

/** Scratch space for the bits of a double. */
const BITS = new DataView(new ArrayBuffer(8));

const DECIMAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;

const HEXADECIMAL = /^[+-]?0x(?=\.?[\da-f])([\da-f]{0,200})(?:\.([\da-f]{0,50}))?(?:p([+-]?\d+))?$/i;

/** Parses the whole of `text`, or returns undefined. */
export function parseDouble(text: string): number | undefined {
  if (DECIMAL.test(text)) return Number(text);
  const sign = text[0] === "-" ? -1 : 1;
  if (/^[+-]?inf(inity)?$/i.test(text)) return sign * Infinity;
  if (/^[+-]?nan$/i.test(text)) return NaN;
  const [, whole, fraction = "", exponent = "0"] = HEXADECIMAL.exec(text) ?? [];
  if (whole === undefined) return undefined;
  return sign * ldexp(Number(BigInt(`0x${whole}${fraction}`)), Number(exponent) - 4 * fraction.length);
}

/** Returns `x * 2^exponent`. The `**` operator is not exact in every runtime. */
export function ldexp(x: number, exponent: number): number {
  // A double holds powers of two only up to 2^1023, so a larger exponent is applied in steps.
  for (let left = Math.max(-3_000, Math.min(3_000, exponent)); left !== 0;) {
    const step = left % 1_000 || Math.sign(left) * 1_000;
    BITS.setUint32(0, (step + 1023) << 20); // the bits of 2^step
    BITS.setUint32(4, 0);
    x *= BITS.getFloat64(0);
    left -= step;
  }
  return x;
}

/** Splits the magnitude of a finite `x` into `mantissa * 2^exponent`. */
export function decompose(x: number): readonly [mantissa: bigint, exponent: number] {
  BITS.setFloat64(0, Math.abs(x));
  const biased = BITS.getUint16(0) >> 4;
  const fraction = BigInt.asUintN(52, BITS.getBigUint64(0));
  return biased === 0 ? [fraction, -1074] : [fraction | 1n << 52n, biased - 1075];
}

/**
 * Formats like `%.{precision}{style}`. The style is `f` (fixed-point), `e` (scientific), or `g`, which chooses one of
 * them by the exponent and drops trailing zeros. `alternate` is the `#` flag, which keeps the decimal point and the
 * zeros.
 */
export function formatDouble(x: number, precision = 17, style = "g", alternate = false): string {
  if (Number.isNaN(x)) return "-nan";
  if (x < 0 || Object.is(x, -0)) return `-${formatDouble(-x, precision, style, alternate)}`;
  if (x === Infinity) return "inf";
  const isShortInteger = Number.isSafeInteger(x) && `${x}`.length <= precision;
  if (isShortInteger && style === "g" && !alternate) return `${x}`; // a shortcut for the common case
  return formatPositive(x, precision, style, alternate);
}

function formatPositive(x: number, precision: number, style: string, alternate: boolean): string {
  /** Inserts the decimal point before the last `places` digits. */
  const withPoint = (digits: string, places: number): string => {
    const padded = digits.padStart(places + 1, "0");
    const text = `${padded.slice(0, padded.length - places)}.${padded.slice(padded.length - places)}`;
    return alternate ? text : text.replace(style === "g" ? /\.?0*$/ : /\.$/, "");
  };
  if (style === "f") return withPoint(scaledDigits(x, precision), precision);
  // For `g`, the precision includes the digit before the point.
  const places = style === "e" ? precision : Math.max(precision, 1) - 1;
  const exponent = Number(x.toExponential(places).split("e")[1]);
  const digits = scaledDigits(x, places - exponent);
  if (style === "g" && exponent >= -4 && exponent <= places) return withPoint(digits, places - exponent);
  const exponentDigits = `${Math.abs(exponent)}`.padStart(2, "0");
  return `${withPoint(digits, places)}e${exponent < 0 ? "-" : "+"}${exponentDigits}`;
}

/** The digits of `x * 10^places`, rounded half to even. */
function scaledDigits(x: number, places: number): string {
  const [mantissa, exponent] = decompose(x);
  // The exact value is the fraction `mantissa * 2^exponent * 10^places`. Negative powers go into its denominator.
  const numerator = mantissa * positivePowers(places, exponent);
  const denominator = positivePowers(-places, -exponent);
  const quotient = numerator / denominator;
  const roundsUp = 2n * (numerator % denominator) + (quotient & 1n) > denominator;
  return `${roundsUp ? quotient + 1n : quotient}`;
}

/** Returns `10^tens * 2^twos`, where a negative exponent counts as 0. */
function positivePowers(tens: number, twos: number): bigint {
  return (10n ** BigInt(Math.max(0, tens))) << BigInt(Math.max(0, twos));
}
