// Strings as bitmaps. Bit 0 is the most significant bit of the first byte.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Args, DataCommand } from "../engine/context.ts";
import { command, typed } from "../engine/definition.ts";
import { fail, FAILURES, SYNTAX_ERROR } from "../engine/errors.ts";
import { integer, ZERO } from "../engine/reply.ts";
import { mapSteps } from "../engine/steps.ts";
import { isWord } from "../engine/words.ts";
import { atLeast, either, int, keyword, type Ranks, ranksOf } from "./parse.ts";
import { asResult } from "./replies.ts";
import { plainSet } from "./strings.ts";

const BYTES_PER_STEP = 4_096;
const BAD_OFFSET = "bit offset is not an integer or out of range";
const POPCOUNT = Uint8Array.from({ length: 256 }, (_, byte) => byte.toString(2).replaceAll("0", "").length);
const OPERATIONS = new Map<string, (a: number, b: number) => number>([
  ["and", (a, b) => a & b],
  ["or", (a, b) => a | b],
  ["xor", (a, b) => a ^ b],
  ["not", (a) => ~a],
]);

export const BITMAP_COMMANDS: readonly DataCommand[] = [
  command("GETBIT key offset", "2.2.0 O(1) readonly fast", "Returns a bit", (context, [key, position]) => {
    const offset = bitOffset(position);
    return integer((context.string(key)?.[offset >>> 3] ?? 0) >> 7 - offset % 8 & 1);
  }),
  typed(
    "SETBIT key offset value",
    "2.2.0 O(1) write denyoom",
    "Sets a bit and returns its old value",
    ([key, position, bit], limits) => {
      const offset = bitOffset(position);
      const on = isWord(bit, "1");
      if (!on && !isWord(bit, "0")) fail("bit is not an integer or out of range");
      if (offset >= 8 * limits.maxAppendedBytes) fail(FAILURES.TooLong);
      return { command: { type: "SetBit", cf: "default", key, offset, on }, reply: asResult };
    },
  ),
  command(
    "BITCOUNT key [start end [BYTE | BIT]]",
    "2.6.0 O(N) readonly",
    "Counts the set bits",
    function* (context, [key, ...words]) {
      const value = context.string(key);
      if (value === undefined) return ZERO;
      const [from, to] = words.length === 1 ? fail(SYNTAX_ERROR) : bitRange(value, words, true);
      let count = 0;
      for (let at = from >>> 3; 8 * at < to; at++) {
        count += POPCOUNT[value[at] & maskOf(at, from, to)];
        if (at % BYTES_PER_STEP === 0) yield;
      }
      return integer(count);
    },
  ),
  command(
    "BITPOS key bit [start [end [BYTE | BIT]]]",
    "2.8.7 O(N) readonly",
    "Finds the first set or clear bit",
    function* (context, [key, bit, ...words]) {
      const isSet = int(bit) === 1 || (int(bit) !== 0 && fail("The bit argument must be 1 or 0."));
      const value = context.string(key);
      if (value === undefined) return integer(isSet ? -1 : 0);
      const [from, to] = bitRange(value, words, false);
      for (let at = from >>> 3; 8 * at < to; at++) {
        const found = (isSet ? value[at] : ~value[at]) & maskOf(at, from, to);
        if (found !== 0) return integer(8 * at + Math.clz32(found) - 24);
        if (at % BYTES_PER_STEP === 0) yield;
      }
      // Without an explicit end, the value counts as padded with zeros.
      return integer(!isSet && words.length < 2 && from < to ? to : -1);
    },
  ),
  command(
    "BITOP <AND | OR | XOR | NOT> destkey key [key ...]",
    "2.6.0 O(N) write denyoom",
    "Combines values bitwise and stores the result",
    function* (context, [name, to, ...keys]) {
      const combine = OPERATIONS.get(keyword(name)) ?? fail(SYNTAX_ERROR);
      const isNot = isWord(name, "not");
      if (isNot && keys.length > 1) fail("BITOP NOT must be called with a single source key.");
      const values = yield* mapSteps(keys, (key) => context.string(key) ?? NO_BYTES);
      const result = new Uint8Array(values.reduce((max, { length }) => Math.max(max, length), 0));
      context.space.journal.borrow(result.length);
      result.set(values[0]);
      for (const value of isNot ? values : values.slice(1)) {
        context.space.journal.charge(result.length - value.length);
        for (let at = 0; at < result.length; at++) {
          result[at] = combine(result[at], at < value.length ? value[at] : 0);
          if (at % BYTES_PER_STEP === 0) yield;
        }
      }
      yield* context.apply(result.length === 0 ? { type: "Delete", cf: "default", keys: [to] } : plainSet(to, result));
      return integer(result.length);
    },
  ),
];

function bitOffset(word: Bytes): number {
  const offset = atLeast(0, word, BAD_OFFSET);
  return offset <= 0xffff_ffff ? offset : fail(BAD_OFFSET);
}

/** `BITCOUNT` compares negative indexes before it clamps them; `BITPOS` does not. */
function bitRange(value: Bytes, words: Args, comparesFirst: boolean): Ranks {
  if (words.length > 3) fail(SYNTAX_ERROR);
  const [start = 0, end = -1] = words.slice(0, 2).map((word) => int(word));
  if (comparesFirst && start < 0 && start > end) return [0, 0];
  const unit = words.length < 3 || either(words[2], "byte", "bit") ? 8 : 1;
  const length = value.length * 8 / unit;
  const [from, to] = ranksOf(length, start, Math.max(end, -length));
  return [from * unit, to * unit];
}

/** The bits of byte `at` that lie in [from, to). */
function maskOf(at: number, from: number, to: number): number {
  return 0xff >> Math.max(0, from - 8 * at) & 0xff00 >> Math.min(8, to - 8 * at);
}
