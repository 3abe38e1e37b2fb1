// Converts the step times of all tracks to one shared clock, so that `order.ts` can merge them.
//
// This file finds the messages whose send and receipt are certain, and `clocks.ts` computes an offset for each run from
// them. If messages then still seem to arrive before they were sent, a clock may have been set during a run. The alignment
// is then repeated with the runs split into "parts" where their times jump, and the better result wins.
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { clockOffsets, type ClockRun, type SendReceivePair, splitAtJumps, type UnalignedRun } from "./clocks.ts";
import { localTimes } from "./local_times.ts";
import { NO_MESSAGE, type SendIndex } from "./sends.ts";
import { NO_KEY, type Track } from "./track.ts";

/** The tolerated timestamp error in milliseconds. It is larger for recordings without per-step times. */
export const TIME_TOLERANCE_MS = { exact: 50, coarse: 2_000 } as const;

const APPEND = MESSAGE_TYPES.code("Append");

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
      runs[startedRuns++].aheadMs = began === null ? null : Math.round(began - offsets[i]);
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

interface AlignmentInput extends OrderOptions, Pick<Alignment, "parts"> {
  /** The times of each track on its own clock. */
  readonly times: readonly Float64Array[];
  /** Whether to pair the first of several identical messages too. A follower sends few others in a short part. */
  readonly usesFirstCopies: boolean;
}

function alignParts(tracks: readonly Track[], sends: SendIndex, input: AlignmentInput): Alignment {
  const { isExact, parts, times } = input;
  const runs: UnalignedRun[] = [];
  const bases: number[] = [];
  const toleranceMs = isExact ? TIME_TOLERANCE_MS.exact : TIME_TOLERANCE_MS.coarse;
  let contradictions = 0;
  parts.forEach((ofTrack, t) => {
    bases.push(runs.length);
    ofTrack.forEach((run, i) => {
      const lastMs = run.afterLast > run.first ? times[t][run.afterLast - 1] : 0;
      runs.push({ ...run, previous: i === 0 ? null : runs.length - 1, lastMs });
      for (let at = run.first + 1; at < run.afterLast; at++) {
        if (times[t][at] < times[t][at - 1] - toleranceMs) contradictions++;
      }
    });
  });
  const isWhole = tracks.every(({ resumptions }) => resumptions.length === 0);
  const pairsOf = (usesFirstCopies: boolean): Iterable<SendReceivePair> => {
    const pairs = (): Iterable<MessagePair> => unambiguousPairs(tracks, sends, { ...input, bases, usesFirstCopies });
    return isWhole ? pairs() : inBothDirections(pairs);
  };
  const pairs = pairsOf(input.usesFirstCopies);
  const offsets = clockOffsets(runs, pairs);
  for (const { from, received, sent, to } of pairsOf(true)) {
    if (received + offsets[to] < sent + offsets[from] - toleranceMs) contradictions++;
  }
  return { parts, offsets: parts.map(({ length }, t) => offsets.slice(bases[t], bases[t] + length)), contradictions };
}

interface MessagePair extends SendReceivePair {
  readonly isAppend: boolean;
}

/**
 * Yields unambiguous send/receipt pairs. Coarse timestamps need more samples, so identical messages are then paired
 * too.
 */
function* unambiguousPairs(
  tracks: readonly Track[],
  sends: SendIndex,
  { bases, isExact, keys, parts, times, usesFirstCopies }: AlignmentInput & { readonly bases: readonly number[] },
): Generator<MessagePair> {
  const counts = new Int32Array(keys);
  const lacksSteps = tracks.map(({ resumptions }) => resumptions.length > 0);
  for (const [t, track] of tracks.entries()) {
    for (const [r, { first, afterLast }] of parts[t].entries()) {
      for (let local = first; local < afterLast; local++) {
        const key = track.receives.at(local);
        if (key === NO_KEY || (isExact && track.isAmbiguous(key))) continue;
        const nth = counts[key]++;
        const message = sends.certain(key, nth, !isExact || (usesFirstCopies && nth === 0));
        if (message === NO_MESSAGE) continue;
        const sender = sends.trackOf(message);
        // An unrecorded step may have sent an equal message.
        if (sender === t || (isExact && lacksSteps[sender] && sends.receiptsOf(key) > 1)) continue;
        const sentAt = sends.localOf(message);
        const runs = parts[sender];
        const run = lastUpTo(runs.length, (i) => runs[i].first, sentAt);
        const from = bases[sender] + run;
        const to = bases[t] + r;
        const isAppend = track.tags.at(local) === APPEND;
        yield { from, sent: times[sender][sentAt], to, received: times[t][local], isAppend };
      }
    }
  }
}

/**
 * If steps are missing, a receipt may be paired with an equal message from another run of its sender, as when a node asks
 * for the same votes after a restart. Two runs that really overlapped have also answered each other. An `Append`
 * needs no answer, because only one run leads in its term.
 */
function* inBothDirections(pairs: () => Iterable<MessagePair>): Generator<SendReceivePair> {
  const links = new Set<string>();
  for (const { from, to } of pairs()) links.add(`${from} ${to}`);
  for (const pair of pairs()) if (pair.isAppend || links.has(`${pair.to} ${pair.from}`)) yield pair;
}
