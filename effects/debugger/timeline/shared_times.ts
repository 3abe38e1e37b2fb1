// Converts the step times of all tracks to one shared clock, so that `order.ts` can merge them.
//
// `certain_pairs.ts` finds the messages whose send and receipt are certain, and `clocks.ts` computes each run's offset from
// them. If messages then still seem to arrive before they were sent, a clock may have been set during a run. The alignment
// is then repeated with the runs split into "parts" where their times jump, and the better result wins.
import { clockOffsets, type SendReceivePair, splitAtJumps } from "./clocks.ts";
import type { ClockRun, UnalignedRun } from "./clock_aligner.ts";
import { localTimes } from "./local_times.ts";
import type { SendIndex } from "./sends.ts";
import type { Track } from "./track.ts";
import { certainPairs, type PairingInput } from "./certain_pairs.ts";

/** The tolerated timestamp error in milliseconds. It is larger for recordings without per-step times. */
export const TIME_TOLERANCE_MS = { exact: 50, coarse: 2_000 } as const;

interface OrderOptions {
  /** The number of distinct messages. */
  readonly keys: number;
  /** Whether every step has its own time. */
  readonly isExact: boolean;
}

/** The times of all steps on a clock that all tracks share. */
export function sharedTimes(
  tracks: readonly Track[],
  sends: SendIndex,
  options: OrderOptions,
): readonly Float64Array<ArrayBuffer>[] {
  const times = tracks.map(localTimes);
  const input = { ...options, times };
  const whole = alignParts(tracks, sends, { ...input, parts: tracks.map(({ runs }) => runs), usesFirstCopies: false });
  // A jump in the times is a stall, unless the messages contradict that.
  const split = whole.contradictions === 0 ? whole : alignParts(tracks, sends, {
    ...input,
    parts: tracks.map(({ runs }, t) => runs.flatMap((run) => splitAtJumps(run, times[t]))),
    usesFirstCopies: true,
  });
  const { offsets, parts } = split.contradictions < whole.contradictions ? split : whole;
  for (const [t, { runs }] of tracks.entries()) {
    setClockErrors(runs, parts[t], offsets[t]);
    shiftTimes(times[t], parts[t], offsets[t]);
  }
  return times;
}

/** Stores in each run how far its wall clock was ahead of the shared clock. */
function setClockErrors(runs: Track["runs"], parts: readonly ClockRun[], offsets: readonly number[]): void {
  let startedRuns = 0;
  for (const [i, { began, resumesAt }] of parts.entries()) {
    if (resumesAt === undefined) {
      runs[startedRuns].aheadMs = began === null ? null : Math.round(began - offsets[i]);
      startedRuns++;
    } else if (Math.abs(offsets[i] - offsets[i - 1]) > TIME_TOLERANCE_MS.exact) {
      // No single difference describes a clock that was set during the run.
      runs[startedRuns - 1].aheadMs = null;
    }
  }
}

/** Converts a track's times to the shared clock in place, and keeps them from decreasing. */
function shiftTimes(times: Float64Array, parts: readonly ClockRun[], offsets: readonly number[]): void {
  let latest = -Infinity;
  for (const [i, { afterLast, first }] of parts.entries()) {
    for (let step = first; step < afterLast; step++) {
      latest = Math.max(latest, times[step] + offsets[i]);
      times[step] = latest;
    }
  }
}

interface Alignment {
  /** For each track, the parts that have an offset of their own, and their offsets to the shared clock. */
  readonly parts: readonly (readonly ClockRun[])[];
  readonly offsets: readonly (readonly number[])[];
  /** The number of messages that still arrive before they are sent, and of steps that precede the previous one. */
  readonly contradictions: number;
}

type AlignmentInput = Omit<PairingInput, "bases">;

function alignParts(tracks: readonly Track[], sends: SendIndex, input: AlignmentInput): Alignment {
  const { isExact, parts, times } = input;
  // `clocks.ts` takes the parts of all tracks in one list. `bases` has the position of each track's first part in it.
  const runs: UnalignedRun[] = [];
  const bases: number[] = [];
  for (const [t, ofTrack] of parts.entries()) {
    bases.push(runs.length);
    for (const [i, part] of ofTrack.entries()) {
      const lastMs = part.afterLast > part.first ? times[t][part.afterLast - 1] : 0;
      runs.push({ ...part, previous: i === 0 ? null : runs.length - 1, lastMs });
    }
  }
  const offsets = clockOffsets(runs, certainPairs(tracks, sends, { ...input, bases }));

  const toleranceMs = isExact ? TIME_TOLERANCE_MS.exact : TIME_TOLERANCE_MS.coarse;
  const allPairs = certainPairs(tracks, sends, { ...input, bases, usesFirstCopies: true });
  return {
    parts,
    offsets: parts.map(({ length }, t) => offsets.slice(bases[t], bases[t] + length)),
    contradictions: countBackwardSteps(input, toleranceMs) + countEarlyArrivals(allPairs, offsets, toleranceMs),
  };
}

function countBackwardSteps({ parts, times }: AlignmentInput, toleranceMs: number): number {
  let count = 0;
  for (const [t, ofTrack] of times.entries()) {
    for (const { afterLast, first } of parts[t]) {
      for (let step = first + 1; step < afterLast; step++) {
        if (ofTrack[step] < ofTrack[step - 1] - toleranceMs) count++;
      }
    }
  }
  return count;
}

function countEarlyArrivals(pairs: Iterable<SendReceivePair>, offsets: readonly number[], toleranceMs: number): number {
  let count = 0;
  for (const { from, received, sent, to } of pairs) {
    if (received + offsets[to] < sent + offsets[from] - toleranceMs) count++;
  }
  return count;
}
