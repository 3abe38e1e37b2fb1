// `torture`: injects faults into node processes and checks linearizability, durability and recovery.
// `failover`: repeatedly kills the leader and measures the time until the next acknowledged write.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { type Problem, reasonOf } from "../../../effects/base/problem.ts";
import { type Random, systemRandom } from "../../../effects/base/random/random.ts";
import { encodeHistory } from "../../../effects/testing/history/history.ts";
import type { Verdict } from "../../../effects/testing/history/linearizable.ts";
import { OPERATION_NAMES } from "../../../effects/testing/history/operation.ts";
import { ProcessCluster, type ProcessClusterOptions } from "../processes/cluster.ts";
import { MAX_SEED } from "../../../effects/testing/sim/plan/seeds.ts";
import type { TrialCluster } from "../trials/cluster.ts";
import { type FailoverResult, measureFailover, measureStart, median } from "../trials/failover.ts";
import { CLUSTER_FAULTS } from "../../../effects/testing/trials/faults.ts";
import { type JobTrial, measureJobFailover, measureLoneStart } from "../trials/library_failover.ts";
import { hasPassed, type OutcomeCounts, type TrialReport } from "../trials/report.ts";
import { runTrial, type TrialOptions } from "../trials/trial.ts";
import { type ExitCode, Failure } from "../../../effects/cli/exit_code.ts";
import type { Output } from "../../../effects/cli/terminal/output.ts";
import { type Progress, withProgress } from "../../../effects/cli/terminal/progress.ts";
import { listenForSignals } from "../../../effects/cli/terminal/signals.ts";
import type { FailoverCommandOptions, TortureOptions } from "./options.ts";
import { commandLine, faultRows, formatCount, table } from "../../../effects/cli/testing/report.ts";

/** The highest acceptable median failover time, in election timeouts. */
const MAX_MEDIAN_TIMEOUTS = 2;
const HEARTBEATS_PER_TIMEOUT = 10;
/** The timeout of each step, in election timeouts. */
const STEP_TIMEOUTS = 30;

/** A cluster that is closed when the trial is over. */
export interface OwnedCluster extends TrialCluster {
  /** Stops the nodes and releases their resources. */
  close(): Promise<void>;
}

/** Creates the cluster. Tests substitute one that needs no processes. */
export type MakeCluster = (options: ProcessClusterOptions) => OwnedCluster;

const ROUND_MS = 30_000;

/** Runs the trial and prints a table or one JSON object. */
export function torture(
  options: TortureOptions,
  output: Output,
  makeCluster: MakeCluster = (options) => new ProcessCluster(options),
): TaskEither<Problem, ExitCode> {
  const { data, history, json, ...flags } = options;
  const settings = trialSettings(flags, systemRandom);
  return pipe(
    withProgress(output, settings.totalMs, (bar) =>
      TE.fromTask(async () => {
        const folder = data ?? await Deno.makeTempDir({ prefix: "raftfold-torture-" });
        await Deno.mkdir(folder, { recursive: true });
        const cluster = makeCluster({ ...clusterOptions(flags), folder });
        const report = await runAndClose({ ...settings, cluster }, cluster, (doneMs, requests) =>
          bar.update(doneMs, requests));
        return { folder, report };
      })),
    TE.map(({ folder, report }): ExitCode => {
      const passed = hasPassed(report);
      const file = passed && history === undefined ? undefined : history ?? `${folder}/history.jsonl`;
      if (file !== undefined) Deno.writeTextFileSync(file, encodeHistory(report.history));
      const repeat = reproCommand(flags, settings.seed);
      if (json) output.out(JSON.stringify({ good: passed, ...report, history: file ?? null, repeat }));
      else describe(report, { folder, file, repeat }).forEach(output.out);
      if (data === undefined && passed) Deno.removeSync(folder, { recursive: true });
      return passed ? 0 : 1;
    }),
  );
}

/** Runs the trial and stops all nodes afterwards, even after Ctrl-C. */
async function runAndClose(
  options: TrialOptions,
  cluster: OwnedCluster,
  watch: (doneMs: number, requests: number) => Promise<void>,
): Promise<TrialReport> {
  const stop = new AbortController();
  const signals = listenForSignals();
  void signals.first.then(() => stop.abort());
  try {
    return await runTrial({ ...options, signal: stop.signal }, watch);
  } finally {
    signals.close();
    await cluster.close();
  }
}

type TrialFlags = Omit<TortureOptions, "data" | "history" | "json">;

