// Formats and parses doubles as C's `printf` and `strtod` do. JavaScript rounds ties differently.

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
  for (let left = Math.max(-3_000, Math.min(3_000, exponent)); left !== 0;) {
    const step = left % 1_000 || Math.sign(left) * 1_000;
    BITS.setUint32(0, step + 1023 << 20);
    BITS.setUint32(4, 0);
    x *= BITS.getFloat64(0);
    left -= step;
  }
  return x;
}

/** Splits the magnitude of a finite `x` into `mantissa * 2^exponent`. */
export function decompose(x: number): readonly [mantissa: bigint, exponent: number] {
  BITS.setFloat64(0, Math.abs(x));
  const [biased, fraction] = [BITS.getUint16(0) >> 4, BigInt.asUintN(52, BITS.getBigUint64(0))];
  return biased === 0 ? [fraction, -1074] : [fraction | 1n << 52n, biased - 1075];
}

/** `%.{precision}{style}`. `alternate` is the `#` flag. */
export function formatDouble(x: number, precision = 17, style = "g", alternate = false): string {
  if (Number.isNaN(x)) return "-nan";
  if (x < 0 || Object.is(x, -0)) return `-${formatDouble(-x, precision, style, alternate)}`;
  if (x === Infinity) return "inf";
  if (style === "g" && !alternate && Number.isSafeInteger(x) && `${x}`.length <= precision) return `${x}`;
  const withPoint = (digits: string, places: number): string => {
    const padded = digits.padStart(places + 1, "0");
    const text = `${padded.slice(0, padded.length - places)}.${padded.slice(padded.length - places)}`;
    return alternate ? text : text.replace(style === "g" ? /\.?0*$/ : /\.$/, "");
  };
  if (style === "f") return withPoint(scaled(x, precision), precision);
  const places = style === "e" ? precision : Math.max(precision, 1) - 1;
  const exponent = Number(x.toExponential(places).split("e")[1]);
  const digits = scaled(x, places - exponent);
  if (style === "g" && exponent >= -4 && exponent <= places) return withPoint(digits, places - exponent);
  return `${withPoint(digits, places)}e${exponent < 0 ? "-" : "+"}${`${Math.abs(exponent)}`.padStart(2, "0")}`;
}

/** The digits of `x * 10^places`, rounded half to even. */
function scaled(x: number, places: number): string {
  const [mantissa, exponent] = decompose(x);
  const factor = (sign: number): bigint =>
    10n ** BigInt(Math.max(0, sign * places)) << BigInt(Math.max(0, sign * exponent));
  const [numerator, denominator] = [mantissa * factor(1), factor(-1)];
  const quotient = numerator / denominator;
  return `${2n * (numerator % denominator) + (quotient & 1n) > denominator ? quotient + 1n : quotient}`;
}
