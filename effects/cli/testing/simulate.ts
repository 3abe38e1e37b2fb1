// `simulate`: runs simulations on all cores and reports violated checks.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Clock, systemClock } from "../../runtime/clock/clock.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { SeedResult } from "../../testing/sim/batch/job.ts";
import { runSeeds } from "../../testing/sim/batch/pool.ts";
import { loadSubject } from "../../testing/sim/batch/run_seed.ts";
import type { Subject } from "../../testing/sim/batch/subject.ts";
import { BatchTotals } from "../../testing/sim/batch/totals.ts";
import { investigateFailure } from "../../testing/sim/investigate_failure.ts";
import { missingPairs, unexpectedPairs } from "../../testing/sim/observe/coverage.ts";
import type { FailedRun } from "../../testing/sim/observe/describe.ts";
import type { FailedOutcome } from "../../testing/sim/observe/outcome.ts";
import type { PlanOptions } from "../../testing/sim/plan/plan_options.ts";
import { PROFILES } from "../../testing/sim/plan/profiles.ts";
import { countSeeds, describeSeeds, MAX_SEED, type SeedRange, seedsIn } from "../../testing/sim/plan/seeds.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { Progress } from "../terminal/progress.ts";
import { commandLine } from "./report.ts";
import type { SimulateCommandOptions } from "./options.ts";
import {
  describeFailed,
  describeReport,
  describeUnexpected,
  hasPassed,
  reportToJson,
  type SimulationReport,
} from "./simulate_report.ts";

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
    const { clients, leaseReads, nodes, profile, record, seconds, shrink } = options;
    const isTuned = [clients, nodes, record, seconds, options.export].some((value) => value !== undefined);
    if (isTuned || leaseReads || shrink || profile !== "chaos") {
      return TE.left(new BadInput("--deployments accepts only --seeds, --minutes, --workers and --json."));
    }
    overrides = {
      subject: new URL("../../testing/sim/deployment/run_deployment.ts", import.meta.url).href,
      ...overrides,
    };
  }
  return pipe(
    TE.fromEither(historyDestinationOf(options)),
    TE.flatMap((histories) => TE.tryCatch(() => run(batchOf(options, histories), output, overrides), cannotWrite)),
  );
}

function cannotWrite(error: unknown): Problem {
  if (!(error instanceof Deno.errors.PermissionDenied || error instanceof Deno.errors.NotADirectory)) throw error;
  return new BadInput(`Cannot write: ${error.message}. Choose another path.`);
}

function batchOf(options: SimulateCommandOptions, histories: HistoryDestination): Batch {
  const { profile, nodes, clients, seconds, leaseReads, workers, minutes } = options;
  return {
    ...options,
    histories,
    plan: { faults: PROFILES[profile], nodes, clients, seconds, leaseReads: leaseReads ? true : undefined },
    workers: workers ?? navigator.hardwareConcurrency,
    forMs: minutes === undefined ? undefined : minutes * 60_000,
  };
}

async function run(batch: Batch, output: Output, overrides: Overrides): Promise<ExitCode> {
  const { clock = systemClock } = overrides;
  const began = clock.now();
  const sums = await runAll(batch, output, overrides);
  const elapsedMs = clock.now() - began;
  const failures = sums.failed.length === 0 ? [] : await investigateFailures(sums.failed, {
    subject: await loadSubject(overrides.subject ?? null),
    options: batch,
    folder: batch.record ?? await Deno.makeTempDir({ prefix: "raftfold-simulate-" }),
    output,
  });
  const { profile, workers, plan, histories, json } = batch;
  const report: SimulationReport = {
    seeds: describeSeeds(sums.ranges),
    profile,
    ...batch.deployments && { deployments: true },
    workers,
    elapsedMs: Math.round(elapsedMs),
    tally: sums.tally,
    failures,
    ...missingPairs(sums.tally.coverage),
    unexpected: unexpectedPairs(sums.tally.coverage),
    complete: !batch.deployments && profile === "chaos" && sums.tally.runs >= FULL_COVERAGE_RUNS &&
      hasDefaultSize(plan),
  };
  if (json) output.out(JSON.stringify(reportToJson(report)));
  else if (histories.type === "Lines") {
    [...describeUnexpected(report), ...failures.flatMap(describeFailed)].forEach(output.err);
  } else describeReport(report).forEach(output.out);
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
  const sums = new BatchTotals();
  const progress = new Progress(output, forMs ?? countSeeds(seeds));
  const began = clock.now();
  let stopped = false;
  const stop = (): void => void (stopped = true);
  Deno.addSignalListener("SIGINT", stop); // Ctrl-C still prints the results so far
  try {
    await runSeeds({
      workers: forMs === undefined ? Math.min(workers, countSeeds(seeds)) : workers,
      job: { subject: subject ?? null, plan, histories: histories.type !== "Nowhere" },
      seeds: forMs === undefined ? seedsIn(seeds) : seedsFrom(seeds),
      shouldContinue: () => !stopped && (forMs === undefined || clock.now() - began < forMs),
      async take(result) {
        sums.add(result);
        await writeHistory(histories, result, output);
        const { runs } = sums.tally;
        await progress.update(forMs === undefined ? runs : Math.min(forMs, clock.now() - began), runs);
      },
    });
  } finally {
    Deno.removeSignalListener("SIGINT", stop);
    progress.stop();
  }
  return sums;
}

