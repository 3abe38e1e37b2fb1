// The Redis commands that read, count, store and remove a range of a sorted set. A range is given by rank, by score or
// lexicographically. Each kind is first resolved to ranks in the tree that is ordered by score.
import type { Bytes } from "../../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../../base/bytes.ts";
import type { Args, Collection, Context, DataCommand, Handler } from "../../engine/context.ts";
import { command } from "../../engine/definition.ts";
import { asLatin1, parseDouble } from "../../engine/words.ts";
import { fail, SYNTAX_ERROR } from "../../engine/errors.ts";
import { integer } from "../../engine/reply.ts";
import type { Tree } from "../../machine/tree.ts";
import { int, parseOptions, type Ranks, ranksOf } from "../parse.ts";
import { orderKey, orderKeyAfter, readRanks, SCORE_BYTES, scoredReply, storeScored, takeRanks } from "./scores.ts";

type RangeKind = "rank" | "score" | "lex";

const LIMIT = "[LIMIT offset count]";

export const RANGE_COMMANDS: readonly DataCommand[] = [
  command(
    `ZRANGE key start stop [BYSCORE | BYLEX] [REV] ${LIMIT} [WITHSCORES]`,
    "1.2.0 O(log(N)+M) readonly",
    "Returns a range of members",
    range({}),
  ),
  command(
    `ZRANGESTORE destination source min max [BYSCORE | BYLEX] [REV] ${LIMIT}`,
    "6.2.0 O(log(N)+M) write denyoom",
    "Stores a range of members",
    range({ stores: true }),
  ),
  command(
    "ZREVRANGE key start stop [WITHSCORES]",
    "1.2.0 O(log(N)+M) readonly",
    "Returns a range by descending rank",
    range({ kind: "rank", isReversed: true }),
  ),
  command(
    `ZRANGEBYSCORE key min max [WITHSCORES] ${LIMIT}`,
    "1.0.5 O(log(N)+M) readonly",
    "Returns a range by score",
    range({ kind: "score", isReversed: false }),
  ),
  command(
    `ZREVRANGEBYSCORE key max min [WITHSCORES] ${LIMIT}`,
    "2.2.0 O(log(N)+M) readonly",
    "Returns a range by descending score",
    range({ kind: "score", isReversed: true }),
  ),
  command(
    `ZRANGEBYLEX key min max ${LIMIT}`,
    "2.8.9 O(log(N)+M) readonly",
    "Returns a lexicographic range",
    range({ kind: "lex", isReversed: false }),
  ),
  command(
    `ZREVRANGEBYLEX key max min ${LIMIT}`,
    "2.8.9 O(log(N)+M) readonly",
    "Returns a descending lexicographic range",
    range({ kind: "lex", isReversed: true }),
  ),
  command("ZCOUNT key min max", "2.0.0 O(log(N)) readonly fast", "Counts a range by score", countRange("score")),
  command("ZLEXCOUNT key min max", "2.8.9 O(log(N)) readonly fast", "Counts a lexicographic range", countRange("lex")),
  command("ZREMRANGEBYRANK key start stop", "2.0.0 O(log(N)+M) write", "Removes a range by rank", removeRange("rank")),
  command("ZREMRANGEBYSCORE key min max", "1.2.0 O(log(N)+M) write", "Removes a range by score", removeRange("score")),
  command("ZREMRANGEBYLEX key min max", "2.8.9 O(log(N)+M) write", "Removes a lexicographic range", removeRange("lex")),
];

/** What a command's name implies. If `kind` or `isReversed` is missing, the command's options may set it. */
interface RangePreset {
  readonly kind?: RangeKind;
  readonly isReversed?: boolean;
  readonly stores?: boolean;
}

interface RangeOptions {
  readonly kind: RangeKind;
  readonly isReversed: boolean;
  readonly offset: number;
  /** Negative for no limit. */
  readonly count: number;
  readonly withScores: boolean;
}

