// `failover`: repeatedly kills the leader and measures the time until the next acknowledged write.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { Problem } from "../../runtime/problem.ts";
import { ProcessCluster } from "../../testing/processes/cluster.ts";
import { startAll } from "../../testing/trials/cluster.ts";
import { type FailoverResult, measureFailover } from "../../testing/trials/failover.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import { type Output, type Progress, withProgress } from "../terminal/output.ts";
import type { FailoverCommandOptions } from "./options.ts";
import { table } from "./report.ts";
import type { MakeCluster } from "./torture.ts";

/** The highest acceptable median failover time, in election timeouts. */
const MAX_MEDIAN_TIMEOUTS = 2;
const HEARTBEATS_PER_TIMEOUT = 10;
/** The timeout of each step, in election timeouts. */
const STEP_TIMEOUTS = 30;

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
      else describe(measured, settings).forEach(output.out);
      return passed ? 0 : 1;
    }),
  );
}

type Settings = Omit<FailoverCommandOptions, "json">;

async function measure(
  { times, nodes, electionMs }: Settings,
  makeCluster: MakeCluster,
  bar: Progress,
): Promise<Either<string, FailoverResult>> {
  const folder = await Deno.makeTempDir({ prefix: "raftfold-failover-" });
  const cluster = makeCluster({
    nodes,
    folder,
    electionMs,
    heartbeatMs: Math.floor(electionMs / HEARTBEATS_PER_TIMEOUT),
  });
  try {
    const started = await startAll(cluster);
    if (E.isLeft(started)) return started;
    const boundMs = STEP_TIMEOUTS * electionMs;
    return await measureFailover({ cluster, electionMs, times, boundMs, watch: (done) => bar.update(done, done) });
  } finally {
    await cluster.close();
    await Deno.remove(folder, { recursive: true });
  }
}

function describe(
  { waits, medianMs, median }: FailoverResult,
  { times, nodes, electionMs }: Settings,
): readonly string[] {
  return table([
    ["run", `killed the leader of ${nodes} nodes ${times} times; election timeout ${electionMs} ms`],
    ["waits", `${waits.map((wait) => wait.toFixed(0)).join(", ")} ms until a write was acknowledged`],
    ["median", `${medianMs.toFixed(0)} ms: ${median.toFixed(2)} election timeouts (limit: ${MAX_MEDIAN_TIMEOUTS})`],
  ], 10);
}
