// Runs schedules and reports the failing one.
import fc from "fast-check";
import { AssertionError } from "@std/assert";
import type { Action } from "./action.ts";
import { type Check, Violation } from "./check.ts";
import { allChecks } from "./checks/mod.ts";
import { assertProgress, trialsOfTurn } from "./progress.ts";
import { describeSetup, type Setup } from "./setup.ts";
import { setups } from "./setups.ts";
import { trace } from "./trace.ts";
import { World } from "./world.ts";
import { times } from "../../support/times.ts";

/** The seed and number of runs of a property test. */
export interface Budget {
  readonly seed: number;
  readonly runs: number;
}

/** Uses `runs` in long mode and `few` otherwise. `RAFTFOLD_RUNS` and `RAFTFOLD_SEED` override the defaults. */
export function budget(runs: number, few?: number): Budget {
  return { seed: fromEnvironment("RAFTFOLD_SEED") ?? 1, runs: fromEnvironment("RAFTFOLD_RUNS") ?? times(runs, few) };
}

/** Runs `actions` under the standard checks and any `further` checks, and then checks progress. */
export function run(setup: Setup, actions: readonly Action[], further: readonly Check[] = []): World {
  const world = new World(setup, [...further, ...allChecks()]);
  for (const action of actions) world.act(action);
  // Without this option, a host must stop a removed leader. The hosts of the model checker do, but these do not.
  if (!setup.options.stepDownOnRemoval && actions.some(({ type }) => type === "proposeConfChange")) return world;
  assertProgress(world, trialsOfTurn(actions.length));
  return world;
}

/** Runs random schedules of random clusters under all checks. */
export function assertHolds(
  schedule: fc.Arbitrary<readonly Action[]>,
  budget: Budget,
  further: readonly Check[],
): void {
  assertAlways(schedule, budget, (setup, actions) => void run(setup, actions, further));
}

/** Asserts a property of random runs. A failing run is shrunk and printed step by step. */
export function assertAlways(
  schedule: fc.Arbitrary<readonly Action[]>,
  { seed, runs }: Budget,
  property: (setup: Setup, actions: readonly Action[]) => void,
  clusters: fc.Arbitrary<Setup> = setups,
): void {
  const details = fc.check(fc.property(clusters, schedule, property), { seed, numRuns: runs });
  if (!details.failed || details.counterexample === null) return;
  const { errorInstance: error, counterexample: [setup, actions] } = details;
  const what = error instanceof Violation || !(error instanceof Error) ? String(error) : error.stack ?? error.message;
  const again = `RAFTFOLD_SEED=${seed} RAFTFOLD_RUNS=${runs} finds it in run ${details.numRuns}.`;
  throw new AssertionError(`${what}\n\n${explain(setup, actions)}\n${again}`);
}

/** A trace of the run up to its first violation. */
export function explain(setup: Setup, actions: readonly Action[]): string {
  const lines = [`A cluster of ${describeSetup(setup)}:`];
  try {
    run(setup, actions, [trace(lines)]);
  } catch (error) {
    lines.push(String(error));
  }
  return lines.join("\n");
}

function fromEnvironment(name: string): number | undefined {
  if (Deno.permissions.querySync({ name: "env", variable: name }).state !== "granted") return undefined;
  const value = Deno.env.get(name);
  if (value === undefined) return undefined;
  if (!/^\d+$/.test(value)) throw new Error(`${name} must be a non-negative integer, got "${value}".`);
  return Number(value);
}
