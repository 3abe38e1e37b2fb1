// Loads the runs of one node into memory, and selects one of them. A run is the part of a recording between a start of the
// node and its end.
import { describeWrongStep, DetailedReplay } from "../../debugger/edit/wrong_step.ts";
import type { OpenRecording } from "../../debugger/open/mod.ts";
import { type Reducer, type Run, RunCollector } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { describePlace } from "../../base/problem.ts";
import { ReplayDiverged } from "./failures.ts";

/** A recording with its runs loaded into memory. */
export interface LoadedRecording {
  readonly name: string;
  readonly runs: readonly Run[];
}

interface ReadOptions {
  /** Whether to replay the steps, and to throw if they diverge from the recording. */
  readonly verify: boolean;
  /** Called with the bytes and steps read so far. */
  readonly progress: (bytes: number, steps: number) => void | Promise<void>;
}

export async function readRuns(
  { name, records }: OpenRecording,
  { verify, progress }: ReadOptions,
): Promise<LoadedRecording> {
  const collector = new RunCollector();
  const replay = new DetailedReplay();
  const count = { bytes: 0 };
  let steps = 0;
  for await (const batch of records(count)) {
    for (const placed of batch) {
      collector.take(placed);
      if (verify) replay.take(placed);
      if (placed.record.type === "Steps") steps += placed.record.messages.length;
    }
    await progress(count.bytes, steps);
  }
  const [wrong] = replay.wrong;
  if (wrong !== undefined) {
    const { difference: { details, place, step } } = wrong;
    throw new ReplayDiverged(`${describePlace(place)}: step ${step}: ${details}`, describeWrongStep(wrong), place);
  }
  if (collector.runs.length === 0) {
    throw new BadInput(`${name}: this recording has no complete keyframe to replay from.`);
  }
  return { name, runs: collector.runs };
}

/** Interprets `--run`: a number is a run's first segment, and anything else names a test of a message log. */
export function runOption(run: string | undefined): { readonly segment?: number; readonly run?: string } {
  if (run === undefined) return {};
  return /^\d+$/.test(run) ? { segment: Number(run) } : { run };
}

/** Selects the run that contains step `step`. `firstSegment` is required if several do. */
export function selectRun(
  { name, runs }: LoadedRecording,
  firstSegment: number | undefined,
  step?: number,
): Run {
  const chosen = firstSegment === undefined ? runs : runs.filter(({ segment }) => segment.run === firstSegment);
  if (chosen.length === 1) return chosen[0];
  if (chosen.length === 0) {
    throw new BadInput(`${name}: there is no run ${firstSegment}. The recording has ${describeRuns(runs)}.`);
  }
  const fitting = chosen.filter(({ before, inputs }) => {
    return step === undefined || (step >= before && step <= before + inputs.length);
  });
  if (fitting.length === 1) return fitting[0];
  throw new BadInput(`${name}: choose a run with --run. The recording has ${describeRuns(runs)}.`);
}

function describeRuns(runs: readonly Run[]): string {
  const list = runs.map(({ before, inputs, segment }) => {
    return `${segment.run} (steps ${before + 1} to ${before + inputs.length})`;
  });
  return `runs ${list.join(", ")}`;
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
