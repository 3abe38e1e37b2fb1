// Lua's `string.format`, with the output of C's `printf` and the error messages of Lua 5.1.
import { formatDouble } from "../../engine/doubles.ts";
import { type Arguments, BadArgument, LuaError, TextBuilder, toUnsignedLong } from "../arguments.ts";
import { meter, STRING_BYTES } from "../meter.ts";

/** Literal text, or a conversion with its flags, width, precision and type. */
const TEXT_OR_CONVERSION = /[^%]+|%([-+ #0]*)(\d*)(?:\.(\d*))?(.?)/gs;

export function format(args: Arguments): string {
  const result = new TextBuilder();
  // The position of the last argument that was used. The first argument is the format.
  let position = 1;
  for (const match of args.scanned(1).matchAll(TEXT_OR_CONVERSION)) {
    const [text] = match;
    if (text === "%%") {
      result.add("%");
    } else if (!text.startsWith("%")) {
      result.add(text);
    } else {
      position++;
      if (position > args.count) throw new BadArgument(position, "no value");
      const conversion = parseConversion(match);
      meter.execute(10);
      result.add(convert(args, position, conversion));
    }
  }
  return result.text;
}

function parseConversion([, flags, width, precision, type]: RegExpMatchArray): Conversion {
  if (flags.length > 5) throw new LuaError("invalid format (repeated flags)");
  if (width.length > 2 || precision?.length > 2) throw new LuaError("invalid format (width or precision too long)");
  return { flags, width: Number(width), precision: precision === undefined ? undefined : Number(precision), type };
}

/** The parts of a conversion such as `%-8.3f`. */
interface Conversion {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly type: string;
}

/** What follows the backslash in `%q`, where that is not the character itself. */
const ESCAPES: Readonly<Record<string, string>> = { "\r": "r", "\0": "000" };

/** Lua copies a string of this length or more without passing it to `printf`. */
const MIN_UNFORMATTED_LENGTH = 100;

function convert(args: Arguments, position: number, conversion: Conversion): string {
  const { type } = conversion;
  if (type === "c") return untilNul(pad(String.fromCharCode(args.int(position) & 0xff), conversion));
  if (type === "q") return formatQuoted(args, position);
  if (type === "s") return formatString(args.string(position), conversion);
  if (/[eEfgG]/.test(type)) return formatFloat(args.number(position), conversion);
  if (/[di]/.test(type)) return formatInteger(BigInt(args.long(position)), conversion);
  if (/[ouxX]/.test(type)) return formatInteger(toUnsignedLong(args.number(position)), conversion);
  throw new LuaError(`invalid option '%${type}' to 'format'`);
}

function formatQuoted(args: Arguments, position: number): string {
  meter.reserve(STRING_BYTES * args.string(position).length);
  const escaped = args.scanned(position).replace(/["\\\n\r\0]/g, (special) => `\\${ESCAPES[special] ?? special}`);
  return `"${escaped}"`;
}

function formatString(text: string, conversion: Conversion): string {
  if (conversion.precision === undefined && text.length >= MIN_UNFORMATTED_LENGTH) return text;
  return pad(untilNul(text.slice(0, conversion.precision)), conversion);
}

function formatFloat(number: number, conversion: Conversion): string {
  const { flags, precision, type } = conversion;
  const text = formatDouble(number, precision ?? 6, type.toLowerCase(), flags.includes("#"));
  const isFinite = /\d/.test(text);
  return padNumber(signOf(text, flags), text.replace(/^-/, ""), isFinite ? conversion : withoutZeroPadding(conversion));
}

function formatInteger(number: bigint, conversion: Conversion): string {
  const { flags, precision, type } = conversion;
  const radix = type === "o" ? 8 : "xX".includes(type) ? 16 : 10;
  const text = number.toString(radix);
  // With a precision of 0, the number 0 has no digits.
  const digits = text.replace(/^[-0]/, "").padStart(precision ?? 1, "0");
  const prefix = "di".includes(type) ? signOf(text, flags) : radixPrefix(number, digits, conversion);
  return padNumber(prefix, digits, precision === undefined ? conversion : withoutZeroPadding(conversion));
}

/** What the `#` flag puts before a hexadecimal or octal number. */
function radixPrefix(number: bigint, digits: string, { flags, type }: Conversion): string {
  if (!flags.includes("#")) return "";
  if ("xX".includes(type)) return number === 0n ? "" : "0x";
  return type === "o" && digits[0] !== "0" ? "0" : "";
}

function signOf(text: string, flags: string): string {
  if (text[0] === "-") return "-";
  if (flags.includes("+")) return "+";
  return flags.includes(" ") ? " " : "";
}

function withoutZeroPadding(conversion: Conversion): Conversion {
  return { ...conversion, flags: conversion.flags.replaceAll("0", "") };
}

function padNumber(prefix: string, digits: string, conversion: Conversion): string {
  const { flags, type, width } = conversion;
  const padsWithZeros = flags.includes("0") && !flags.includes("-");
  const text = pad(prefix + (padsWithZeros ? digits.padStart(width - prefix.length, "0") : digits), conversion);
  return "XEG".includes(type) ? text.toUpperCase() : text;
}

function pad(text: string, { flags, width }: Conversion): string {
  return flags.includes("-") ? text.padEnd(width) : text.padStart(width);
}

/** As in C, a NUL ends a string. */
function untilNul(text: string): string {
  return text.split("\0")[0];
}