/** Yields the listed seeds, then counts up from the highest. */
function* seedsFrom(ranges: readonly SeedRange[]): Generator<number> {
  yield* seedsIn(ranges);
  yield* seedsIn([{ from: Math.max(...ranges.map(({ to }) => to)) + 1, to: MAX_SEED }]);
}

// ---- Histories ----
// Writes the client histories of `simulate` for external linearizability checkers.

type HistoryDestination =
  | { readonly type: "Nowhere" }
  | { readonly type: "Lines" }
  | { readonly type: "File"; readonly path: string }
  | { readonly type: "Folder"; readonly path: string };

/** Determines the destination from `--export` and `--history`. */
function historyDestinationOf(
  { seeds, minutes, export: form, history, json }: SimulateCommandOptions,
): Either<Problem, HistoryDestination> {
  const isOne = countSeeds(seeds) === 1 && minutes === undefined;
  if (form === undefined) {
    if (history === undefined) return E.right({ type: "Nowhere" });
    return usageError("--history requires a format: add --export porcupine.");
  }
  if (history !== undefined) return E.right({ type: isOne ? "File" : "Folder", path: history });
  if (!isOne) {
    return usageError("Exporting several runs requires a directory: pass one with --history.");
  }
  if (json) return usageError("Cannot write a history and --json to the same output: specify a file with --history.");
  return E.right({ type: "Lines" });
}

function usageError(why: string): Either<Problem, never> {
  return E.left(new BadInput(why));
}

async function writeHistory(
  histories: HistoryDestination,
  { seed, history }: SeedResult,
  output: Output,
): Promise<void> {
  switch (histories.type) {
    case "Nowhere":
      return;
    case "Lines":
      return output.out(history.trimEnd());
    case "File":
      return await Deno.writeTextFile(histories.path, history);
    case "Folder":
      await Deno.mkdir(histories.path, { recursive: true });
      return await Deno.writeTextFile(`${histories.path}/seed-${seed}.jsonl`, history);
  }
}

// ---- Simulate failures ----
// Records and shrinks the failed runs of `simulate`.

/** The number of failures that are recorded, shrunk and reported in full. The rest get a summary. */
const MAX_DETAILED_FAILURES = 3;
/** The maximum number of runs spent shrinking one failure. */
const SHRINK_RUNS = 400;

/** Examines the failed runs and writes the recordings of the first few to `folder`. */
async function investigateFailures(
  failed: readonly FailedOutcome[],
  { subject, options, folder, output }: {
    readonly subject: Subject;
    readonly options: SimulateCommandOptions;
    readonly folder: string;
    readonly output: Output;
  },
): Promise<readonly FailedRun[]> {
  const runs: FailedRun[] = [];
  for (const outcome of failed) {
    const { failure, plan: { seed } } = outcome;
    const repeat = reproCommand(options, seed);
    const isDetailed = runs.length < MAX_DETAILED_FAILURES;
    // A deployment has no schedule to shrink, and its story has what discovery decided.
    if (!isDetailed || options.deployments) {
      runs.push({ seed, failure: isDetailed ? failure : { ...failure, story: [] }, repeat, smallest: null });
      continue;
    }
    const progress = new Progress(output, SHRINK_RUNS);
    let attempted = 0;
    const run = async (...[plan, recording]: Parameters<Subject["run"]>) => {
      await progress.update(++attempted, attempted);
      return (await subject.run(plan, recording)).outcome;
    };
    const shrinkRuns = options.shrink ? SHRINK_RUNS : 0;
    runs.push(
      await investigateFailure(outcome, run, { repeat, recordings: folder, shrinkRuns }).finally(() => progress.stop()),
    );
  }
  return runs;
}

/** The command line that runs `seed` again. */
function reproCommand(
  { profile, nodes, clients, seconds, leaseReads, deployments }: SimulateCommandOptions,
  seeds: number,
): string {
  if (deployments) return commandLine("simulate", { seeds, deployments });
  return commandLine("simulate", { seeds, profile, nodes, clients, seconds, leaseReads });
}