function range(preset: RangePreset): Handler {
  return function* (context, args) {
    const [key, start, stop, ...words] = preset.stores ? args.slice(1) : args;
    const options = parseRangeOptions(words, preset);
    const { isReversed, kind } = options;
    const isMaxFirst = isReversed && kind !== "rank";
    const { zset, ranks } = locate(context, kind, isMaxFirst ? [key, stop, start] : [key, start, stop]);
    const members = yield* readRanks(zset, selectRanks(ranks, zset.size, options), isReversed);
    if (preset.stores) return yield* storeScored(context, args[0], members, "zrangestore");
    return yield* scoredReply(members, options.withScores);
  };
}

function parseRangeOptions(words: Args, preset: RangePreset): RangeOptions {
  let { kind, isReversed } = preset;
  let offset = 0;
  let count = -1;
  let withScores = false;
  const setKind = (value: RangeKind): void => {
    if (kind !== undefined) fail(SYNTAX_ERROR);
    kind = value;
  };
  parseOptions(words, {
    withscores: !preset.stores && (() => withScores = true),
    limit: (offsetWord, countWord) => {
      offset = int(offsetWord);
      count = int(countWord);
    },
    rev: () => {
      if (isReversed !== undefined) fail(SYNTAX_ERROR);
      isReversed = true;
    },
    byscore: () => setKind("score"),
    bylex: () => setKind("lex"),
  });
  kind ??= "rank";
  if (kind === "rank" && count !== -1) {
    fail("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (kind === "lex" && withScores) fail("syntax error, WITHSCORES not supported in combination with BYLEX");
  return { kind, isReversed: isReversed ?? false, offset, count, withScores };
}

/** Applies `REV` and `LIMIT` to a located range of a sorted set with `size` members. The result is in ascending ranks. */
function selectRanks([from, to]: Ranks, size: number, { kind, isReversed, offset, count }: RangeOptions): Ranks {
  if (kind === "rank") return isReversed ? [size - to, size - from] : [from, to];
  const length = Math.min(to - from - offset, count < 0 ? Infinity : count);
  if (offset < 0 || length <= 0) return [0, 0];
  return isReversed ? [to - offset - length, to - offset] : [from + offset, from + offset + length];
}

function countRange(kind: RangeKind): Handler {
  return (context, args) => {
    const [from, to] = locate(context, kind, args).ranks;
    return integer(to - from);
  };
}

function removeRange(kind: RangeKind): Handler {
  return function* (context, args) {
    const { zset, ranks } = locate(context, kind, args);
    const removed = yield* takeRanks(zset, ranks, `zremrangeby${kind}`);
    return integer(removed.length);
  };
}

/** Resolves a range to ranks. It parses the bounds before it looks at the key, so that errors come in Redis' order. */
function locate(context: Context, kind: RangeKind, [key, min, max]: Args): { zset: Collection; ranks: Ranks } {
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
function cutsBefore(side: "min" | "max", isExclusive: boolean): boolean {
  return side === "min" ? !isExclusive : isExclusive;
}

function scoreBound(word: Bytes, side: "min" | "max"): Bound {
  const bound = asLatin1(word);
  const isExclusive = bound[0] === "(";
  const score = parseDouble((bound.slice(isExclusive ? 1 : 0) || "0").trimStart()) ?? NaN;
  if (Number.isNaN(score)) fail("min or max is not a float");
  return (order) => order.rank(cutsBefore(side, isExclusive) ? orderKey(score) : orderKeyAfter(score));
}

/** As in Redis, the result is only defined if the order by score is also lexicographic. */
function lexBound(word: Bytes, side: "min" | "max"): Bound {
  const marker = asLatin1(word, 1);
  if (word.length === 1 && "+-".includes(marker)) return ({ size }) => marker === "+" ? size : 0;
  if (marker !== "(" && marker !== "[") fail("min or max not valid string range item");
  // Appending a zero byte gives the smallest string that sorts after the bound.
  const padding = new Uint8Array(cutsBefore(side, marker === "(") ? 0 : 1);
  const member = concatBytes([word.subarray(1), padding]);
  return (order) => {
    let low = 0;
    for (let high = order.size; low < high;) {
      const middle = Math.floor((low + high) / 2);
      if (compareBytes(order.at(middle).key.subarray(SCORE_BYTES), member) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}
