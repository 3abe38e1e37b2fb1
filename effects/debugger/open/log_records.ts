// Writes the parts of a node from a message log (`run_parts.ts`) as the records of a recording, each with its line in the log.
import * as O from "fp-ts/lib/Option.js";
import type { Version } from "../../wire/version.ts";
import { type OrderedPlace, type PlacedRecord, type Records, recordsOf, type Run, runOf } from "../../recording/mod.ts";
import type { Moments, RunPart } from "./run_parts.ts";

interface LogTimes {
  readonly moments: Moments;
  /** Whether the times come from the clocks of several processes. */
  readonly needsAlignment: boolean;
}

/** The first version of recordings in which each step has a time of its own, as each line of a log does. */
export const EXACT_TIMES: Version = { major: 1, minor: 2 };

const BATCH_SIZE = 256;

interface NumberedPart extends RunPart {
  readonly run: number;
  /** The number of earlier steps in the run. */
  readonly before: number;
}

/** Assigns the parts to runs. If the host has the bug of stepping old states, a state that it has had before is no restart. */
export function assignRuns(
  parts: readonly RunPart[],
  { stepsOldStates }: { readonly stepsOldStates: boolean },
): readonly NumberedPart[] {
  let run = 0;
  let steps = 0;
  return parts.map((part) => {
    const isRestart = part.isStart && !(stepsOldStates && part.isKnown);
    if (run === 0 || isRestart) {
      run++;
      steps = part.isRepeated ? 1 : 0;
    } else if (!part.isKnown) {
      steps++; // at least one step is missing, which makes a gap in the recording
    }
    const before = steps;
    steps += part.inputs.length;
    return { ...part, run, before };
  });
}

export function* recordsWithPositions(
  placeOf: (line: number) => OrderedPlace,
  parts: readonly NumberedPart[],
  { moments, needsAlignment }: LogTimes,
): Generator<PlacedRecord> {
  // Clocks are aligned run by run, so each run needs a start time, and steps that are timed from that start.
  const starts = new Map<number, number>();
  if (needsAlignment) {
    for (const { inputs, run } of parts) {
      if (inputs.length > 0 && !starts.has(run)) starts.set(run, Math.floor(moments.timeOf(inputs[0].ms)));
    }
  }
  const dateOf = (run: number) => O.map((ms: number) => new Date(ms).toISOString())(O.fromNullable(starts.get(run)));
  const runs = parts.map(({ before, inputs, node, run }): Run => ({
    ...runOf(node, [], { version: EXACT_TIMES, run, sequence: run, began: dateOf(run) }),
    before,
    inputs,
    ended: false,
  }));
  // Each part begins with a `Segment` or a `Gap` record.
  let partIndex = -1;
  let line = 0;
  for (const record of recordsOf(runs)) {
    if (record.type === "Segment" || record.type === "Gap") line = parts[++partIndex].line;
    if (record.type !== "Steps") {
      yield { record, place: placeOf(line) };
      continue;
    }
    const moment = record.ms;
    line = moments.lineOf(moment);
    const { at, file } = placeOf(line);
    const place: OrderedPlace = { file, at, unit: "line", order: moment };
    const runStart = starts.get(parts[partIndex].run) ?? 0;
    yield { record: { ...record, ms: moments.timeOf(moment) - runStart }, place };
  }
}

/** Gives the steps of a joined log their logged times again, as the steps of any other log have them. */
export async function* withLoggedTimes(records: Records): AsyncGenerator<readonly PlacedRecord[]> {
  let start = 0;
  for await (const batch of records) {
    yield batch.map(({ place, record }): PlacedRecord => {
      if (record.type === "Steps") return { place, record: { ...record, ms: start + record.ms } };
      if (record.type !== "Segment") return { place, record };
      start = O.isSome(record.began) ? Date.parse(record.began.value) : 0;
      return { place, record: { ...record, began: O.none } };
    });
  }
}

/** Batching avoids holding all records in memory. */
export function* inBatches(
  records: Iterable<PlacedRecord>,
  checkMemory: () => void,
): Generator<readonly PlacedRecord[]> {
  let batch: PlacedRecord[] = [];
  for (const record of records) {
    batch.push(record);
    if (batch.length < BATCH_SIZE) continue;
    checkMemory();
    yield batch;
    batch = [];
  }
  yield batch;
}
