// Reads and selects one node's runs for `diff`, `fork` and `shrink`.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { step as coreStep } from "../../../core/step.ts";
import { describeWrongStep, DetailedReplay } from "../../replay/edit/wrong_step.ts";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import { describePlace } from "../../replay/recording/record.ts";
import { type Reducer, type Run, RunCollector } from "../../replay/recording/run.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, type Problem } from "../../runtime/problem.ts";
import type { Output } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import { ReplayDiverged } from "./failures.ts";
import { UnfinishedRuns } from "./unfinished.ts";

/** A recording with its runs loaded into memory. */
export interface LoadedRecording {
  readonly name: string;
  readonly runs: readonly Run[];
}

export interface ReadRunsOptions {
  /** Fail if the replay diverges from the recording. Default: true. */
  readonly verify?: boolean;
  /** Called periodically with the bytes and steps read. */
  readonly progress?: (bytes: number, steps: number) => void | Promise<void>;
}

/** Reads the runs of `recording` with a progress bar. */
export function readNode(
  recording: OpenRecording,
  output: Output,
  options: Pick<ReadRunsOptions, "verify"> = {},
): TaskEither<Problem, LoadedRecording> {
  const unfinished = new UnfinishedRuns();
  const [watched] = unfinished.in([recording]);
  return pipe(
    withProgress(
      output,
      recording.bytes,
      (bar) => readRuns(watched, { ...options, progress: (bytes, steps) => bar.update(bytes, steps) }),
    ),
    TE.map((read) => {
      unfinished.warn(output);
      return read;
    }),
  );
}

export function readRuns(
  { name, records }: OpenRecording,
  { progress = () => {}, verify = true }: ReadRunsOptions = {},
): TaskEither<Problem, LoadedRecording> {
  const collector = new RunCollector();
  const replay = new DetailedReplay();
  const count = { bytes: 0 };
  let steps = 0;
  return pipe(
    attempt(async () => {
      for await (const some of records(count)) {
        for (const placed of some) {
          collector.take(placed);
          if (verify) replay.take(placed);
          if (placed.record.type === "Steps") steps += placed.record.messages.length;
        }
        await progress(count.bytes, steps);
      }
    }),
    TE.flatMapEither(() => requireNoDivergence(replay)),
    TE.map(() => ({ name, runs: collector.runs })),
    TE.filterOrElse(
      ({ runs }) => runs.length > 0,
      () => new BadInput(`${name}: this recording has no complete keyframe to replay from.`),
    ),
  );
}

function requireNoDivergence({ wrong: [wrong] }: DetailedReplay): Either<Problem, void> {
  if (wrong === undefined) return E.right(undefined);
  const { difference: { details, place, step } } = wrong;
  const lines = [`${describePlace(place)}: step ${step}: ${details}`, ...describeWrongStep(wrong)];
  return E.left(new ReplayDiverged(lines.join("\n  "), place));
}

/** Interprets `--run`: a number is a run's first segment, and anything else names an etcd run. */
export function runOption(run: string | undefined): { readonly segment?: number; readonly run?: string } {
  if (run === undefined) return {};
  return /^\d+$/.test(run) ? { segment: Number(run) } : { run };
}

/** Selects the run that contains step `number`. `wanted`, a run's first segment, is required if several do. */
export function selectRun(
  { name, runs }: LoadedRecording,
  wanted: number | undefined,
  number?: number,
): Either<Problem, Run> {
  const chosen = wanted === undefined ? runs : runs.filter(({ segment }) => segment.run === wanted);
  if (chosen.length === 1) return E.right(chosen[0]);
  if (chosen.length === 0) {
    return E.left(new BadInput(`${name}: there is no run ${wanted}. The recording has ${describeRuns(runs)}.`));
  }
  const fitting = chosen.filter(({ before, inputs }) => {
    return number === undefined || (number >= before && number <= before + inputs.length);
  });
  if (fitting.length === 1) return E.right(fitting[0]);
  return E.left(new BadInput(`${name}: choose a run with --run. The recording has ${describeRuns(runs)}.`));
}

function describeRuns(runs: readonly Run[]): string {
  const list = runs.map(({ before, inputs, segment }) => {
    return `${segment.run} (steps ${before + 1} to ${before + inputs.length})`;
  });
  return `runs ${list.join(", ")}`;
}

/** Runs `work` with a reducer that advances a progress bar of about `total` steps. */
export function withStepProgress<A>(
  total: number,
  output: Output,
  work: (step: Reducer) => TaskEither<Problem, A>,
): TaskEither<Problem, A> {
  return withProgress(output, total, (bar) =>
    pipe(
      TE.fromTask(() => bar.ready()),
      TE.flatMap(() => work(countingReducer(coreStep, (steps) => bar.show(steps, steps)))),
    ));
}

/** Wraps a reducer to report its step count periodically. */
export function countingReducer(reducer: Reducer, progress: (steps: number) => void): Reducer {
  let steps = 0;
  return (node, message) => {
    if (++steps % PROGRESS_INTERVAL_STEPS === 0) progress(steps);
    return reducer(node, message);
  };
}

const PROGRESS_INTERVAL_STEPS = 256;
