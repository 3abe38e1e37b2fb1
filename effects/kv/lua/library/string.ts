// Lua's `string` library.
import { formatDouble } from "../../engine/doubles.ts";
import { asLatin1, fromLatin1, toLower } from "../../engine/words.ts";
import {
  type Arguments,
  BadArgument,
  isTruthy,
  type Library,
  LuaError,
  MAX_RESULTS,
  type Native,
  type Results,
  type Task,
  TextBuilder,
  toText,
  toUnsignedLong,
  typeOf,
} from "../arguments.ts";
import type { Interpreter } from "../interpreter.ts";
import { meter, STRING_BYTES } from "../meter.ts";
import { Table, type Value } from "../table.ts";
import { Matcher } from "./pattern.ts";

export function stringLibrary<State>(lua: Interpreter<State>): Library {
  // Indexing in Lua honors `__index`.
  const index = lua.compile("local table, key = ... return table[key]", "=gsub");
  const gmatch: Native = (args) => {
    const text = args.string(1);
    const matcher = new Matcher(text, args.scanned(2));
    let next = 0;
    return lua.native(() => {
      while (next <= text.length) {
        const [start, end] = [next, matcher.matchAt(next)];
        next = Math.max(end, start + 1);
        if (end >= 0) return matcher.captures(text.slice(start, end));
      }
      return [];
    });
  };
  return {
    len: (args) => args.string(1).length,
    sub: (args) => substring(args.string(1), args.long(2), args.long(3, -1)),
    lower: (args) => asLatin1(bytesOf(args).map(toLower)),
    upper: (args) => asLatin1(bytesOf(args).map((byte) => byte >= 0x61 && byte <= 0x7a ? byte - 0x20 : byte)),
    reverse: (args) => asLatin1(bytesOf(args).reverse()),
    rep(args) {
      const [text, count] = [args.string(1), Math.max(0, args.int(2))];
      meter.checkLength(text.length * count);
      meter.allocate(text.length * count);
      return text.repeat(count);
    },
    byte(args) {
      const part = substring(args.string(1), args.long(2, 1), args.long(3, args.long(2, 1)));
      if (part.length + args.count > MAX_RESULTS) throw new LuaError("stack overflow (string slice too long)");
      return Array.from(part, (character) => character.charCodeAt(0));
    },
    char(args) {
      meter.hold(args.count);
      return args.values.map((_, i) => {
        if (args.int(i + 1) >>> 8 !== 0) throw new BadArgument(i + 1, "invalid value");
        return String.fromCharCode(args.int(i + 1));
      }).join("");
    },
    find: (args) => find(args, true),
    match: (args) => find(args, false),
    gmatch,
    gfind: gmatch,
    gsub: (args) => substitute(args, index),
    format,
    // Only the signature of a binary chunk. As in Redis, it cannot be loaded.
    dump: (args) => args.function(1) && "\x1bLuaQ",
  };
}

/** The first argument as bytes, charged for a result of the same length. */
function bytesOf(args: Arguments): Uint8Array {
  const text = args.scanned(1);
  meter.hold(text.length);
  meter.reserve(2 * text.length);
  return fromLatin1(text);
}

function absolute(position: number, text: string): number {
  return Math.max(0, position < 0 ? text.length + position + 1 : position);
}

function substring(text: string, first: number, last: number): string {
  const part = text.slice(Math.max(0, absolute(first, text) - 1), absolute(last, text));
  meter.allocate(part.length);
  return part;
}

