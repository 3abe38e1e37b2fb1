// `ZADD` and `ZINCRBY`, which add members to a sorted set or update their scores.
import type { Args, Context } from "../../engine/context.ts";
import { fail, SYNTAX_ERROR } from "../../engine/errors.ts";
import { double, integer, type RespReply } from "../../engine/reply.ts";
import { countSteps, mapSteps, type Steps } from "../../engine/steps.ts";
import { float, inPairs, keyword } from "../parse.ts";
import { scoreOf, setScore } from "./scores.ts";
import type { Pair } from "../../store/pair.ts";

const ADD_OPTIONS = ["nx", "xx", "gt", "lt", "ch", "incr"];

interface AddOptions {
  /** `NX`: existing members keep their scores. */
  readonly onlyNew: boolean;
  /** `XX`: no member is added. */
  readonly onlyExisting: boolean;
  /** `GT`: a score may only rise. */
  readonly onlyGreater: boolean;
  /** `LT`: a score may only fall. */
  readonly onlyLess: boolean;
  /** `CH`: the reply counts updated members as well as added ones. */
  readonly countsChanged: boolean;
  /** `INCR`: the given score is added to the old one, and the reply is the sum. */
  readonly isIncrement: boolean;
}

/** `ZADD`, and `ZINCRBY`, whose name implies the option `incr`. */
export function* add(context: Context, args: Args, implied: readonly string[]): Steps<RespReply> {
  const { options, pairs } = parseAdd(args, implied);
  const members = yield* mapSteps(pairs, ({ key, value }) => ({ score: float(key), member: value }));
  const zset = context.findOrCreate(args[0], "zset");
  const sizeBefore = zset.size;
  let lastScore: number | undefined;
  const changed = yield* countSteps(members, ({ member, score: given }) => {
    const old = scoreOf(zset, member);
    const score = newScore(old, given, options);
    if (score === undefined) return false;
    lastScore = score;
    if (score !== old) setScore(zset, { member, score }, old);
    return score !== old;
  });
  if (changed > 0) zset.changed(options.isIncrement ? "zincr" : "zadd");
  if (options.isIncrement) return double(lastScore);
  return integer(options.countsChanged ? changed : zset.size - sizeBefore);
}

/** Parses what follows the key: the options, and then pairs of a score and a member. */
function parseAdd(args: Args, implied: readonly string[]): { options: AddOptions; pairs: readonly Pair[] } {
  const names = new Set(implied);
  let at = 1;
  for (; ADD_OPTIONS.includes(keyword(args[at])); at++) names.add(keyword(args[at]));
  if (at === args.length) fail(SYNTAX_ERROR);
  const pairs = inPairs(args.slice(at), SYNTAX_ERROR);
  const options: AddOptions = {
    onlyNew: names.has("nx"),
    onlyExisting: names.has("xx"),
    onlyGreater: names.has("gt"),
    onlyLess: names.has("lt"),
    countsChanged: names.has("ch"),
    isIncrement: names.has("incr"),
  };
  checkCompatible(options);
  if (options.isIncrement && pairs.length > 1) fail("INCR option supports a single increment-element pair");
  return { options, pairs };
}

function checkCompatible({ onlyNew, onlyExisting, onlyGreater, onlyLess }: AddOptions): void {
  if (onlyNew && onlyExisting) fail("XX and NX options at the same time are not compatible");
  const comparesScores = onlyGreater || onlyLess;
  if ((onlyGreater && onlyLess) || (onlyNew && comparesScores)) {
    fail("GT, LT, and/or NX options at the same time are not compatible");
  }
}

/** The score to store, or undefined if the options rule the write out. `old` is undefined for a new member. */
function newScore(old: number | undefined, given: number, options: AddOptions): number | undefined {
  if (old === undefined) return options.onlyExisting ? undefined : given;
  if (options.onlyNew) return undefined;
  const score = options.isIncrement ? old + given : given;
  if (Number.isNaN(score)) fail("resulting score is not a number (NaN)");
  if (options.onlyGreater && score <= old) return undefined;
  if (options.onlyLess && score >= old) return undefined;
  return score;
}
