// Sorted sets: ranges by rank, score and member.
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

/** What a command's name does not preset comes from its options. */
function range(preset: { kind?: RangeKind; isReversed?: boolean; stores?: boolean }): Handler {
  return function* (context, args) {
    const [key, start, stop, ...words] = preset.stores ? args.slice(1) : args;
    let { kind, isReversed } = preset;
    let offset = 0;
    let count = -1;
    let withScores = false;
    parseOptions(words, {
      withscores: !preset.stores && (() => withScores = true),
      limit: (first, length) => {
        offset = int(first);
        count = int(length);
      },
      rev: () => isReversed = isReversed === undefined || fail(SYNTAX_ERROR),
      byscore: () => kind = kind === undefined ? "score" : fail(SYNTAX_ERROR),
      bylex: () => kind = kind === undefined ? "lex" : fail(SYNTAX_ERROR),
    });
    kind ??= "rank";
    if (kind === "rank" && count !== -1) {
      fail("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    }
    if (kind === "lex" && withScores) fail("syntax error, WITHSCORES not supported in combination with BYLEX");
    let [zset, [from, to]] = locate(
      context,
      kind,
      isReversed && kind !== "rank" ? [key, stop, start] : [key, start, stop],
    );
    if (kind !== "rank") {
      const length = offset < 0 ? 0 : Math.min(to - from - offset, count < 0 ? Infinity : count);
      [from, to] = length <= 0
        ? [0, 0]
        : isReversed
        ? [to - offset - length, to - offset]
        : [from + offset, from + offset + length];
    } else if (isReversed) {
      const length = to - from;
      from = zset.size - to;
      to = from + length;
    }
    const members = yield* readRanks(zset, [from, to], isReversed);
    return yield* preset.stores
      ? storeScored(context, args[0], members, "zrangestore")
      : scoredReply(members, withScores);
  };
}

function countRange(kind: RangeKind): Handler {
  return (context, args) => {
    const [, [from, to]] = locate(context, kind, args);
    return integer(to - from);
  };
}

function removeRange(kind: RangeKind): Handler {
  return function* (context, args) {
    return integer((yield* takeRanks(...locate(context, kind, args), `zremrangeby${kind}`)).length);
  };
}

/** Parses the bounds before it looks at the key, so that errors come in Redis' order. */
function locate(context: Context, kind: RangeKind, [key, min, max]: Args): readonly [Collection, Ranks] {
  if (kind === "rank") {
    const start = int(min);
    const stop = int(max);
    const zset = context.find(key, "zset");
    return [zset, ranksOf(zset.size, start, stop)];
  }
  const parse = kind === "score" ? scoreBound : lexBound;
  const lower = parse(min, false);
  const upper = parse(max, true);
  const zset = context.find(key, "zset");
  if (!zset.exists) return [zset, [0, 0]];
  const from = lower(zset.secondary);
  return [zset, [from, Math.max(from, upper(zset.secondary))]];
}

function scoreBound(word: Bytes, isUpper: boolean): (order: Tree) => number {
  const bound = asLatin1(word);
  const isExclusive = bound[0] === "(";
  const score = parseDouble((bound.slice(isExclusive ? 1 : 0) || "0").trimStart()) ?? NaN;
  if (Number.isNaN(score)) fail("min or max is not a float");
  return (order) => order.rank(isExclusive === isUpper ? orderKey(score) : orderKeyAfter(score));
}

/** As in Redis, the result is only defined if the order by score is also lexicographic. */
function lexBound(word: Bytes, isUpper: boolean): (order: Tree) => number {
  const marker = asLatin1(word, 1);
  if (word.length === 1 && "+-".includes(marker)) return ({ size }) => marker === "+" ? size : 0;
  if (marker !== "(" && marker !== "[") fail("min or max not valid string range item");
  const member = concatBytes([word.subarray(1), new Uint8Array((marker === "(") === isUpper ? 0 : 1)]);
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
