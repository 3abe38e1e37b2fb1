// The longest common subsequence of two strings.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { DataCommand } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { fail } from "../engine/errors.ts";
import { bulk, integer, list, map, text } from "../engine/reply.ts";
import type { Steps } from "../engine/steps.ts";
import { int, parseOptions } from "./parse.ts";

/** The maximum product of the two lengths. */
const MAX_CELLS = 1 << 22;

/** A common substring and its offsets in the two values. */
interface Match {
  readonly offsets: readonly number[];
  readonly length: number;
}

export const LCS: DataCommand = command(
  "LCS key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]",
  "7.0.0 O(N*M) readonly",
  "Finds the longest common subsequence",
  function* (context, args) {
    const [a, b] = args.slice(0, 2).map((key) =>
      context.space.isCollection("default", key)
        ? fail("The specified keys must contain string values")
        : context.string(key) ?? NO_BYTES
    );
    const wanted = { len: false, idx: false, lengths: false, minLength: 0 };
    parseOptions(args.slice(2), {
      len: () => wanted.len = true,
      idx: () => wanted.idx = true,
      withmatchlen: () => wanted.lengths = true,
      minmatchlen: (word) => wanted.minLength = int(word),
    });
    if (wanted.len && wanted.idx) fail("If you want both the length and indexes, please just use IDX.");
    if (a.length * b.length > MAX_CELLS) {
      fail(
        `the values are too long for LCS: the product of their lengths is above ${MAX_CELLS}`,
      );
    }
    const matches = yield* findMatches(a, b);
    const common = concatBytes(matches.map(({ offsets: [at], length }) => a.subarray(at, at + length)).reverse());
    if (!wanted.idx) return wanted.len ? integer(common.length) : bulk(common);
    const ranges = matches.filter(({ length }) => length >= wanted.minLength).map(({ offsets, length }) =>
      list([
        ...offsets.map((at) => list([integer(at), integer(at + length - 1)])),
        ...wanted.lengths ? [integer(length)] : [],
      ])
    );
    return map([text("matches"), list(ranges), text("len"), integer(common.length)]);
  },
);

/** Returns the last match first, as Redis does. */
function* findMatches(a: Bytes, b: Bytes): Steps<readonly Match[]> {
  const width = b.length + 1;
  const lengths = new Uint16Array((a.length + 1) * width);
  for (let i = 1; i <= a.length; i++) {
    for (let j = 1, at = i * width + 1; j <= b.length; j++, at++) {
      lengths[at] = a[i - 1] === b[j - 1]
        ? lengths[at - width - 1] + 1
        : Math.max(lengths[at - width], lengths[at - 1]);
      if (at % 1_021 === 0) yield;
    }
  }
  const matches: Match[] = [];
  for (let i = a.length, j = b.length; i > 0 && j > 0;) {
    let length = 0;
    for (; i > 0 && j > 0 && a[i - 1] === b[j - 1]; i--, j--) length++;
    if (length > 0) matches.push({ offsets: [i, j], length });
    else if (lengths[(i - 1) * width + j] > lengths[i * width + j - 1]) i--;
    else j--;
  }
  return matches;
}
