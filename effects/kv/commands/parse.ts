// Parsers for the arguments of Redis commands. A "word" is one argument, as bytes. On invalid input, each parser ends
// the command with the same error as Redis.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Args } from "../engine/context.ts";
import { asLatin1, parseSafe } from "../engine/words.ts";
import { parseDouble } from "../engine/doubles.ts";
import { fail, NOT_A_FLOAT, NOT_AN_INTEGER, SYNTAX_ERROR } from "../engine/errors.ts";
import type { ErrorReply } from "../engine/reply.ts";
import { isInt64, parseInt64 } from "../machine/int64.ts";
import type { Pair } from "../store/pair.ts";

/** Parses a signed 64-bit integer exactly. */
export function int64(word: Bytes, errorMessage: string | ErrorReply = NOT_AN_INTEGER): bigint {
  return O.toUndefined(parseInt64(word)) ?? fail(errorMessage);
}

/** A 64-bit integer, rounded to a double. That is exact enough for counts and positions. */
export function int(word: Bytes, errorMessage?: string): number {
  const small = parseSafe(word, 0, word.length);
  return Number.isNaN(small) ? Number(int64(word, errorMessage)) : small;
}

/** Parses an integer that must be at least `min`. */
export function atLeast(min: number, word: Bytes, errorMessage = "value is out of range, must be positive"): number {
  const value = int(word, errorMessage);
  return value >= min ? value : fail(errorMessage);
}

/** Parses a 64-bit integer other than -2^63, which cannot be negated. */
export function symmetricInt(word: Bytes): number {
  const value = int64(word);
  return isInt64(-value)
    ? Number(value)
    : fail("value is out of range, value must between -9223372036854775807 and 9223372036854775807");
}

/** Parses a double. Like `strtod`, it rejects a number that overflows to infinity or underflows to zero. */
export function float(word: Bytes, errorMessage: string | ErrorReply = NOT_A_FLOAT): number {
  const small = parseSafe(word, 0, word.length);
  if (!Number.isNaN(small)) return small;
  const digits = asLatin1(word);
  const value = parseDouble(digits) ?? NaN;
  const hasUnderflowed = value === 0 && /^[^ep]*[1-9]/i.test(digits);
  const isInvalidOrOverflowed = !Number.isFinite(value) && !/inf/i.test(digits);
  return hasUnderflowed || isInvalidOrOverflowed ? fail(errorMessage) : value;
}

/** The timeout of a blocking command, converted from seconds to milliseconds. */
export function timeout(word: Bytes): number {
  const ms = Math.ceil(1_000 * float(word, "timeout is not a float or out of range"));
  if (ms < 0) return fail("timeout is negative");
  if (ms >= MAX_REDIS_TIMEOUT_MS) return fail("timeout is out of range");
  return Math.min(ms, MAX_MS) || 0; // turns -0 into 0
}

/** About 2^63, at which Redis' timeout overflows. */
const MAX_REDIS_TIMEOUT_MS = 9.2e18;

/** 2^52, about 140,000 years. Longer times are clamped, so that sums stay exact. */
export const MAX_MS = 0x10_0000_0000_0000;

/** A word in lowercase, for comparing with option names. */
export function keyword(word: Bytes | undefined): string {
  return word === undefined ? "" : asLatin1(word, 32).toLowerCase();
}

/** Returns true if `word` is the keyword `first`, and false if it is `second`. Any other word is a syntax error. */
export function isFirstKeyword(word: Bytes | undefined, first: string, second: string): boolean {
  const name = keyword(word);
  if (name !== first && name !== second) fail(SYNTAX_ERROR);
  return name === first;
}

/**
 * Parses options such as `COUNT 10 REV` from left to right. `handlers` has a function for each lowercase option name,
 * which receives as many of the following words as it declares parameters. `false` disables an option.
 */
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

/** Groups words in twos. An odd number fails with `errorMessage`. */
export function inPairs(words: Args, errorMessage: ErrorReply): Pair[] {
  if (words.length % 2 !== 0) fail(errorMessage);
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

/** Like `ranksOf`, for the bytes of a string. As in Redis, an `end` before the first byte selects that byte. */
export function offsetsOf(length: number, start: number, end: number): Ranks {
  return start < 0 && end < 0 && start > end ? [0, 0] : ranksOf(length, start, Math.max(end, -length));
}

/** Parses `numkeys key [key ...] <first | second> [COUNT count]`. */
export function parseMultiPop(
  [numkeys, ...rest]: Args,
  first: string,
  second: string,
): { keys: Args; isFirst: boolean; count: number } {
  const keyCount = atLeast(1, numkeys, "numkeys should be greater than 0");
  const isFirst = isFirstKeyword(rest[keyCount], first, second);
  let count: number | undefined;
  parseOptions(rest.slice(keyCount + 1), {
    count(word) {
      if (count !== undefined) fail(SYNTAX_ERROR);
      count = atLeast(1, word, "count should be greater than 0");
    },
  });
  return { keys: rest.slice(0, keyCount), isFirst, count: count ?? 1 };
}
