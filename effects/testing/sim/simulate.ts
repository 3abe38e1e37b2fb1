/**
 * Runs deterministic simulations of your own state machine from a test.
 *
 * ```ts
 * import { assert } from "@std/assert";
 * import { simulate } from "./simulate.ts";
 * import { counter } from "../../../tests/examples/counter.ts";
 *
 * Deno.test("the counter survives crashes and partitions", async () => {
 *   const app = { machine: counter, command: () => 1, query: () => null };
 *   const { faults } = await simulate(app, { seeds: 3, faults: "chaos", seconds: 5 });
 *   assert(faults.crashes > 0);
 * });
 * ```
 *
 * @module
 */
import type { Check } from "../../checks/invariants/mod.ts";
import type { App } from "./app.ts";
import { clientWorkload } from "./clients/workload.ts";
import { investigateFailure, type PlanRunner } from "./investigate_failure.ts";
import { CALM, type Faults } from "../trials/faults.ts";
import { makePlan, type PlanOptions } from "./plan/make_plan.ts";
import type { FailedOutcome, RunOutcome, Tally } from "./observe/outcome.ts";
import type { Plan } from "./plan/plan.ts";
import { PLAN_OPTIONS } from "./plan/plan_options.ts";
import type { OptionTable } from "../../base/options/decode.ts";
import { FUNCTION, PATH, required } from "../../base/options/types.ts";
import { checkedOptions, integerIn, SEEDS } from "../options.ts";
import { type ProfileName, PROFILES } from "./plan/profiles.ts";
import { runPlan } from "./run_plan.ts";
import { seedRanges, type Seeds, seedsIn } from "./plan/seeds.ts";
import { tellFailure } from "./observe/describe.ts";
import { addTallies, emptyTally } from "./observe/tally.ts";
import { recognizeAcrossCopies } from "../../base/problem.ts";

/** Which simulations to run. */
export interface SimulateOptions extends Omit<PlanOptions, "faults"> {
  /** The seeds to run: a count, a list or a range. A seed always reproduces its run. */
  readonly seeds: Seeds;
  /** A profile name, or individual faults with all others disabled. Default: "chaos". */
  readonly faults?: ProfileName | Partial<Faults>;
  /** Creates extra invariant checks. Called once per run. */
  readonly checks?: () => readonly Check[];
  /** The maximum number of runs spent shrinking a failure; 0 disables shrinking. Default: 200. */
  readonly shrinkRuns?: number;
  /**
   * A directory for the recordings of a failed run, written to `seed-N/node-M`. Requires write permission. Default: do
   * not record.
   */
  readonly recordings?: string;
}

const DEFAULT_SHRINK_RUNS = 200;
const SIMULATE_OPTIONS: OptionTable<SimulateOptions> = {
  seeds: required(SEEDS),
  ...PLAN_OPTIONS,
  checks: FUNCTION,
  shrinkRuns: integerIn({ min: 0, max: 1_000_000 }),
  recordings: PATH,
};

/**
 * Thrown when a simulation fails. The message gives the violation, how to reproduce it and the smallest failing
 * schedule found.
 */
export class SimulationFailure extends Error {
  /** The name of the error. */
  override readonly name = "SimulationFailure";
  /** The outcome of the failed run. */
  readonly outcome: RunOutcome;
  /** The smallest plan found that violates the same check. Pass it to `runPlan` to rerun it. */
  readonly plan: Plan;

  /** Creates the error for a failed run and its shrunk plan. */
  constructor(message: string, outcome: RunOutcome, plan: Plan) {
    super(message);
    this.outcome = outcome;
    this.plan = plan;
  }
}
recognizeAcrossCopies(SimulationFailure, "SimulationFailure");

/**
 * Simulates `app` for each seed in turn and returns the summed counters. Throws a {@linkcode SimulationFailure} at the
 * first failed run, or a `RangeError` for invalid options.
 */
export async function simulate<Command, Reply, Query = unknown, Answer = unknown>(
  app: App<Command, Reply, Query, Answer>,
  options: SimulateOptions,
): Promise<Tally> {
  options = checkedOptions(options, SIMULATE_OPTIONS);
  const run: PlanRunner = (plan, recording) => {
    const hooks = recording?.hooks<Command, Reply, Query, Answer>(clientWorkload) ?? { workload: clientWorkload };
    return runPlan(app, plan, { ...hooks, checks: options.checks?.() ?? [] });
  };
  const faults = faultsOf(options.faults);
  let tally = emptyTally();
  for (const seed of seedsIn(seedRanges(options.seeds))) {
    const outcome = await run(makePlan(seed, { ...options, faults }));
    const { failure } = outcome;
    if (failure !== null) throw await toSimulationFailure({ ...outcome, failure }, options, run);
    tally = addTallies(tally, outcome.tally);
  }
  return tally;
}

function faultsOf(faults: SimulateOptions["faults"] = "chaos"): Faults {
  return typeof faults === "string" ? PROFILES[faults] : { ...CALM, ...faults };
}

async function toSimulationFailure(
  outcome: FailedOutcome,
  options: SimulateOptions,
  run: PlanRunner,
): Promise<SimulationFailure> {
  const { plan } = outcome;
  const repeat = `simulate(app, ${toSourceCode({ ...options, seeds: [plan.seed] })})`;
  const { recordings, shrinkRuns = DEFAULT_SHRINK_RUNS } = options;
  const failedRun = await investigateFailure(outcome, run, { repeat, recordings, shrinkRuns });
  return new SimulationFailure(tellFailure(failedRun).join("\n"), outcome, failedRun.smallest?.plan ?? plan);
}

/** Formats a value as source code. Function fields become shorthand properties. */
function toSourceCode(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(toSourceCode).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  const written = members.map(([name, member]) =>
    typeof member === "function" ? name : `${name}: ${toSourceCode(member)}`
  );
  return `{ ${written.join(", ")} }`;
}
