// The options of `simulate`, and the lists of seeds that `fuzz` shares. They load without the commands.
import * as E from "fp-ts/lib/Either.js";
import { PLAN_LIMITS } from "../../testing/sim/plan/plan_options.ts";
import { PROFILE_NAMES } from "../../testing/sim/plan/profiles.ts";
import { countSeeds, isWithin, MAX_SEED, type SeedRange } from "../../testing/sim/plan/seeds.ts";
import { decimalNumber, integer, oneOf, type Parser, text } from "../option_parsers.ts";
import { flag, json, optional, type ValuesOf, withDefault } from "../parameter.ts";

const MAX_SEEDS = 100_000_000;

/** Parses seed lists such as 17, 1..1000 or 1..10,17. */
export const seedList: Parser<readonly SeedRange[]> = (text) => parseSeeds(text);

/** `extra` has more valid seeds. */
export function parseSeeds(text: string, extra: readonly SeedRange[] = []): E.Either<string, readonly SeedRange[]> {
  const ranges: SeedRange[] = [];
  for (const part of text.split(",")) {
    const [, first, last = first] = /^\s*(\d+)(?:\.\.(\d+))?\s*$/.exec(part) ?? [];
    if (first === undefined) {
      return E.left(`expected comma-separated numbers or ranges such as 1..1000, got "${part}"`);
    }
    const from = Number(first);
    const to = Number(last);
    if (from > to) return E.left(`"${part}" ends before it begins. Write ${to}..${from}`);
    if (to > MAX_SEED && !extra.some((limits) => isWithin({ from, to }, limits))) {
      return E.left(`a seed must be at most ${MAX_SEED}, got ${to}`);
    }
    ranges.push({ from, to });
  }
  return countSeeds(ranges) <= MAX_SEEDS
    ? E.right(ranges)
    : E.left(`at most ${MAX_SEEDS.toLocaleString("en")} seeds are allowed. Use --minutes for a long run`);
}

const porcupine: Parser<"porcupine"> = (form) =>
  form === "porcupine" ? E.right(form) : E.left(`expected porcupine, got "${form}"`);

export const simulateOptions = {
  seeds: withDefault("<list>", "comma-separated seeds and ranges", seedList, "1..100"),
  minutes: optional(
    "<n>",
    "run for this long, continuing past the listed seeds",
    decimalNumber({ min: 0.001, max: 100_000 }),
  ),
  profile: withDefault("<name>", `fault profile: ${PROFILE_NAMES.join(", ")}`, oneOf(PROFILE_NAMES), "chaos"),
  nodes: optional("<n>", "number of nodes (default: chosen by the seed)", integer(PLAN_LIMITS.nodes)),
  clients: optional("<n>", "number of clients (default: chosen by the seed)", integer(PLAN_LIMITS.clients)),
  seconds: optional(
    "<n>",
    "simulated seconds per run (default: 60)",
    decimalNumber(PLAN_LIMITS.seconds),
  ),
  leaseReads: flag("enable lease reads (default: chosen by the seed)"),
  lasting: flag("add a phase in which a minority keeps its faults and the healthy majority must serve"),
  deployments: flag("simulate discovery instead: stale DNS, reused addresses, rollouts and lost volumes"),
  workers: optional(
    "<n>",
    "number of parallel runs (default: one per core)",
    integer({ min: 1, max: 256 }),
  ),
  shrink: flag("minimize the fault schedule of a failed run"),
  record: optional(
    "<folder>",
    "directory for the recordings of failed runs (default: a temporary directory)",
    text,
  ),
  export: optional("<form>", "export client histories for an external checker: porcupine", porcupine),
  history: optional(
    "<path>",
    "output file for --export, or a directory for several seeds (default: stdout)",
    text,
  ),
  json,
};

export type SimulateCommandOptions = ValuesOf<typeof simulateOptions>;
