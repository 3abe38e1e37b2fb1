// Lua's `string` library, as in Lua 5.1. Positions count from 1, and from the end if they are negative. The functions
// with patterns are in `string_search.ts`, and `string.format` is in `format.ts`.
import { asLatin1, fromLatin1, toLower } from "../../engine/words.ts";
import { type Arguments, BadArgument, type Library, LuaError, MAX_RESULTS, type Native } from "../arguments.ts";
import type { Interpreter } from "../interpreter.ts";
import { meter } from "../meter.ts";
import { format } from "./format.ts";
import { absolute, find, matchIterator, substitute } from "./string_search.ts";

export function stringLibrary<State>(lua: Interpreter<State>): Library {
  // `gsub` looks keys up through this Lua function, so that a replacement table's `__index` is honored.
  const index = lua.compile("local table, key = ... return table[key]", "=gsub");
  const gmatch: Native = (args) => lua.native(matchIterator(args));
  return {
    len: (args) => args.string(1).length,
    sub: (args) => substring(args.string(1), args.long(2), args.long(3, -1)),
    lower: (args) => asLatin1(bytesOf(args).map(toLower)),
    upper: (args) => asLatin1(bytesOf(args).map((byte) => byte >= 0x61 && byte <= 0x7a ? byte - 0x20 : byte)),
    reverse: (args) => asLatin1(bytesOf(args).reverse()),
    rep: repeat,
    byte: byteValues,
    char: fromByteValues,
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

function repeat(args: Arguments): string {
  const text = args.string(1);
  const count = Math.max(0, args.int(2));
  meter.checkLength(text.length * count);
  meter.allocate(text.length * count);
  return text.repeat(count);
}

/** `string.byte(text, first, last)`. By default, `last` is `first`. */
function byteValues(args: Arguments): number[] {
  const part = substring(args.string(1), args.long(2, 1), args.long(3, args.long(2, 1)));
  if (part.length + args.count > MAX_RESULTS) throw new LuaError("stack overflow (string slice too long)");
  return Array.from(part, (character) => character.charCodeAt(0));
}

/** `string.char(...)`. */
function fromByteValues(args: Arguments): string {
  meter.hold(args.count);
  return args.values.map((_, i) => {
    if (args.int(i + 1) >>> 8 !== 0) throw new BadArgument(i + 1, "invalid value");
    return String.fromCharCode(args.int(i + 1));
  }).join("");
}

/** The first argument as bytes, charged for a result of the same length. */
function bytesOf(args: Arguments): Uint8Array {
  const text = args.scanned(1);
  meter.hold(text.length);
  meter.reserve(2 * text.length);
  return fromLatin1(text);
}

function substring(text: string, first: number, last: number): string {
  const part = text.slice(Math.max(0, absolute(first, text) - 1), absolute(last, text));
  meter.allocate(part.length);
  return part;
}
