// `simulate`: runs simulations on all cores and reports violated checks.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import { groupBy } from "../../base/group_by.ts";
import { BadInput, refused } from "../../base/input/bad_input.ts";
import type { Problem } from "../../base/problem.ts";
import type { SeedResult } from "../../testing/sim/batch/job.ts";
import { runSeeds } from "../../testing/sim/batch/pool.ts";
import { DEPLOYMENTS, loadSubject } from "../../testing/sim/batch/run_seed.ts";
import type { Subject } from "../../testing/sim/batch/subject.ts";
import { BatchTotals } from "../../testing/sim/batch/totals.ts";
import { investigateFailure } from "../../testing/sim/investigate_failure.ts";
import {
  MESSAGE_TYPES,
  missingPairs,
  ROLES,
  unexpectedPairs,
  whyUnreachable,
} from "../../testing/sim/observe/coverage.ts";
import { type FailedRun, tellFailure } from "../../testing/sim/observe/describe.ts";
import type { FailedOutcome, Pair, Tally } from "../../testing/sim/observe/outcome.ts";
import type { PlanOptions } from "../../testing/sim/plan/plan_options.ts";
import { PROFILES } from "../../testing/sim/plan/profiles.ts";
import { countSeeds, describeSeeds, MAX_SEED, type SeedRange, seedsIn } from "../../testing/sim/plan/seeds.ts";
import type { ExitCode } from "../exit_code.ts";
import { type Output, Progress } from "../terminal/output.ts";
import type { SimulateCommandOptions } from "./options.ts";
import { commandLine, faultRows, formatCount, table } from "./report.ts";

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
    const { clients, lasting, leaseReads, nodes, profile, record, seconds, shrink } = options;
    const isTuned = [clients, nodes, record, seconds, options.export].some((value) => value !== undefined);
    if (isTuned || lasting || leaseReads || shrink || profile !== "chaos") {
      return TE.left(new BadInput("--deployments accepts only --seeds, --minutes, --workers and --json."));
    }
    overrides = { subject: DEPLOYMENTS, ...overrides };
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
  const stop = (): void => {
    stopped = true;
  };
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
    return refused("--history requires a format: add --export porcupine.");
  }
  if (history !== undefined) return E.right({ type: isOne ? "File" : "Folder", path: history });
  if (!isOne) {
    return refused("Exporting several runs requires a directory: pass one with --history.");
  }
  if (json) return refused("Cannot write a history and --json to the same output: specify a file with --history.");
  return E.right({ type: "Lines" });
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
  { profile, nodes, clients, seconds, leaseReads, lasting, deployments }: SimulateCommandOptions,
  seeds: number,
): string {
  if (deployments) return commandLine("simulate", { seeds, deployments });
  return commandLine("simulate", { seeds, profile, nodes, clients, seconds, leaseReads, lasting });
}

/** The results of many runs. */
interface SimulationReport {
  /** The seeds, in command-line syntax. */
  readonly seeds: string;
  readonly profile: string;
  /** Set if deployments were simulated, for which reducer steps are not counted. */
  readonly deployments?: boolean;
  readonly workers: number;
  readonly elapsedMs: number;
  readonly tally: Tally;
  /** The runs that failed, in the order of their seeds. */
  readonly failures: readonly FailedRun[];
  /** Required (message, role) pairs that did not occur. */
  readonly missing: readonly Pair[];
  /** Rare pairs that did not occur. */
  readonly rare: readonly Pair[];
  /** Pairs that occurred although they are listed as unreachable. */
  readonly unexpected: readonly Pair[];
  /** Whether there were enough runs for a missing pair to count as a failure. */
  readonly complete: boolean;
}

/** Whether all runs passed and the coverage requirements were met. */
function hasPassed({ failures, missing, unexpected, complete }: SimulationReport): boolean {
  return failures.length === 0 && unexpected.length === 0 && (missing.length === 0 || !complete);
}

/** The report as a table, followed by the failures. */
function describeReport(report: SimulationReport): readonly string[] {
  if (report.deployments) return [...summary(report), ...report.failures.flatMap(describeFailed)];
  return [
    ...summary(report),
    "",
    ...coverageMatrix(report.tally),
    "",
    ...describeMissing(report),
    ...describeUnexpected(report),
    ...report.failures.flatMap(describeFailed),
  ];
}