/** Converts command-line options to trial options. */
export function trialSettings(
  { minutes, seed, clients, faults, electionMs, recoveryMs }: TrialFlags,
  random: Random,
): Omit<TrialOptions, "cluster"> {
  return {
    electionMs,
    clients,
    totalMs: minutes * 60_000,
    roundMs: ROUND_MS,
    seed: seed ?? Math.floor(random.next() * MAX_SEED),
    faults: faults ?? CLUSTER_FAULTS,
    thinkMs: 10,
    recoveryMs: recoveryMs ?? Math.max(20_000, 20 * electionMs),
  };
}

/** Servers time requests out before clients do, and compact often so that snapshots are sent. */
export function clusterOptions(
  { nodes, electionMs, leaseReads, store }: TrialFlags,
): Omit<ProcessClusterOptions, "folder"> {
  const flags = [
    ...["--timeout-ms", String(2 * electionMs), "--compact-entries", "2000", "--keep-entries", "200"],
    ...(leaseReads ? ["--lease-reads"] : []),
    ...(store === undefined ? [] : ["--store", store]),
  ];
  return { nodes, electionMs, heartbeatMs: Math.floor(electionMs / 10), proxied: true, flags };
}

/** The command line that repeats this trial with the same seed. */
export function reproCommand(
  { minutes, nodes, clients, faults, electionMs, recoveryMs, store, leaseReads }: TrialFlags,
  seed: number,
): string {
  return commandLine("torture", {
    minutes: unlessDefault(1, minutes),
    seed,
    nodes: unlessDefault(3, nodes),
    clients: unlessDefault(8, clients),
    faults: faults === undefined ? undefined : faults.join(",") || "none",
    electionMs: unlessDefault(1_000, electionMs),
    recoveryMs,
    store,
    leaseReads,
  });
}

function describe(
  report: TrialReport,
  { folder, file, repeat }: { readonly folder: string; readonly file: string | undefined; readonly repeat: string },
): readonly string[] {
  if (hasPassed(report)) return describeReport(report);
  return [
    ...describeReport(report),
    "",
    ...report.failures,
    "",
    `The history of this round is in ${file}; the data and the logs of the nodes are in ${folder}.`,
    `To repeat it: ${repeat}`,
  ];
}

// ---- Torture report ----
// Formats the result of `torture` as a table.

export function describeReport(report: TrialReport): readonly string[] {
  const { seed, nodes, clients, rounds, elapsedMs, verdict, failures } = report;
  const seconds = elapsedMs / 1000;
  const total = OPERATION_NAMES.reduce((sum, name) => sum + report.operations[name].ok, 0);
  const rows: readonly (readonly [string, string])[] = [
    ["run", `seed ${seed}, ${nodes} nodes, ${clients} clients, ${rounds} rounds in ${seconds.toFixed(0)} s`],
    ...faultRows(report.faults),
    ...OPERATION_NAMES.map((name) => [name, describeOutcomes(report.operations[name])] as const),
    ["rate", `${formatCount(total / Math.max(seconds, 0.001))} successful operations/s`],
    ["leader", `elected within ${formatCount(report.leaderAfterMs)} ms of healing`],
    ["linearizable", `${VERDICT_LABELS[verdict]}: ${formatCount(report.keys)} single-key histories`],
    ["acknowledged", `${formatCount(report.acknowledged)} writes checked for durability`],
    ["result", failures.length === 0 && verdict === "Linearizable" ? "passed" : "failed"],
  ];
  return table(rows, 14);
}

const VERDICT_LABELS: Readonly<Record<Verdict["type"], string>> = {
  Linearizable: "yes",
  NotLinearizable: "no",
  GaveUp: "unknown",
};

function describeOutcomes({ ok, failed, unknown }: OutcomeCounts): string {
  return `${formatCount(ok)} answered, ${formatCount(failed)} rejected, ${formatCount(unknown)} unknown`;
}

/** Runs the measurement. Exits with 1 if the median exceeds two election timeouts. */
export function failover(
  { json, ...settings }: FailoverCommandOptions,
  output: Output,
  makeCluster: MakeCluster = (options) => new ProcessCluster(options),
): TaskEither<Problem, ExitCode> {
  return pipe(
    withProgress(output, settings.times, (bar) => () => measure(settings, makeCluster, bar)),
    TE.mapLeft((why) => new Failure(why)),
    TE.map((measured): ExitCode => {
      const passed = measured.median <= MAX_MEDIAN_TIMEOUTS;
      if (json) output.out(JSON.stringify({ good: passed, ...settings, ...measured }));
      else describeFailovers(measured, settings).forEach(output.out);
      return passed ? 0 : 1;
    }),
  );
}

