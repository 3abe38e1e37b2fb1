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
  const numbered: NumberedPart[] = [];
  for (const part of parts) {
    const previous = numbered.at(-1);
    const isRestart = part.isStart && !(stepsOldStates && part.isKnown);
    numbered.push(previous === undefined || isRestart ? beginningRun(part, previous) : continuingRun(part, previous));
  }
  return numbered;
}

/** A node that repeats its state has already taken at least one step. */
function beginningRun(part: RunPart, previous: NumberedPart | undefined): NumberedPart {
  return { ...part, run: (previous?.run ?? 0) + 1, before: part.isRepeated ? 1 : 0 };
}

/** Before a state that the node has not had, at least one step is missing, which makes a gap in the recording. */
function continuingRun(part: RunPart, { before, inputs, run }: NumberedPart): NumberedPart {
  const missingSteps = part.isKnown ? 0 : 1;
  return { ...part, run, before: before + inputs.length + missingSteps };
}

export function* recordsWithPositions(
  placeOf: (line: number) => OrderedPlace,
  parts: readonly NumberedPart[],
  { moments, needsAlignment }: LogTimes,
): Generator<PlacedRecord> {
  // Clocks are aligned run by run, so each run needs a start time, and steps that are timed from that start.
  const starts = needsAlignment ? runStartsOf(parts, moments) : new Map<number, number>();
  let begunParts = 0;
  let line = 0;
  let runStart = 0;
  for (const record of recordsOf(parts.map((part) => asRun(part, starts.get(part.run))))) {
    const beginsPart = record.type === "Segment" || record.type === "Gap";
    if (beginsPart) {
      line = parts[begunParts].line;
      runStart = starts.get(parts[begunParts].run) ?? 0;
      begunParts++;
    }
    if (record.type !== "Steps") {
      yield { record, place: placeOf(line) };
      continue;
    }
    // The inputs of a part carry a moment in place of a time. `Moments` maps it to the line and to the logged time.
    const moment = record.ms;
    line = moments.lineOf(moment);
    const { at, file } = placeOf(line);
    const place: OrderedPlace = { file, at, unit: "line", order: moment };
    yield { record: { ...record, ms: moments.timeOf(moment) - runStart }, place };
  }
}

/** The time of the first step of each run. */
function runStartsOf(parts: readonly NumberedPart[], moments: Moments): ReadonlyMap<number, number> {
  const starts = new Map<number, number>();
  for (const { inputs, run } of parts) {
    if (inputs.length > 0 && !starts.has(run)) starts.set(run, Math.floor(moments.timeOf(inputs[0].ms)));
  }
  return starts;
}

function asRun({ before, inputs, node, run }: NumberedPart, startMs: number | undefined): Run {
  const began = startMs === undefined ? O.none : O.some(new Date(startMs).toISOString());
  return { ...runOf(node, [], { version: EXACT_TIMES, run, sequence: run, began }), before, inputs, ended: false };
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
