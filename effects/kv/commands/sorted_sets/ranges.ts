// The Redis commands that read, count, store and remove a range of a sorted set. A range is given by rank, by score or
// lexicographically. Each kind is first resolved to ranks in the tree that is ordered by score.
import type { Args, DataCommand, Handler } from "../../engine/context.ts";
import { command } from "../../engine/definition.ts";
import { fail, SYNTAX_ERROR } from "../../engine/errors.ts";
import { integer } from "../../engine/reply.ts";
import { int, parseOptions, type Ranks } from "../parse.ts";
import { readRanks, scoredReply, storeScored, takeRanks } from "./scores.ts";
import { locate, type RangeKind } from "./bounds.ts";

/** The default count of `LIMIT`. Redis also accepts it in a range by rank, which allows no other count. */
const NO_LIMIT = -1;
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
  let count = NO_LIMIT;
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
  if (kind === "rank" && count !== NO_LIMIT) {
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
