// Argument parsers. Each fails the command with the error that Redis gives.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Args } from "../engine/context.ts";
import { asLatin1, parseDouble, parseSafe } from "../engine/words.ts";
import { fail, NOT_A_FLOAT, NOT_AN_INTEGER, SYNTAX_ERROR } from "../engine/errors.ts";
import type { ErrorReply } from "../engine/reply.ts";
import { isInt64, parseInt64 } from "../machine/int64.ts";
import type { Pair } from "../store/pair.ts";

export function int64(word: Bytes, otherwise: string | ErrorReply = NOT_AN_INTEGER): bigint {
  return O.toUndefined(parseInt64(word)) ?? fail(otherwise);
}

/** A 64-bit integer, rounded to a double. That is exact enough for counts and positions. */
export function int(word: Bytes, otherwise?: string): number {
  const small = parseSafe(word, 0, word.length);
  return Number.isNaN(small) ? Number(int64(word, otherwise)) : small;
}

export function atLeast(min: number, word: Bytes, otherwise = "value is out of range, must be positive"): number {
  const value = int(word, otherwise);
  return value >= min ? value : fail(otherwise);
}

/** An integer whose negation is an integer too. */
export function symmetricInt(word: Bytes): number {
  const value = int64(word);
  return isInt64(-value)
    ? Number(value)
    : fail("value is out of range, value must between -9223372036854775807 and 9223372036854775807");
}

export function float(word: Bytes, otherwise: string | ErrorReply = NOT_A_FLOAT): number {
  const small = parseSafe(word, 0, word.length);
  if (!Number.isNaN(small)) return small;
  const digits = asLatin1(word);
  const value = parseDouble(digits) ?? NaN;
  const isOutOfRange = value === 0 ? /^[^ep]*[1-9]/i.test(digits) : !Number.isFinite(value) && !/inf/i.test(digits);
  return isOutOfRange ? fail(otherwise) : value;
}

/** The timeout of a blocking command, converted from seconds to milliseconds. */
export function timeout(word: Bytes): number {
  const ms = Math.ceil(1_000 * float(word, "timeout is not a float or out of range"));
  if (ms < 0) return fail("timeout is negative");
  return ms >= 9.2e18 ? fail("timeout is out of range") : Math.min(ms, MAX_MS) || 0;
}

/** 2^52, about 140,000 years. Longer times are clamped, so that sums stay exact. */
export const MAX_MS = 0x10_0000_0000_0000;

/** A word in lowercase, for comparing with option names. */
export function keyword(word: Bytes | undefined): string {
  return word === undefined ? "" : asLatin1(word, 32).toLowerCase();
}

/** Returns whether `word` is the first of two keywords. */
export function either(word: Bytes | undefined, first: string, second: string): boolean {
  return keyword(word) === first || (keyword(word) !== second && fail(SYNTAX_ERROR));
}

/** Parses options in order. Each handler receives as many words as it declares parameters. */
export function parseOptions(
  words: Args,
  handlers: Readonly<Record<string, ((...values: Bytes[]) => unknown) | false>>,
): void {
  for (let i = 0; i < words.length;) {
    const name = keyword(words[i++]);
    const handler = Object.hasOwn(handlers, name) && handlers[name];
    if (!handler || i + handler.length > words.length) fail(SYNTAX_ERROR);
    handler(...words.slice(i, i + handler.length));
    i += handler.length;
  }
}

/** Groups words in twos. An odd number fails with `otherwise`. */
export function inPairs(words: Args, otherwise: ErrorReply): Pair[] {
  if (words.length % 2 !== 0) fail(otherwise);
  const pairs: Pair[] = [];
  for (let i = 0; i < words.length; i += 2) pairs.push({ key: words[i], value: words[i + 1] });
  return pairs;
}

/** Ranks in [from, to). */
export type Ranks = readonly [from: number, to: number];

/** Resolves inclusive indexes, which count from the end if negative. */
export function ranksOf(size: number, start: number, stop: number): Ranks {
  const from = Math.min(size, Math.max(0, start < 0 ? size + start : start));
  return [from, Math.max(from, Math.min(size, (stop < 0 ? size + stop : stop) + 1))];
}

/** The same within a string, where an end before the first byte selects that byte. */
export function offsetsOf(length: number, start: number, end: number): Ranks {
  return start < 0 && end < 0 && start > end ? [0, 0] : ranksOf(length, start, Math.max(end, -length));
}

/** Parses `numkeys key [key ...] <first | second> [COUNT count]`. */
export function multiPop(
  [numkeys, ...rest]: Args,
  first: string,
  second: string,
): { keys: Args; isFirst: boolean; count: number } {
  const length = atLeast(1, numkeys, "numkeys should be greater than 0");
  const isFirst = either(rest[length], first, second);
  let count = 0;
  parseOptions(rest.slice(length + 1), {
    count: (word) => count = count > 0 ? fail(SYNTAX_ERROR) : atLeast(1, word, "count should be greater than 0"),
  });
  return { keys: rest.slice(0, length), isFirst, count: count || 1 };
}
