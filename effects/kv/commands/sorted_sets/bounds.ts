// Resolves the bounds of a range of a sorted set to ranks in the tree that is ordered by score.
//
// A bound is a rank, a score such as `5`, `(5` or `-inf`, or a member such as `[a`, `(a`, `-` or `+`. `(` excludes the
// bound.
import type { Bytes } from "../../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../../base/bytes.ts";
import type { Args, Collection, Context } from "../../engine/context.ts";
import { asLatin1 } from "../../engine/words.ts";
import { parseDouble } from "../../engine/doubles.ts";
import { fail } from "../../engine/errors.ts";
import type { Tree } from "../../machine/tree.ts";
import { int, type Ranks, ranksOf } from "../parse.ts";
import { orderKey, orderKeyAfter, SCORE_BYTES } from "./scores.ts";

export type RangeKind = "rank" | "score" | "lex";

/** Resolves a range to ranks. It parses the bounds before it looks at the key, so that errors come in Redis' order. */
export function locate(context: Context, kind: RangeKind, [key, min, max]: Args): { zset: Collection; ranks: Ranks } {
  if (kind === "rank") {
    const start = int(min);
    const stop = int(max);
    const zset = context.find(key, "zset");
    return { zset, ranks: ranksOf(zset.size, start, stop) };
  }
  const parse = kind === "score" ? scoreBound : lexBound;
  const lower = parse(min, "min");
  const upper = parse(max, "max");
  const zset = context.find(key, "zset");
  if (!zset.exists) return { zset, ranks: [0, 0] };
  const from = lower(zset.secondary);
  return { zset, ranks: [from, Math.max(from, upper(zset.secondary))] };
}

/** A parsed bound. It finds the rank at which the range begins or ends, in the tree that is ordered by score. */
type Bound = (order: Tree) => number;

/** Whether the range begins or ends before the members that equal the bound, as opposed to after them. */
function isBeforeEqualMembers(side: "min" | "max", isExclusive: boolean): boolean {
  return side === "min" ? !isExclusive : isExclusive;
}

function scoreBound(word: Bytes, side: "min" | "max"): Bound {
  const bound = asLatin1(word);
  const isExclusive = bound[0] === "(";
  const digits = isExclusive ? bound.slice(1) : bound;
  // Like `strtod` in Redis, this reads an empty bound as 0, and skips leading spaces.
  const score = digits === "" ? 0 : parseDouble(digits.trimStart());
  if (score === undefined || Number.isNaN(score)) fail("min or max is not a float");
  return (order) => order.rank(isBeforeEqualMembers(side, isExclusive) ? orderKey(score) : orderKeyAfter(score));
}

/** As in Redis, the result is only defined if the order by score is also lexicographic. */
function lexBound(word: Bytes, side: "min" | "max"): Bound {
  const marker = asLatin1(word, 1);
  if (word.length === 1 && "+-".includes(marker)) return ({ size }) => marker === "+" ? size : 0;
  if (marker !== "(" && marker !== "[") fail("min or max not valid string range item");
  // Appending a zero byte gives the smallest string that sorts after the bound.
  const padding = new Uint8Array(isBeforeEqualMembers(side, marker === "(") ? 0 : 1);
  const member = concatBytes([word.subarray(1), padding]);
  return (order) => rankOfMember(order, member);
}

/** The rank of the first member that does not sort before `member`, by a binary search that ignores the scores. */
function rankOfMember(order: Tree, member: Bytes): number {
  let low = 0;
  let high = order.size;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (compareBytes(order.at(middle).key.subarray(SCORE_BYTES), member) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
