// `simulate`: runs simulations on all cores and reports violated checks.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { Problem } from "../../base/problem.ts";
import { runSeeds } from "../../testing/sim/batch/pool.ts";
import { DEPLOYMENTS, loadSubject } from "../../testing/sim/batch/run_seed.ts";
import { BatchTotals } from "../../testing/sim/batch/totals.ts";
import { missingPairs, unexpectedPairs } from "../../testing/sim/observe/coverage.ts";
import type { PlanOptions } from "../../testing/sim/plan/plan_options.ts";
import { PROFILES } from "../../testing/sim/plan/profiles.ts";
import { countSeeds, describeSeeds, MAX_SEED, type SeedRange, seedsIn } from "../../testing/sim/plan/seeds.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { Progress } from "../terminal/progress.ts";
import type { SimulateCommandOptions } from "./options.ts";
import {
  describeFailed,
  describeReport,
  describeUnexpected,
  hasPassed,
  reportToJson,
  type SimulationReport,
} from "./simulate_report.ts";
import { investigateFailures } from "./simulate_failures.ts";
import { type HistoryDestination, historyDestinationOf, writeHistory } from "./simulate_histories.ts";

/** Dependencies that tests replace. */
export interface Overrides {
  /** The module that exports the application to simulate. Default: RaftKV. */
  readonly subject?: string;
  readonly clock?: Clock;
}

interface Batch extends SimulateCommandOptions {
  readonly plan: PlanOptions;
  readonly histories: HistoryDestination;
  readonly workers: number;
  /** No seed starts after this many milliseconds. Undefined to run exactly the listed seeds. */
  readonly forMs: number | undefined;
}

/** The number of chaos runs from which full message and role coverage is required. */
const FULL_COVERAGE_RUNS = 100;

/** Runs the seeds and prints a table, one JSON object or the histories. */
export function simulate(
  options: SimulateCommandOptions,
  output: Output,
  overrides: Overrides = {},
): TaskEither<Problem, ExitCode> {
  if (options.deployments) {
    if (hasPlanOptions(options)) {
      return TE.left(new BadInput("--deployments accepts only --seeds, --minutes, --workers and --json."));
    }
    overrides = { subject: DEPLOYMENTS, ...overrides };
  }
  return pipe(
    TE.fromEither(historyDestinationOf(options)),
    TE.flatMap((histories) => TE.tryCatch(() => run(batchOf(options, histories), output, overrides), cannotWrite)),
  );
}

/** Whether an option is given that only the simulation of a plan supports. */
function hasPlanOptions(options: SimulateCommandOptions): boolean {
  const { clients, lasting, leaseReads, nodes, profile, record, seconds, shrink } = options;
  const hasValue = [clients, nodes, record, seconds, options.export].some((value) => value !== undefined);
  return hasValue || lasting || leaseReads || shrink || profile !== "chaos";
}

function cannotWrite(error: unknown): Problem {
  if (!(error instanceof Deno.errors.PermissionDenied || error instanceof Deno.errors.NotADirectory)) throw error;
  return new BadInput(`Cannot write: ${error.message}. Choose another path.`);
}

function batchOf(options: SimulateCommandOptions, histories: HistoryDestination): Batch {
  const { profile, nodes, clients, seconds, leaseReads, lasting, workers, minutes } = options;
  return {
    ...options,
    histories,
    plan: { faults: PROFILES[profile], nodes, clients, seconds, leaseReads: leaseReads ? true : undefined, lasting },
    workers: workers ?? navigator.hardwareConcurrency,
    forMs: minutes === undefined ? undefined : minutes * 60_000,
  };
}

async function run(batch: Batch, output: Output, overrides: Overrides): Promise<ExitCode> {
  const { clock = systemClock } = overrides;
  const startedAt = clock.now();
  const totals = await runAll(batch, output, overrides);
  const elapsedMs = clock.now() - startedAt;
  const failures = totals.failed.length === 0 ? [] : await investigateFailures(totals.failed, {
    subject: await loadSubject(overrides.subject ?? null),
    options: batch,
    folder: batch.record ?? await Deno.makeTempDir({ prefix: "raftfold-simulate-" }),
    output,
  });
  const { profile, workers, plan, histories, json } = batch;
  const report: SimulationReport = {
    seeds: describeSeeds(totals.ranges),
    profile,
    ...batch.deployments && { deployments: true },
    workers,
    elapsedMs: Math.round(elapsedMs),
    tally: totals.tally,
    failures,
    ...missingPairs(totals.tally.coverage),
    unexpected: unexpectedPairs(totals.tally.coverage),
    complete: !batch.deployments && profile === "chaos" && totals.tally.runs >= FULL_COVERAGE_RUNS &&
      hasDefaultSize(plan),
  };
  if (json) {
    output.out(JSON.stringify(reportToJson(report)));
  } else if (histories.type === "Lines") {
    // The history has taken stdout.
    [...describeUnexpected(report), ...failures.flatMap(describeFailed)].forEach(output.err);
  } else {
    describeReport(report).forEach(output.out);
  }
  return hasPassed(report) ? 0 : 1;
}

/** Whether the runs have the default size. */
function hasDefaultSize({ nodes, clients, seconds }: PlanOptions): boolean {
  return nodes === undefined && clients === undefined && seconds === undefined;
}

async function runAll(
  { seeds, forMs, workers, plan, histories }: Batch,
  output: Output,
  { subject, clock = systemClock }: Overrides,
): Promise<BatchTotals> {
  const totals = new BatchTotals();
  const progress = new Progress(output, forMs ?? countSeeds(seeds));
  const startedAt = clock.now();
  let stopped = false;
  const stop = (): void => {
    stopped = true;
  };
  Deno.addSignalListener("SIGINT", stop); // Ctrl-C still prints the results so far
  try {
    await runSeeds({
      workers: forMs === undefined ? Math.min(workers, countSeeds(seeds)) : workers,
      job: { subject: subject ?? null, plan, histories: histories.type !== "Nowhere" },
      seeds: forMs === undefined ? seedsIn(seeds) : seedsFrom(seeds),
      shouldContinue: () => !stopped && (forMs === undefined || clock.now() - startedAt < forMs),
      async take(result) {
        totals.add(result);
        await writeHistory(histories, result, output);
        const { runs } = totals.tally;
        await progress.update(forMs === undefined ? runs : Math.min(forMs, clock.now() - startedAt), runs);
      },
    });
  } finally {
    Deno.removeSignalListener("SIGINT", stop);
    progress.stop();
  }
  return totals;
}

/** Yields the listed seeds, then counts up from the highest. */
function* seedsFrom(ranges: readonly SeedRange[]): Generator<number> {
  yield* seedsIn(ranges);
  yield* seedsIn([{ from: Math.max(...ranges.map(({ to }) => to)) + 1, to: MAX_SEED }]);
}
