// Follows up on a failed simulation: reruns it to check that it is reproducible and to record its nodes, and then shrinks
// its plan to the smallest one that fails the same check.
import { RunRecording } from "./batch/recording.ts";
import type { FailedRun, Smallest } from "./observe/describe.ts";
import type { FailedOutcome, Failure, RunOutcome } from "./observe/outcome.ts";
import type { Plan } from "./plan/plan.ts";
import { shrinkPlan } from "./plan/shrink.ts";

/** Runs a plan, and records it if a recording is given. */
export type PlanRunner = (plan: Plan, recording?: RunRecording) => Promise<RunOutcome>;

export interface InvestigateOptions {
  /** The command or code that reproduces the run. */
  readonly repeat: string;
  /** The directory in which to create the `seed-N` recordings. Default: do not record. */
  readonly recordings?: string;
  /** The maximum number of runs spent shrinking; 0 disables shrinking. */
  readonly shrinkRuns: number;
}

/** Checks that a failure is reproducible, records it and shrinks it. */
export async function investigateFailure(
  { failure, hash, plan }: FailedOutcome,
  run: PlanRunner,
  { recordings, repeat, shrinkRuns }: InvestigateOptions,
): Promise<FailedRun> {
  const recording = recordings === undefined ? undefined : new RunRecording();
  const unrepeatable = (await run(plan, recording)).hash !== hash;
  const saved = recording === undefined ? {} : await save(recording, `${recordings}/seed-${plan.seed}`);
  const smallest = unrepeatable || shrinkRuns === 0 ? null : await smallestPlan({ plan, failure }, run, shrinkRuns);
  return { seed: plan.seed, failure, repeat, ...saved, smallest, unrepeatable };
}

/** Returns an error as text instead of throwing it, so that it does not hide the run's own failure. */
function save(recording: RunRecording, directory: string): Promise<Pick<FailedRun, "recording" | "unrecorded">> {
  return recording.copyTo(directory).then(
    () => ({ recording: directory }),
    (error) => ({ unrecorded: String(error?.message ?? error) }),
  );
}

/** Shrinks a failed plan, in at most `runs` runs, to the smallest that violates the same check. */
export async function smallestPlan(
  { plan, failure }: { readonly plan: Plan; readonly failure: Failure },
  run: (plan: Plan) => Promise<RunOutcome>,
  runs: number,
): Promise<Smallest> {
  let smallest = failure;
  const shrunk = await shrinkPlan(plan, async (candidate) => {
    const { failure: candidateFailure } = await run(candidate);
    if (candidateFailure?.check !== failure.check) return false;
    smallest = candidateFailure;
    return true;
  }, { runs, failedAt: failure.at });
  return { plan: shrunk.plan, failure: smallest, runs: shrunk.runs };
}