/** The report for `--json`. */
function reportToJson(report: SimulationReport): unknown {
  return { good: hasPassed(report), ...report, hoursAnHour: realTimeFactor(report) };
}

function describeFailed(run: FailedRun): readonly string[] {
  const [title, ...lines] = tellFailure(run);
  return ["", title, ...lines.map((line) => `  ${line}`)];
}

function summary(report: SimulationReport): readonly string[] {
  const { tally, seeds, profile, workers, elapsedMs, failures } = report;
  const { answered, rejected, unknown } = tally.requests;
  const rows: readonly (readonly [string, string])[] = [
    [
      "runs",
      `${formatCount(tally.runs)}: seeds ${seeds}, ` +
      `${report.deployments ? "deployments" : `profile ${profile}`}, ${workers} at a time`,
    ],
    [
      "simulated",
      `${(tally.simulatedMs / 3_600_000).toFixed(2)} hours in ${(elapsedMs / 1000).toFixed(1)} s: ` +
      `${formatCount(realTimeFactor(report))} times real time`,
    ],
    ["steps", `${formatCount(tally.steps)} of the reducer`],
    ...faultRows(tally.faults),
    ["elections", formatCount(tally.elections)],
    ["commits", `${formatCount(tally.commits)} entries`],
    ["snapshots", `${formatCount(tally.snapshotsRestored)} installed`],
    [
      "requests",
      `${formatCount(answered)} answered, ${formatCount(rejected)} rejected, ${formatCount(unknown)} unknown`,
    ],
    ["failures", failures.length === 0 ? "none" : `${formatCount(failures.length)} of ${formatCount(tally.runs)} runs`],
  ];
  const uncounted = report.deployments ? ["steps", "elections", "commits", "snapshots"] : [];
  return table(rows.filter(([name]) => !uncounted.includes(name)), 11);
}

/** The number of messages handled, by type and role. "-" marks unreachable pairs. */
function coverageMatrix({ coverage }: Tally): readonly string[] {
  const rows = MESSAGE_TYPES.map((type) =>
    ROLES.map((role) => {
      const count = coverage[`${type} ${role}`] ?? 0;
      return count === 0 && whyUnreachable(type, role) !== null ? "-" : formatCount(count);
    })
  );
  const width = 15;
  const line = (name: string, cells: readonly string[]): string =>
    name.padEnd(25) + cells.map((cell) => cell.padStart(width)).join("");
  const named = MESSAGE_TYPES.flatMap((type, i) => rows[i].every((cell) => cell === "-") ? [] : [line(type, rows[i])]);
  return [line("message", ROLES), ...named];
}

function describeMissing({ missing, rare, complete }: SimulationReport): readonly string[] {
  const seen = rare.length === 0 ? [] : [`Rare pairs not seen: ${describePairs(rare)}.`];
  if (missing.length === 0) return ["All required (message, role) pairs were covered.", ...seen];
  return [
    `Not seen: ${describePairs(missing)}.`,
    complete
      ? "A batch of this size must cover these pairs, so something prevents them from occurring."
      : "This is not a failure: full coverage is required only from 100 default-size chaos runs.",
    ...seen,
  ];
}

/** A line that lists the supposedly unreachable pairs that occurred, if any. */
function describeUnexpected({ unexpected }: SimulationReport): readonly string[] {
  if (unexpected.length === 0) return [];
  return [
    `Seen, but listed as unreachable: ${describePairs(unexpected)}. This is a bug either in the node or ` +
    "in effects/testing/sim/observe/coverage.ts.",
  ];
}

function describePairs(pairs: readonly Pair[]): string {
  const byMessage = groupBy(pairs.map((pair) => pair.split(" ")), ([type]) => type);
  return [...byMessage].map(([type, roles]) => `${type} at a ${roles.map(([, role]) => role).join(", ")}`).join("; ");
}

function realTimeFactor({ tally, elapsedMs }: SimulationReport): number {
  return Math.round(tally.simulatedMs / Math.max(elapsedMs, 1));
}
