// Follows up on the failed runs of `simulate`: the first few are recorded and shrunk, and each gets a command that repeats it.
import type { Subject } from "../../testing/sim/batch/subject.ts";
import { investigateFailure, type PlanRunner } from "../../testing/sim/investigate_failure.ts";
import type { FailedRun } from "../../testing/sim/observe/describe.ts";
import type { FailedOutcome } from "../../testing/sim/observe/outcome.ts";
import type { Output } from "../terminal/output.ts";
import { Progress } from "../terminal/progress.ts";
import type { SimulateCommandOptions } from "./options.ts";
import { commandLine } from "./report.ts";

/** The number of failures that are recorded, shrunk and reported in full. The rest get a summary. */
const MAX_DETAILED_FAILURES = 3;
/** The maximum number of runs spent shrinking one failure. */
const SHRINK_RUNS = 400;

/** Examines the failed runs and writes the recordings of the first few to `folder`. */
export async function investigateFailures(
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
    const run: PlanRunner = async (plan, recording) => {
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
