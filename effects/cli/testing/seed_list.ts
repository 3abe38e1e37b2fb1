// Parses the `--seeds` option.
import * as E from "fp-ts/lib/Either.js";
import { countSeeds, MAX_SEED, type SeedRange } from "../../testing/sim/plan/seeds.ts";
import type { Parser } from "../option_parsers.ts";

const MAX_SEEDS = 100_000_000;

/** Parses seed lists such as 17, 1..1000 or 1..10,17. */
export const seedList: Parser<readonly SeedRange[]> = (text) => {
  const ranges: SeedRange[] = [];
  for (const part of text.split(",")) {
    const [, first, last = first] = /^\s*(\d+)(?:\.\.(\d+))?\s*$/.exec(part) ?? [];
    if (first === undefined) {
      return E.left(`expected comma-separated numbers or ranges such as 1..1000, got "${part}"`);
    }
    const [from, to] = [Number(first), Number(last)];
    if (from > to) return E.left(`"${part}" ends before it begins. Write ${to}..${from}`);
    if (to > MAX_SEED) return E.left(`a seed must be at most ${MAX_SEED}, got ${to}`);
    ranges.push({ from, to });
  }
  return countSeeds(ranges) <= MAX_SEEDS
    ? E.right(ranges)
    : E.left(`at most ${MAX_SEEDS.toLocaleString("en")} seeds are allowed. Use --minutes for a long run`);
};