type Settings = Omit<FailoverCommandOptions, "json">;

/** The failovers of RaftKV processes, and the related waits, in milliseconds. */
interface Measured extends FailoverResult {
  readonly worstMs: number;
  readonly startMs: number;
  readonly jobMedianMs: number;
  readonly loneStartMs: number;
  /** The medians with that option: the job and a write after a kill, and the job after a graceful close. */
  readonly leaseEndsOnDisconnect: { readonly jobMs: number; readonly writeMs: number; readonly closeMs: number };
}

/** Each failover of a job takes about two election timeouts, and their results hardly vary. */
const MAX_JOB_FAILOVERS = 5;

async function measure(
  { times, nodes, electionMs }: Settings,
  makeCluster: MakeCluster,
  bar: Progress,
): Promise<Either<string, Measured>> {
  const folder = await Deno.makeTempDir({ prefix: "raftfold-failover-" });
  const [heartbeatMs, boundMs] = [Math.floor(electionMs / HEARTBEATS_PER_TIMEOUT), STEP_TIMEOUTS * electionMs];
  const cluster = makeCluster({ nodes, folder, electionMs, heartbeatMs });
  try {
    const started = await measureStart({ cluster, electionMs, boundMs });
    if (E.isLeft(started)) return started;
    const watch = (done: number): Promise<void> => bar.update(done, done);
    const result = await measureFailover({ cluster, electionMs, times, boundMs, watch });
    if (E.isLeft(result)) return result;
    await cluster.kill(...cluster.ids);
    const library = { folder, electionMs, heartbeatMs, boundMs };
    const loneStartMs = await measureLoneStart(library);
    const medianOf = async (trial: JobTrial): Promise<number> =>
      median(await measureJobFailover(library, trial, Math.min(times, MAX_JOB_FAILOVERS)));
    const jobMedianMs = await medianOf({ leader: "killed", until: "job", leaseEndsOnDisconnect: false });
    const leaseEndsOnDisconnect = {
      jobMs: await medianOf({ leader: "killed", until: "job", leaseEndsOnDisconnect: true }),
      writeMs: await medianOf({ leader: "killed", until: "write", leaseEndsOnDisconnect: true }),
      closeMs: await medianOf({ leader: "closed", until: "job", leaseEndsOnDisconnect: true }),
    };
    const worstMs = Math.max(...result.right.waits);
    return E.right({
      ...result.right,
      worstMs,
      startMs: started.right,
      jobMedianMs,
      loneStartMs,
      leaseEndsOnDisconnect,
    });
  } catch (error) {
    return E.left(reasonOf(error));
  } finally {
    await cluster.close();
    await Deno.remove(folder, { recursive: true });
  }
}

function describeFailovers(
  { waits, medianMs, median, worstMs, startMs, jobMedianMs, loneStartMs, leaseEndsOnDisconnect: short }: Measured,
  { times, nodes, electionMs }: Settings,
): readonly string[] {
  return table([
    ["run", `killed the leader of ${nodes} nodes ${times} times; election timeout ${electionMs} ms`],
    ["waits", `${waits.map((wait) => wait.toFixed(0)).join(", ")} ms until a write was acknowledged`],
    ["median", `${medianMs.toFixed(0)} ms: ${median.toFixed(2)} election timeouts (limit: ${MAX_MEDIAN_TIMEOUTS})`],
    ["worst", `${worstMs.toFixed(0)} ms`],
    ["start", `${startMs.toFixed(0)} ms from starting ${nodes} new processes until a write was acknowledged`],
    ["job", `${jobMedianMs.toFixed(0)} ms until the job of runOnLeader ran again (median; it waits for the lease)`],
    ["alone", `${loneStartMs.toFixed(0)} ms from calling a lone replicate until its first dispatch resolved`],
    ["moved", `${short.jobMs.toFixed(0)} ms until the job ran again with leaseEndsOnDisconnect (median)`],
    ["written", `${short.writeMs.toFixed(0)} ms until a store with such a job acknowledged a write (median)`],
    ["closed", `${short.closeMs.toFixed(0)} ms until such a job ran again after a graceful close (median)`],
  ], 10);
}

/** Returns `value`, or undefined if it equals the default. */
function unlessDefault<A>(usual: A, value: A): A | undefined {
  return value === usual ? undefined : value;
}