function find(args: Arguments, withPositions: boolean): Results {
  const [text, pattern] = [args.string(1), args.scanned(2)];
  const from = Math.min(Math.max(0, absolute(args.long(3, 1), text) - 1), text.length);
  if (withPositions && (isTruthy(args.optional(4)) || !/^[^\0]*?[\^$*+?.([%-]/.test(pattern))) {
    const at = text.indexOf(pattern, from);
    meter.scan((at < 0 ? text.length : at) - from);
    return at < 0 ? undefined : [at + 1, at + pattern.length];
  }
  const isAnchored = pattern[0] === "^";
  const matcher = new Matcher(text, isAnchored ? pattern.slice(1) : pattern);
  for (let start = from; start <= (isAnchored ? from : text.length); start++) {
    const end = matcher.matchAt(start);
    if (end >= 0) {
      return withPositions ? [start + 1, end, ...matcher.captures()] : matcher.captures(text.slice(start, end));
    }
  }
  return undefined;
}

function* substitute(args: Arguments, index: Value): Task {
  const [text, pattern, replacement] = [args.string(1), args.scanned(2), args.optional(3)];
  const [max, template] = [args.int(4, text.length + 1), toText(replacement)];
  if (template === undefined && !["function", "table"].includes(typeOf(replacement))) {
    throw new BadArgument(3, "string/function/table expected");
  }
  const isAnchored = pattern[0] === "^";
  const [matcher, result] = [new Matcher(text, isAnchored ? pattern.slice(1) : pattern), new TextBuilder()];
  let [count, copied] = [0, 0];
  for (let at = 0; count < max && at <= (isAnchored ? 0 : text.length); at = Math.max(copied, at + 1)) {
    const end = matcher.matchAt(at);
    if (end < 0) continue;
    const whole = text.slice(at, end);
    const captures = matcher.captures(whole);
    result.add(text.slice(copied, at));
    [count, copied] = [count + 1, end];
    if (template !== undefined) expand(template, [whole, ...captures], result);
    else {
      const value = yield replacement instanceof Table ? [index, replacement, captures[0]] : [replacement, ...captures];
      const part = isTruthy(value) ? toText(value) : whole;
      if (part === undefined) throw new LuaError(`invalid replacement value (a ${typeOf(value)})`);
      result.add(part);
    }
    yield;
  }
  result.add(text.slice(copied));
  return [result.text, count];
}

function expand(template: string, captures: readonly Value[], result: TextBuilder): void {
  let from = 0;
  for (let at; (at = template.indexOf("%", from)) >= 0; from = at + 2) {
    const escaped = template[at + 1] ?? "\0";
    const part = /\d/.test(escaped) ? toText(captures[Number(escaped)]) : escaped;
    if (part === undefined) throw new LuaError("invalid capture index");
    result.add(template.slice(from, at) + part);
  }
  result.add(template.slice(from));
}

function format(args: Arguments): string {
  const result = new TextBuilder();
  let position = 1;
  for (
    const [text, flags, width, precision, type] of args.scanned(1).matchAll(/[^%]+|%([-+ #0]*)(\d*)(?:\.(\d*))?(.?)/gs)
  ) {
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

const QUOTED: Readonly<Record<string, string>> = { "\r": "r", "\0": "000" };

function convert(args: Arguments, position: number, { flags, width, precision, type }: Conversion): string {
  const pad = (text: string): string => flags.includes("-") ? text.padEnd(width) : text.padStart(width);
  const padNumber = (prefix: string, digits: string, allowsZeros: boolean): string => {
    const hasZeros = allowsZeros && flags.includes("0") && !flags.includes("-");
    const text = pad(prefix + (hasZeros ? digits.padStart(width - prefix.length, "0") : digits));
    return "XEG".includes(type) ? text.toUpperCase() : text;
  };
  const signOf = (text: string): string =>
    text[0] === "-" ? "-" : flags.includes("+") ? "+" : flags.includes(" ") ? " " : "";
  if (type === "c") return pad(String.fromCharCode(args.int(position) & 0xff)).split("\0")[0];
  if (type === "q") meter.reserve(STRING_BYTES * args.string(position).length);
  if (type === "q") return `"${args.scanned(position).replace(/["\\\n\r\0]/g, (one) => `\\${QUOTED[one] ?? one}`)}"`;
  if (type === "s") {
    const text = args.string(position);
    return precision === undefined && text.length >= 100 ? text : pad(text.slice(0, precision).split("\0")[0]);
  }
  if (/[eEfgG]/.test(type)) {
    const text = formatDouble(args.number(position), precision ?? 6, type.toLowerCase(), flags.includes("#"));
    return padNumber(signOf(text), text.replace(/^-/, ""), /\d/.test(text));
  }
  if (!/[diouxX]/.test(type)) throw new LuaError(`invalid option '%${type}' to 'format'`);
  const [isSigned, radix] = ["di".includes(type), type === "o" ? 8 : "xX".includes(type) ? 16 : 10];
  const text = (isSigned ? BigInt(args.long(position)) : toUnsignedLong(args.number(position))).toString(radix);
  const digits = text.replace(/^[-0]/, "").padStart(precision ?? 1, "0");
  const base = radix === 16 && text !== "0" ? "0x" : radix === 8 && digits[0] !== "0" ? "0" : "";
  return padNumber(isSigned ? signOf(text) : flags.includes("#") ? base : "", digits, precision === undefined);
}
