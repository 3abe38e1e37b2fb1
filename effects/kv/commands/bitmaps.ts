// The Redis commands that treat a string as a bitmap. Bit 0 is the most significant bit of the first byte.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Args, Context, DataCommand } from "../engine/context.ts";
import { command, typedCommand } from "../engine/definition.ts";
import { fail, FAILURES, SYNTAX_ERROR } from "../engine/errors.ts";
import { integer, type RespReply, ZERO } from "../engine/reply.ts";
import { mapSteps, type Steps } from "../engine/steps.ts";
import { isWord } from "../engine/words.ts";
import { atLeast, int, isFirstKeyword, keyword, type Ranks, ranksOf } from "./parse.ts";
import { asResult } from "./replies.ts";
import { plainSet } from "./strings.ts";

/** A long loop yields after this many bytes, so that other tasks can run. */
const BYTES_PER_STEP = 4_096;
const BAD_OFFSET = "bit offset is not an integer or out of range";
/** The number of set bits in each byte value. */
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
    const byte = context.string(key)?.[offset >>> 3] ?? 0;
    return integer((byte >> (7 - offset % 8)) & 1);
  }),
  typedCommand(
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
    countBits,
  ),
  command(
    "BITPOS key bit [start [end [BYTE | BIT]]]",
    "2.8.7 O(N) readonly",
    "Finds the first set or clear bit",
    findBit,
  ),
  command(
    "BITOP <AND | OR | XOR | NOT> destkey key [key ...]",
    "2.6.0 O(N) write denyoom",
    "Combines values bitwise and stores the result",
    combineBitmaps,
  ),
];

function* countBits(context: Context, [key, ...rangeWords]: Args): Steps<RespReply> {
  const value = context.string(key);
  if (value === undefined) return ZERO;
  if (rangeWords.length === 1) fail(SYNTAX_ERROR);
  const [from, to] = bitRange(value, rangeWords, "bitcount");
  let count = 0;
  for (let at = from >>> 3; 8 * at < to; at++) {
    count += POPCOUNT[value[at] & maskOf(at, from, to)];
    if (at % BYTES_PER_STEP === 0) yield;
  }
  return integer(count);
}

function* findBit(context: Context, [key, bitWord, ...rangeWords]: Args): Steps<RespReply> {
  const bit = int(bitWord);
  if (bit !== 0 && bit !== 1) fail("The bit argument must be 1 or 0.");
  const value = context.string(key);
  if (value === undefined) return integer(bit === 1 ? -1 : 0);

  const [from, to] = bitRange(value, rangeWords, "bitpos");
  for (let at = from >>> 3; 8 * at < to; at++) {
    const matching = (bit === 1 ? value[at] : ~value[at]) & maskOf(at, from, to);
    if (matching !== 0) return integer(8 * at + leadingZerosOfByte(matching));
    if (at % BYTES_PER_STEP === 0) yield;
  }
  // Without an explicit end, the value counts as padded with zeros, so the first bit after it is clear.
  const isPadded = rangeWords.length < 2 && from < to;
  return integer(bit === 0 && isPadded ? to : -1);
}

function* combineBitmaps(context: Context, [operation, destination, ...keys]: Args): Steps<RespReply> {
  const combine = OPERATIONS.get(keyword(operation)) ?? fail(SYNTAX_ERROR);
  const isNot = isWord(operation, "not");
  if (isNot && keys.length > 1) fail("BITOP NOT must be called with a single source key.");

  const values = yield* mapSteps(keys, (key) => context.string(key) ?? NO_BYTES);
  const result = new Uint8Array(values.reduce((max, { length }) => Math.max(max, length), 0));
  context.space.journal.borrow(result.length);
  result.set(values[0]);
  // The result starts as the first value. `NOT` has no second operand, and inverts the result in a single pass.
  for (const value of isNot ? values : values.slice(1)) {
    context.space.journal.charge(result.length - value.length); // a shorter value is padded with zeros
    for (let at = 0; at < result.length; at++) {
      result[at] = combine(result[at], at < value.length ? value[at] : 0);
      if (at % BYTES_PER_STEP === 0) yield;
    }
  }

  if (result.length === 0) yield* context.apply({ type: "Delete", cf: "default", keys: [destination] });
  else yield* context.apply(plainSet(destination, result));
  return integer(result.length);
}

function leadingZerosOfByte(byte: number): number {
  return Math.clz32(byte) - 24;
}

function bitOffset(word: Bytes): number {
  const offset = atLeast(0, word, BAD_OFFSET);
  return offset <= 0xffff_ffff ? offset : fail(BAD_OFFSET);
}

/** Resolves `[start [end [BYTE | BIT]]]` to bit positions in `value`. */
function bitRange(value: Bytes, words: Args, name: "bitcount" | "bitpos"): Ranks {
  if (words.length > 3) fail(SYNTAX_ERROR);
  const [start = 0, end = -1] = words.slice(0, 2).map((word) => int(word));
  // In Redis, `BITCOUNT` compares negative indexes before it clamps them, and `BITPOS` does not.
  if (name === "bitcount" && start < 0 && start > end) return [0, 0];
  const isInBytes = words.length < 3 || isFirstKeyword(words[2], "byte", "bit");
  const bitsPerUnit = isInBytes ? 8 : 1;
  const length = value.length * 8 / bitsPerUnit;
  // Redis clamps an end before the first unit to the first unit, so such a range is not empty.
  const [from, to] = ranksOf(length, start, Math.max(end, -length));
  return [from * bitsPerUnit, to * bitsPerUnit];
}

/** The bits of byte `at` that lie in [from, to). */
function maskOf(at: number, from: number, to: number): number {
  const fromStart = 0xff >> Math.max(0, from - 8 * at);
  const untilEnd = 0xff00 >> Math.min(8, to - 8 * at);
  return fromStart & untilEnd;
}
