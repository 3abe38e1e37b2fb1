// The Redis commands for unions, intersections and differences of sorted sets. They also accept plain sets, whose
// members count as having the score 1.
import { compareBytes } from "../../../base/bytes.ts";
import type { Args, Collection, Context, DataCommand, Handler } from "../../engine/context.ts";
import { command } from "../../engine/definition.ts";
import { fail, SYNTAX_ERROR } from "../../engine/errors.ts";
import { integer } from "../../engine/reply.ts";
import { mapSteps, sortSteps, type Steps } from "../../engine/steps.ts";
import { memberOf } from "../members.ts";
import { float, int, keyword } from "../parse.ts";
import { combineMembers, parseLimit, type SetOperation } from "../set_operations.ts";
import { decodeScore, type Scored, scoredReply, storeScored } from "./scores.ts";

const KEYS = "numkeys key [key ...]";
const WEIGHTED = `${KEYS} [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]`;

type Aggregate = (a: number, b: number) => number;

/** As in Redis, the sum of opposite infinities is 0. */
const sum: Aggregate = (a, b) => a + b || 0;
const AGGREGATES = new Map<string, Aggregate>([
  ["sum", sum],
  ["min", (a, b) => b < a ? b : a],
  ["max", (a, b) => b > a ? b : a],
]);

export const ALGEBRA_COMMANDS: readonly DataCommand[] = [
  command(
    `ZUNION ${WEIGHTED} [WITHSCORES]`,
    "6.2.0 O(N) readonly movablekeys",
    "Returns the union of sorted sets",
    replyCombined("union"),
  ),
  command(
    `ZINTER ${WEIGHTED} [WITHSCORES]`,
    "6.2.0 O(N*K) readonly movablekeys",
    "Returns the intersection of sorted sets",
    replyCombined("inter"),
  ),
  command(
    `ZDIFF ${KEYS} [WITHSCORES]`,
    "6.2.0 O(L+(N-K)log(N)) readonly movablekeys",
    "Returns the difference of sorted sets",
    replyCombined("diff"),
  ),
  command(
    `ZUNIONSTORE destination ${WEIGHTED}`,
    "2.0.0 O(N) write denyoom movablekeys",
    "Stores the union of sorted sets",
    storeCombined("union"),
  ),
  command(
    `ZINTERSTORE destination ${WEIGHTED}`,
    "2.0.0 O(N*K) write denyoom movablekeys",
    "Stores the intersection of sorted sets",
    storeCombined("inter"),
  ),
  command(
    `ZDIFFSTORE destination ${KEYS}`,
    "6.2.0 O(L+(N-K)log(N)) write denyoom movablekeys",
    "Stores the difference of sorted sets",
    storeCombined("diff"),
  ),
  command(
    `ZINTERCARD ${KEYS} [LIMIT limit]`,
    "7.0.0 O(N*K) readonly movablekeys",
    "Returns the size of an intersection",
    function* (context, args) {
      const sources = yield* sourcesOf(context, args, "zintercard");
      const limit = parseLimit(args.slice(1 + sources.length));
      const intersection = yield* combineMembers("inter", sources, limit);
      return integer(intersection.length);
    },
  ),
];

/** Finds the collections that `numkeys key [key ...]` names. `name` is the command, for the error message. */
function sourcesOf(context: Context, [numkeys, ...rest]: Args, name: string): Steps<Collection[]> {
  const count = int(numkeys);
  if (count < 1) fail(`at least 1 input key is needed for '${name}' command`);
  if (count > rest.length) fail(SYNTAX_ERROR);
  return mapSteps(
    rest.slice(0, count),
    (key) => context.find(key, context.space.describe(key)?.type === "set" ? "set" : "zset"),
  );
}

function replyCombined(operation: SetOperation): Handler {
  return function* (context, args) {
    const sources = yield* sourcesOf(context, args, `z${operation}`);
    const options = parseCombineOptions(args.slice(1 + sources.length), { operation, sources, allowsScores: true });
    const members = yield* combineScored(operation, sources, options);
    const sorted = yield* sortSteps(members, (a, b) => a.score - b.score || compareBytes(a.member, b.member));
    return yield* scoredReply(sorted, options.withScores);
  };
}

function storeCombined(operation: SetOperation): Handler {
  const name = `z${operation}store`;
  return function* (context, [destination, ...args]) {
    const sources = yield* sourcesOf(context, args, name);
    const options = parseCombineOptions(args.slice(1 + sources.length), { operation, sources, allowsScores: false });
    const members = yield* combineScored(operation, sources, options);
    return yield* storeScored(context, destination, members, name);
  };
}

interface CombineOptions {
  /** The factor for the scores of each source. */
  weights: readonly number[];
  aggregate: Aggregate;
  withScores: boolean;
}

interface CombineSyntax {
  readonly operation: SetOperation;
  readonly sources: readonly Collection[];
  readonly allowsScores: boolean;
}

function parseCombineOptions(words: Args, { operation, sources, allowsScores }: CombineSyntax): CombineOptions {
  const allowsWeights = operation !== "diff";
  const options: CombineOptions = { weights: sources.map(() => 1), aggregate: sum, withScores: false };
  let at = 0;
  while (at < words.length) {
    const option = keyword(words[at]);
    at++;
    if (option === "withscores" && allowsScores) {
      options.withScores = true;
    } else if (option === "aggregate" && allowsWeights) {
      options.aggregate = AGGREGATES.get(keyword(words[at])) ?? fail(SYNTAX_ERROR);
      at++;
    } else if (option === "weights" && allowsWeights && at + sources.length <= words.length) {
      options.weights = words.slice(at, at + sources.length).map((word) => float(word, "weight value is not a float"));
      at += sources.length;
    } else fail(SYNTAX_ERROR);
  }
  return options;
}

/** The members of the result, each with the aggregate of its weighted scores. */
function* combineScored(
  operation: SetOperation,
  sources: readonly Collection[],
  { weights, aggregate }: CombineOptions,
): Steps<Scored[]> {
  // Redis adds the smallest input first, which affects rounding.
  const inputs = sources
    .map(({ size, tree }, i) => ({ size, tree, weight: weights[i] }))
    .sort((a, b) => a.size - b.size);
  const items = yield* combineMembers(operation, sources);
  return yield* mapSteps(items, (item): Scored => {
    let score: number | undefined;
    for (const { tree, weight } of inputs) {
      const stored = tree.get(item.key);
      if (stored === undefined) continue;
      const isInPlainSet = stored.length === 0;
      const weighted = weight * (isInPlainSet ? 1 : decodeScore(stored));
      // Zero times infinity is NaN. Redis replaces it with 0, except in the later inputs of an intersection.
      const orZero = Number.isNaN(weighted) ? 0 : weighted;
      score = score === undefined ? orZero : aggregate(score, operation === "inter" ? weighted : orZero);
    }
    return { member: memberOf(item), score: score ?? 0 };
  });
}
