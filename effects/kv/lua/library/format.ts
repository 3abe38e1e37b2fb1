// Lua's `string.format`, with the output of C's `printf` and the error messages of Lua 5.1.
import { formatDouble } from "../../engine/words.ts";
import { type Arguments, BadArgument, LuaError, TextBuilder, toUnsignedLong } from "../arguments.ts";
import { meter, STRING_BYTES } from "../meter.ts";

/** Literal text, or a conversion with its flags, width, precision and type. */
const TEXT_OR_CONVERSION = /[^%]+|%([-+ #0]*)(\d*)(?:\.(\d*))?(.?)/gs;

export function format(args: Arguments): string {
  const result = new TextBuilder();
  let position = 1;
  for (const [text, flags, width, precision, type] of args.scanned(1).matchAll(TEXT_OR_CONVERSION)) {
    if (flags === undefined || text === "%%") {
      result.add(text === "%%" ? "%" : text);
      continue;
    }
    if (++position > args.count) throw new BadArgument(position, "no value");
    if (flags.length > 5) throw new LuaError("invalid format (repeated flags)");
    if (width.length > 2 || precision?.length > 2) throw new LuaError("invalid format (width or precision too long)");
    meter.execute(10);
    const digits = precision === undefined ? undefined : Number(precision);
    result.add(convert(args, position, { flags, width: Number(width), precision: digits, type }));
  }
  return result.text;
}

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
  let prefix = "";
  if ("di".includes(type)) prefix = signOf(text, flags);
  else if (flags.includes("#") && radix === 16 && text !== "0") prefix = "0x";
  else if (flags.includes("#") && radix === 8 && digits[0] !== "0") prefix = "0";
  return padNumber(prefix, digits, precision === undefined ? conversion : withoutZeroPadding(conversion));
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

function untilNul(text: string): string {
  return text.split("\0")[0];
}
