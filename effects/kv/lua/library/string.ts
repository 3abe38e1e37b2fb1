// Lua's `string` library.
import { asLatin1, formatDouble, fromLatin1, toLower } from "../../engine/words.ts";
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

export function stringLibrary<State>(lua: Interpreter<State>): Library {
  // Indexing in Lua honors `__index`.
  const index = lua.compile("local table, key = ... return table[key]", "=gsub");
  const gmatch: Native = (args) => {
    const text = args.string(1);
    const matcher = new Matcher(text, args.scanned(2));
    let next = 0;
    return lua.native(() => {
      while (next <= text.length) {
        const start = next;
        const end = matcher.matchAt(next);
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
      const text = args.string(1);
      const count = Math.max(0, args.int(2));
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
  const text = args.string(1);
  const pattern = args.scanned(2);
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
  const text = args.string(1);
  const pattern = args.scanned(2);
  const replacement = args.optional(3);
  const max = args.int(4, text.length + 1);
  const template = toText(replacement);
  if (template === undefined && !["function", "table"].includes(typeOf(replacement))) {
    throw new BadArgument(3, "string/function/table expected");
  }
  const isAnchored = pattern[0] === "^";
  const matcher = new Matcher(text, isAnchored ? pattern.slice(1) : pattern);
  const result = new TextBuilder();
  let count = 0;
  let copied = 0;
  for (let at = 0; count < max && at <= (isAnchored ? 0 : text.length); at = Math.max(copied, at + 1)) {
    const end = matcher.matchAt(at);
    if (end < 0) continue;
    const whole = text.slice(at, end);
    const captures = matcher.captures(whole);
    result.add(text.slice(copied, at));
    count = count + 1;
    copied = end;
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
  const signOf = (text: string): string => {
    if (text[0] === "-") return "-";
    if (flags.includes("+")) return "+";
    return flags.includes(" ") ? " " : "";
  };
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
  const isSigned = "di".includes(type);
  const radix = type === "o" ? 8 : "xX".includes(type) ? 16 : 10;
  const text = (isSigned ? BigInt(args.long(position)) : toUnsignedLong(args.number(position))).toString(radix);
  const digits = text.replace(/^[-0]/, "").padStart(precision ?? 1, "0");
  const base = radix === 16 && text !== "0" ? "0x" : radix === 8 && digits[0] !== "0" ? "0" : "";
  const prefix = isSigned ? signOf(text) : flags.includes("#") ? base : "";
  return padNumber(prefix, digits, precision === undefined);
}

/** Special capture lengths. */
const OPEN = -1;
const POSITION = -2;
const MAX_CAPTURES = 32;
const MAX_DEPTH = 200;

const CLASSES = new Map(
  Object.entries({
    a: /[A-Za-z]/,
    c: /[^ -~\x80-\xff]/,
    d: /\d/,
    l: /[a-z]/,
    p: /[!-/:-@[-`{-~]/,
    s: /[\t-\r ]/,
    u: /[A-Z]/,
    w: /[A-Za-z\d]/,
    x: /[A-Fa-f\d]/,
    z: /\0/,
  }).flatMap(([name, members]) => {
    const has = Array.from({ length: 256 }, (_, code) => members.test(String.fromCharCode(code)));
    return [[name, has], [name.toUpperCase(), has.map((is) => !is)]] as const;
  }),
);

/** Matches Lua 5.1 patterns. Every step of backtracking is metered. */
class Matcher {
  readonly #text: string;
  readonly #pattern: string;
  readonly #captures: { readonly start: number; length: number }[] = [];

  constructor(text: string, pattern: string) {
    this.#text = text;
    [this.#pattern] = pattern.split("\0", 1);
  }

  /** The end of the match that begins at `start`, or -1. */
  matchAt(start: number): number {
    this.#captures.length = 0;
    return this.#match(start, 0, 0);
  }

  /** The captures of the last match, or `whole` if the pattern has none. */
  captures(whole?: string): Value[] {
    if (this.#captures.length === 0) return whole === undefined ? [] : [whole];
    return this.#captures.map(({ start, length }) => {
      if (length === OPEN) throw new LuaError("unfinished capture");
      return length === POSITION ? start + 1 : this.#text.slice(start, start + length);
    });
  }

  #match(at: number, p: number, depth: number): number {
    const text = this.#text;
    const pattern = this.#pattern;
    if (depth++ > MAX_DEPTH) throw new LuaError("pattern too complex");
    while (p < pattern.length && at >= 0) {
      meter.scan(8);
      const symbol = pattern[p];
      const escaped = symbol === "%" ? pattern[p + 1] : "";
      if (symbol === "(" || symbol === ")") return this.#capture(at, p, depth);
      if (symbol === "$" && p + 1 === pattern.length) return at === text.length ? at : -1;
      if (escaped === "b") {
        at = this.#balanced(at, p + 2);
        p = p + 4;
      } else if (escaped >= "0" && escaped <= "9") {
        at = this.#backReference(at, Number(escaped));
        p = p + 2;
      } else if (escaped === "f") {
        p += 2;
        if (pattern[p] !== "[") throw new LuaError("missing '[' after '%f' in pattern");
        const end = this.#itemEnd(p);
        if (this.#accepts(text[at - 1] ?? "\0", p, end) || !this.#accepts(text[at] ?? "\0", p, end)) return -1;
        p = end;
      } else {
        const end = this.#itemEnd(p);
        if (end < pattern.length && "?*+-".includes(pattern[end])) return this.#repeat(at, p, end, depth);
        if (!this.#accepts(text[at++], p, end)) return -1;
        p = end;
      }
    }
    return at;
  }

  #repeat(at: number, p: number, end: number, depth: number): number {
    const quantifier = this.#pattern[end];
    let result = -1;
    if (quantifier === "-") {
      while ((result = this.#match(at, end + 1, depth)) < 0 && this.#accepts(this.#text[at++], p, end));
      return result;
    }
    let count = 0;
    while ((quantifier !== "?" || count === 0) && this.#accepts(this.#text[at + count], p, end)) count++;
    for (; result < 0 && count >= (quantifier === "+" ? 1 : 0); count--) {
      result = this.#match(at + count, end + 1, depth);
    }
    return result;
  }

  #capture(at: number, p: number, depth: number): number {
    if (this.#pattern[p] === "(") {
      const isPosition = this.#pattern[p + 1] === ")";
      this.#captures.push({ start: at, length: isPosition ? POSITION : OPEN });
      if (this.#captures.length > MAX_CAPTURES) {
        throw new LuaError("too many captures");
      }
      const result = this.#match(at, p + (isPosition ? 2 : 1), depth);
      if (result < 0) this.#captures.pop();
      return result;
    }
    const open = this.#captures.findLast(({ length }) => length === OPEN);
    if (open === undefined) throw new LuaError("invalid pattern capture");
    open.length = at - open.start;
    const result = this.#match(at, p + 1, depth);
    if (result < 0) open.length = OPEN;
    return result;
  }

  #balanced(at: number, p: number): number {
    if (p + 1 >= this.#pattern.length) throw new LuaError("unbalanced pattern");
    if (this.#text[at] !== this.#pattern[p]) return -1;
    for (let open = 1; ++at < this.#text.length; meter.scan(2)) {
      if (this.#text[at] === this.#pattern[p + 1]) open--;
      else if (this.#text[at] === this.#pattern[p]) open++;
      if (open === 0) return at + 1;
    }
    return -1;
  }

  #backReference(at: number, index: number): number {
    const { start, length } = this.#captures[index - 1] ?? { start: 0, length: OPEN };
    if (length === OPEN) throw new LuaError("invalid capture index");
    if (length === POSITION) return -1;
    meter.scan(length);
    return this.#text.startsWith(this.#text.slice(start, start + length), at) ? at + length : -1;
  }

  /** The end of the single-character item at `p`. */
  #itemEnd(p: number): number {
    const pattern = this.#pattern;
    if (pattern[p] === "%" && p + 1 === pattern.length) throw new LuaError("malformed pattern (ends with '%')");
    if (pattern[p] !== "[") return p + (pattern[p] === "%" ? 2 : 1);
    p += pattern[p + 1] === "^" ? 2 : 1;
    do {
      if (p >= pattern.length) throw new LuaError("malformed pattern (missing ']')");
      p += pattern[p] === "%" ? 2 : 1;
    } while (pattern[p] !== "]");
    return p + 1;
  }

  #accepts(character: string | undefined, p: number, end: number): boolean {
    const pattern = this.#pattern;
    meter.scan(4 + end - p);
    if (character === undefined) return false;
    if (pattern[p] === "%") return isInClass(character, pattern[p + 1]);
    if (pattern[p] !== "[") return pattern[p] === "." || pattern[p] === character;
    const isNegated = pattern[p + 1] === "^";
    for (p += isNegated ? 2 : 1; p < end - 1; p++) {
      const low = pattern[p];
      if (low === "%") {
        if (isInClass(character, pattern[++p])) return !isNegated;
        continue;
      }
      if (pattern[p + 1] === "-" && p + 2 < end - 1) p += 2;
      if (low <= character && character <= pattern[p]) return !isNegated;
    }
    return isNegated;
  }
}

function isInClass(character: string, name: string): boolean {
  return CLASSES.get(name)?.[character.charCodeAt(0)] ?? character === name;
}
