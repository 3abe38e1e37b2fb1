// The Redis command `LCS`, which finds the longest common subsequence of two strings by dynamic programming.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { Args, Context, DataCommand } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { fail } from "../engine/errors.ts";
import { bulk, integer, list, map, type RespReply, text } from "../engine/reply.ts";
import type { Steps } from "../engine/steps.ts";
import { int, parseOptions } from "./parse.ts";

/** The maximum product of the two lengths. */
const MAX_CELLS = 1 << 22;

/** The table is filled in steps of this many cells, so that other tasks can run. */
const CELLS_PER_STEP = 1_021;

/** A contiguous part of the subsequence, and where it starts in each of the two values. */
interface Match {
  readonly startInA: number;
  readonly startInB: number;
  readonly length: number;
}

interface LcsOptions {
  onlyLength: boolean;
  withIndexes: boolean;
  withMatchLengths: boolean;
  minMatchLength: number;
}

export const LCS: DataCommand = command(
  "LCS key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]",
  "7.0.0 O(N*M) readonly",
  "Finds the longest common subsequence",
  function* (context, [keyA, keyB, ...words]) {
    const a = readString(context, keyA);
    const b = readString(context, keyB);
    const options = parseLcsOptions(words);
    if (a.length * b.length > MAX_CELLS) {
      fail(`the values are too long for LCS: the product of their lengths is above ${MAX_CELLS}`);
    }

    const matches = traceMatches(a, b, yield* fillTable(a, b));
    const parts = matches.map(({ startInA, length }) => a.subarray(startInA, startInA + length));
    const subsequence = concatBytes(parts.reverse());
    if (options.onlyLength) return integer(subsequence.length);
    if (!options.withIndexes) return bulk(subsequence);

    const ranges = matches
      .filter(({ length }) => length >= options.minMatchLength)
      .map((match) => matchReply(match, options));
    return map([text("matches"), list(ranges), text("len"), integer(subsequence.length)]);
  },
);

function readString(context: Context, key: Bytes): Bytes {
  if (context.space.isCollection("default", key)) fail("The specified keys must contain string values");
  return context.string(key) ?? NO_BYTES;
}

function parseLcsOptions(words: Args): LcsOptions {
  const options: LcsOptions = { onlyLength: false, withIndexes: false, withMatchLengths: false, minMatchLength: 0 };
  parseOptions(words, {
    len: () => options.onlyLength = true,
    idx: () => options.withIndexes = true,
    withmatchlen: () => options.withMatchLengths = true,
    minmatchlen: (word) => options.minMatchLength = int(word),
  });
  if (options.onlyLength && options.withIndexes) fail("If you want both the length and indexes, please just use IDX.");
  return options;
}

function matchReply({ startInA, startInB, length }: Match, options: LcsOptions): RespReply {
  const items = [startInA, startInB].map((start) => list([integer(start), integer(start + length - 1)]));
  if (options.withMatchLengths) items.push(integer(length));
  return list(items);
}

/**
 * Returns a table in row-major order. Row `i`, column `j` is the length of the longest common subsequence of the first
 * `i` bytes of `a` and the first `j` bytes of `b`.
 */
function* fillTable(a: Bytes, b: Bytes): Steps<Uint16Array> {
  const width = b.length + 1;
  const lengths = new Uint16Array((a.length + 1) * width);
  for (let i = 1; i <= a.length; i++) {
    for (let j = 1; j <= b.length; j++) {
      const at = i * width + j;
      lengths[at] = a[i - 1] === b[j - 1]
        ? lengths[at - width - 1] + 1
        : Math.max(lengths[at - width], lengths[at - 1]);
      if (at % CELLS_PER_STEP === 0) yield;
    }
  }
  return lengths;
}

/** Walks back through the table. The last match comes first, as in Redis. */
function traceMatches(a: Bytes, b: Bytes, lengths: Uint16Array): readonly Match[] {
  const width = b.length + 1;
  const matches: Match[] = [];
  let i = a.length;
  let j = b.length;
  while (i > 0 && j > 0) {
    let length = 0;
    for (; i > 0 && j > 0 && a[i - 1] === b[j - 1]; i--, j--) length++;
    if (length > 0) matches.push({ startInA: i, startInB: j, length });
    else if (lengths[(i - 1) * width + j] > lengths[i * width + j - 1]) i--;
    else j--;
  }
  return matches;
}
