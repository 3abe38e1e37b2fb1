// Sorted sets: unions, intersections and differences. A plain set counts as having the score 1.
import { compareBytes } from "../../../base/bytes.ts";
import type { Args, Collection, Context, DataCommand, Handler } from "../../engine/context.ts";
import { command } from "../../engine/definition.ts";
import { fail, SYNTAX_ERROR } from "../../engine/errors.ts";
import { integer } from "../../engine/reply.ts";
import { mapSteps, sortSteps, type Steps } from "../../engine/steps.ts";
import { memberOf } from "../members.ts";
import { float, int, keyword } from "../parse.ts";
import { combineMembers, parseLimit, type SetOperation } from "../sets.ts";
import { decodeScore, type Scored, scoredReply, storeScored } from "./scores.ts";

const KEYS = "numkeys key [key ...]";
const WEIGHTED = `${KEYS} [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]`;

const sum = (a: number, b: number): number => a + b || 0;
const AGGREGATES = new Map([["sum", sum], ["min", (a, b) => b < a ? b : a], ["max", (a, b) => b > a ? b : a]]);

export const ALGEBRA_COMMANDS: readonly DataCommand[] = [
  command(
    `ZUNION ${WEIGHTED} [WITHSCORES]`,
    "6.2.0 O(N) readonly movablekeys",
    "Returns the union of sorted sets",
    combined("union"),
  ),
  command(
    `ZINTER ${WEIGHTED} [WITHSCORES]`,
    "6.2.0 O(N*K) readonly movablekeys",
    "Returns the intersection of sorted sets",
    combined("inter"),
  ),
  command(
    `ZDIFF ${KEYS} [WITHSCORES]`,
    "6.2.0 O(L+(N-K)log(N)) readonly movablekeys",
    "Returns the difference of sorted sets",
    combined("diff"),
  ),
  command(
    `ZUNIONSTORE destination ${WEIGHTED}`,
    "2.0.0 O(N) write denyoom movablekeys",
    "Stores the union of sorted sets",
    combined("union", true),
  ),
  command(
    `ZINTERSTORE destination ${WEIGHTED}`,
    "2.0.0 O(N*K) write denyoom movablekeys",
    "Stores the intersection of sorted sets",
    combined("inter", true),
  ),
  command(
    `ZDIFFSTORE destination ${KEYS}`,
    "6.2.0 O(L+(N-K)log(N)) write denyoom movablekeys",
    "Stores the difference of sorted sets",
    combined("diff", true),
  ),
  command(
    `ZINTERCARD ${KEYS} [LIMIT limit]`,
    "7.0.0 O(N*K) readonly movablekeys",
    "Returns the size of an intersection",
    function* (context, args) {
      const sources = yield* sourcesOf(context, args, "zintercard");
      return integer((yield* combineMembers("inter", sources, parseLimit(args.slice(1 + sources.length)))).length);
    },
  ),
];

function sourcesOf(context: Context, [numkeys, ...rest]: Args, name: string): Steps<Collection[]> {
  const count = int(numkeys);
  if (count < 1) fail(`at least 1 input key is needed for '${name}' command`);
  if (count > rest.length) fail(SYNTAX_ERROR);
  return mapSteps(
    rest.slice(0, count),
    (key) => context.find(key, context.space.describe(key)?.type === "set" ? "set" : "zset"),
  );
}

function combined(operation: SetOperation, stores = false): Handler {
  const name = `z${operation}${stores ? "store" : ""}`;
  return function* (context, args) {
    const sources = yield* sourcesOf(context, stores ? args.slice(1) : args, name);
    let weights = sources.map(() => 1);
    let aggregate = sum;
    let withScores = false;
    for (let at = sources.length + (stores ? 2 : 1); at < args.length;) {
      const option = keyword(args[at++]);
      if (option === "withscores" && !stores) withScores = true;
      else if (option === "aggregate" && operation !== "diff") {
        aggregate = AGGREGATES.get(keyword(args[at++])) ?? fail(SYNTAX_ERROR);
      } else if (option !== "weights" || operation === "diff" || at + sources.length > args.length) fail(SYNTAX_ERROR);
      else weights = sources.map(() => float(args[at++], "weight value is not a float"));
    }
    // Redis adds the smallest input first, which affects rounding.
    const inputs = sources.map(({ size, tree }, i) => ({ size, tree, weight: weights[i] })).sort((a, b) =>
      a.size - b.size
    );
    const members = yield* mapSteps(yield* combineMembers(operation, sources), (item): Scored => {
      let score: number | undefined;
      for (const { tree, weight } of inputs) {
        const stored = tree.get(item.key);
        if (stored === undefined) continue;
        const weighted = weight * (stored.length === 0 ? 1 : decodeScore(stored));
        const orZero = Number.isNaN(weighted) ? 0 : weighted;
        score = score === undefined ? orZero : aggregate(score, operation === "inter" ? weighted : orZero);
      }
      return { member: memberOf(item), score: score ?? 0 };
    });
    if (stores) return yield* storeScored(context, args[0], members, name);
    return yield* scoredReply(
      yield* sortSteps(members, (a, b) => a.score - b.score || compareBytes(a.member, b.member)),
      withScores,
    );
  };
}
