// The functions of Lua's `string` library that take a pattern: `find`, `match`, `gmatch` and `gsub`. Lua's positions
// count from 1 and include the end, while the matcher's count from 0 and exclude it.
import {
  type Arguments,
  BadArgument,
  isTruthy,
  LuaError,
  type Native,
  type Results,
  type Task,
  TextBuilder,
  toText,
  typeOf,
} from "../arguments.ts";
import { meter } from "../meter.ts";
import { Table, type Value } from "../table.ts";
import { Matcher, NO_MATCH } from "./pattern.ts";

/** Resolves a position that counts from the end. The result counts from 1, and is 0 before the start. */
export function absolute(position: number, text: string): number {
  return Math.max(0, position < 0 ? text.length + position + 1 : position);
}

/** The iterator that `string.gmatch` returns. Each call returns the captures of the next match. */
export function matchIterator(args: Arguments): Native {
  const text = args.string(1);
  const matcher = new Matcher(text, args.scanned(2));
  let next = 0;
  return () => {
    while (next <= text.length) {
      const start = next;
      const end = matcher.matchAt(start);
      // An empty or failed match also advances, by one character.
      next = Math.max(end, start + 1);
      if (end !== NO_MATCH) return matcher.captures(text.slice(start, end));
    }
    return [];
  };
}

/** Whether a pattern has a special character. As in C, a NUL ends the pattern. */
const HAS_SPECIAL_CHARACTER = /^[^\0]*?[\^$*+?.([%-]/;

/** `string.find` returns the match's positions and its captures, and `string.match` only the captures. */
export function find(args: Arguments, name: "find" | "match"): Results {
  const withPositions = name === "find";
  const text = args.string(1);
  const pattern = args.scanned(2);
  const from = Math.min(Math.max(0, absolute(args.long(3, 1), text) - 1), text.length);
  if (withPositions) {
    const isPlain = isTruthy(args.optional(4)) || !HAS_SPECIAL_CHARACTER.test(pattern);
    if (isPlain) return findPlain(text, pattern, from);
  }
  const isAnchored = pattern[0] === "^";
  const matcher = new Matcher(text, isAnchored ? pattern.slice(1) : pattern);
  const lastStart = isAnchored ? from : text.length;
  for (let start = from; start <= lastStart; start++) {
    const end = matcher.matchAt(start);
    if (end === NO_MATCH) continue;
    return withPositions ? [start + 1, end, ...matcher.captures()] : matcher.captures(text.slice(start, end));
  }
  return undefined;
}

function findPlain(text: string, part: string, from: number): Results {
  const at = text.indexOf(part, from);
  meter.scan((at < 0 ? text.length : at) - from);
  return at < 0 ? undefined : [at + 1, at + part.length];
}

/** `string.gsub`. `index` is a Lua function that looks a key up in a table. */
export function* substitute(args: Arguments, index: Value): Task {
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
  const lastStart = isAnchored ? 0 : text.length;
  let count = 0;
  // The end of the last match. The text up to here is already in the result.
  let copied = 0;
  for (let at = 0; count < max && at <= lastStart; at = Math.max(copied, at + 1)) {
    const end = matcher.matchAt(at);
    if (end === NO_MATCH) continue;
    const whole = text.slice(at, end);
    const captures = matcher.captures(whole);
    result.add(text.slice(copied, at));
    count++;
    copied = end;
    if (template !== undefined) {
      expand(template, [whole, ...captures], result);
    } else {
      // Yielding `[function, ...arguments]` calls a Lua function.
      const value = yield replacement instanceof Table ? [index, replacement, captures[0]] : [replacement, ...captures];
      result.add(replacementText(value, whole));
    }
    yield;
  }
  result.add(text.slice(copied));
  return [result.text, count];
}

/** The text for a value from a replacement function or table. nil and false keep the `original` match. */
function replacementText(value: Value, original: string): string {
  const text = isTruthy(value) ? toText(value) : original;
  if (text === undefined) throw new LuaError(`invalid replacement value (a ${typeOf(value)})`);
  return text;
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
