// The Redis commands that add, look up and pop the members of sorted sets. `scores.ts` describes how a sorted set is
// stored.
import type { Bytes } from "../../../../core/entry.ts";
import { compareBytes } from "../../../base/bytes.ts";
import type { Args, Collection, Context, DataCommand, Handler } from "../../engine/context.ts";
import { command } from "../../engine/definition.ts";
import { fail, SYNTAX_ERROR } from "../../engine/errors.ts";
import { bulk, double, integer, list, NIL, NO_LIST, type RespReply } from "../../engine/reply.ts";
import { countSteps, mapSteps, type Steps } from "../../engine/steps.ts";
import {
  cardinality,
  MAX_COMPACT_ZSET,
  memberKey,
  memberOf,
  type Members,
  randomMembers,
  replyAffected,
  scanMembers,
} from "../members.ts";
import { atLeast, parseMultiPop, type Ranks, timeout } from "../parse.ts";
import { decodeScore, orderKey, type Scored, scoredReply, scoreOf, takeRanks, withScore } from "./scores.ts";
import { add } from "./add.ts";

type End = "min" | "max";

const ZSET: Members = {
  type: "zset",
  compact: ({ size, tree }) =>
    size > MAX_COMPACT_ZSET
      ? undefined
      : [...tree.items()].sort((a, b) => compareBytes(a.value, b.value) || compareBytes(memberOf(a), memberOf(b))),
  replies: (item) => withScore({ member: memberOf(item), score: decodeScore(item.value) }),
};

export const SORTED_SET_COMMANDS: readonly DataCommand[] = [
  command(
    "ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
    "1.2.0 O(log(N)) write denyoom fast",
    "Adds members or updates their scores",
    (context, args) => add(context, args, []),
  ),
  command(
    "ZINCRBY key increment member",
    "1.2.0 O(log(N)) write denyoom fast",
    "Increments a score",
    (context, args) => add(context, args, ["incr"]),
  ),
  command(
    "ZREM key member [member ...]",
    "1.2.0 O(M*log(N)) write fast",
    "Removes members",
    function* (context, [key, ...members]) {
      const zset = context.find(key, "zset");
      const removed = yield* countSteps(members, (member) => {
        const score = zset.tree.delete(memberKey(member));
        return score !== undefined && zset.secondary.delete(orderKey(decodeScore(score), member)) !== undefined;
      });
      return replyAffected(zset, "zrem", removed);
    },
  ),
  command("ZCARD key", "1.2.0 O(1) readonly fast", "Returns the number of members", cardinality("zset")),
  command(
    "ZSCORE key member",
    "1.2.0 O(1) readonly fast",
    "Returns a score",
    (context, [key, member]) => double(scoreOf(context.find(key, "zset"), member)),
  ),
  command(
    "ZMSCORE key member [member ...]",
    "6.2.0 O(N) readonly fast",
    "Returns several scores",
    function* (context, [key, ...members]) {
      const zset = context.find(key, "zset");
      return list(yield* mapSteps(members, (member) => double(scoreOf(zset, member))));
    },
  ),
  command(
    "ZRANK key member",
    "2.0.0 O(log(N)) readonly fast",
    "Returns a member's rank in ascending order",
    rankFrom("min"),
  ),
  command(
    "ZREVRANK key member",
    "2.0.0 O(log(N)) readonly fast",
    "Returns a member's rank in descending order",
    rankFrom("max"),
  ),
  command("ZPOPMIN key [count]", "5.0.0 O(log(N)*M) write fast", "Removes and returns the lowest members", pop("min")),
  command("ZPOPMAX key [count]", "5.0.0 O(log(N)*M) write fast", "Removes and returns the highest members", pop("max")),
  command(
    "BZPOPMIN key [key ...] timeout",
    "5.0.0 O(log(N)) write noscript blocking fast",
    "Waits for a member and pops the lowest",
    blockingPop("min"),
  ),
  command(
    "BZPOPMAX key [key ...] timeout",
    "5.0.0 O(log(N)) write noscript blocking fast",
    "Waits for a member and pops the highest",
    blockingPop("max"),
  ),
  command(
    "ZMPOP numkeys key [key ...] <MIN | MAX> [COUNT count]",
    "7.0.0 O(K) write movablekeys",
    "Pops from the first non-empty sorted set",
    popFromAny,
  ),
  command(
    "BZMPOP timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
    "7.0.0 O(K) write blocking movablekeys",
    "Waits for a non-empty sorted set and pops from it",
    (context, args) => popFromAny(context, args.slice(1), args[0]),
  ),
  command(
    "ZRANDMEMBER key [count [WITHSCORES]]",
    "6.2.0 O(N) readonly",
    "Returns random members",
    randomMembers(ZSET, "withscores"),
  ),
  command(
    "ZSCAN key cursor [MATCH pattern] [COUNT count]",
    "2.8.0 O(1) readonly",
    "Iterates over members and scores",
    scanMembers(ZSET),
  ),
];

function rankFrom(end: End): Handler {
  return (context, [key, member]) => {
    const zset = context.find(key, "zset");
    const score = scoreOf(zset, member);
    if (score === undefined) return NIL;
    const rank = zset.secondary.rank(orderKey(score, member));
    return integer(end === "min" ? rank : zset.size - 1 - rank);
  };
}

/** Removes up to `count` members from one end, and returns them, starting at that end. */
function take(zset: Collection, end: End, count: number): Steps<Scored[]> {
  const { size } = zset;
  const isReversed = end === "max";
  const ranks: Ranks = isReversed ? [Math.max(0, size - count), size] : [0, Math.min(count, size)];
  return takeRanks(zset, ranks, `zpop${end}`, isReversed);
}

function pop(end: End): Handler {
  return function* (context, [key, word, extra]) {
    if (extra !== undefined) fail(SYNTAX_ERROR);
    const count = word && atLeast(0, word);
    const members = yield* take(context.find(key, "zset"), end, count ?? 1);
    return count === undefined ? list(members.flatMap(withScore)) : yield* scoredReply(members, true);
  };
}

function blockingPop(end: End): Handler {
  return function* (context, args) {
    const timeoutMs = timeout(args[args.length - 1]);
    const zset = yield* context.firstOf(args.slice(0, -1), "zset");
    return zset === undefined
      ? context.block(timeoutMs)
      : list([bulk(zset.key), ...(yield* take(zset, end, 1)).flatMap(withScore)]);
  };
}

/** `ZMPOP`, or `BZMPOP` if a timeout in `seconds` is given. */
function* popFromAny(context: Context, args: Args, seconds?: Bytes): Steps<RespReply> {
  const { keys, isFirst, count } = parseMultiPop(args, "min", "max");
  const timeoutMs = seconds && timeout(seconds);
  const zset = yield* context.firstOf(keys, "zset");
  if (zset === undefined) return timeoutMs === undefined ? NO_LIST : context.block(timeoutMs);
  const members = yield* take(zset, isFirst ? "min" : "max", count);
  return list([bulk(zset.key), list(yield* mapSteps(members, (scored) => list(withScore(scored))))]);
}
