// Lua's `string` library, as in Lua 5.1. Positions count from 1, and from the end if they are negative. Patterns are
// matched by `pattern.ts`, and `string.format` is in `format.ts`.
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
  typeOf,
} from "../arguments.ts";
import type { Interpreter } from "../interpreter.ts";
import { meter } from "../meter.ts";
import { Table, type Value } from "../table.ts";
import { format } from "./format.ts";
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
    find: (args) => find(args, "find"),
    match: (args) => find(args, "match"),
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

/** Whether a pattern has a special character. As in C, a NUL ends the pattern. */
const HAS_SPECIAL_CHARACTER = /^[^\0]*?[\^$*+?.([%-]/;

/** `string.find` returns the match's positions and its captures, and `string.match` only the captures. */
function find(args: Arguments, name: "find" | "match"): Results {
  const withPositions = name === "find";
  const text = args.string(1);
  const pattern = args.scanned(2);
  const from = Math.min(Math.max(0, absolute(args.long(3, 1), text) - 1), text.length);
  if (withPositions && (isTruthy(args.optional(4)) || !HAS_SPECIAL_CHARACTER.test(pattern))) {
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

/** `string.gsub`. `index` is a Lua function that looks a key up in a table. */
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
    count++;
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

/** Appends a replacement template, in which `%0` to `%9` stand for `captures`. */
function expand(template: string, captures: readonly Value[], result: TextBuilder): void {
  let from = 0;
  for (let at = template.indexOf("%"); at >= 0; at = template.indexOf("%", from)) {
    const escaped = template[at + 1] ?? "\0";
    const part = /\d/.test(escaped) ? toText(captures[Number(escaped)]) : escaped;
    if (part === undefined) throw new LuaError("invalid capture index");
    result.add(template.slice(from, at) + part);
    from = at + 2;
  }
  result.add(template.slice(from));
}
