// Aligns the clocks of all runs. A recording has times relative to its run's start, and possibly the wall-clock start
// time. Messages constrain the offsets, because none is received before it is sent.
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { Track, TrackRun } from "./track.ts";

/** A run, or a part of one. All its steps get the same offset. */
export interface ClockRun extends Pick<TrackRun, "afterLast" | "began" | "end" | "first" | "isExact" | "run"> {
  /** The time of its first step, if it continues a run after a jump in the times. */
  readonly resumesAt?: number;
}

/** A send and a receipt that certainly belong to the same message. */
export interface SendReceivePair {
  /** The index of the sending run. */
  readonly from: number;
  /** The send time on the sender's clock. */
  readonly sent: number;
  /** The index of the receiving run. */
  readonly to: number;
  /** The receipt time on the receiver's clock. */
  readonly received: number;
}

/** Bounds on a run's start time on the shared clock. */
interface OffsetBounds {
  min: number;
  max: number;
}

/**
 * The step times of a track on its own clock. Before format 1.2, only the first step of a record has a time. The other
 * steps are spread evenly up to the next record, excluding any pause.
 */
export function localTimes(track: Track): Float64Array<ArrayBuffer> {
  const times = track.times.finish();
  for (const { afterLast, first, isExact = false } of track.runs) {
    if (isExact) continue;
    const tickMs = estimateTickMs(track, times, { afterLast, first });
    for (let from = first; from < afterLast;) {
      let to = from + 1;
      let ticks = 0;
      for (; to < afterLast && times[to] === times[from]; to++) if (isRegularTick(track, to)) ticks++;
      const room = to < afterLast ? Math.min(times[to] - times[from], FLUSH_INTERVAL_MS + ticks * tickMs) : 0;
      for (let i = from + 1; i < to; i++) times[i] = times[from] + room * (i - from) / (to - from);
      from = to;
    }
  }
  return times;
}

/** The flush interval of older recorders. A slow disk delayed the flush, which the number of ticks reveals. */
const FLUSH_INTERVAL_MS = 100;

const TICK = MESSAGE_TYPES.code("Tick");

/** Whether a step is a regular tick. Catch-up ticks directly follow another tick. */
function isRegularTick({ tags }: Track, local: number): boolean {
  return tags.at(local) === TICK && tags.at(local - 1) !== TICK;
}

/** Estimates the node's tick interval in milliseconds. */
function estimateTickMs(
  { tags }: Track,
  times: Float64Array,
  { afterLast, first }: Pick<TrackRun, "afterLast" | "first">,
): number {
  let ticks = 0;
  for (let i = first; i < afterLast; i++) if (tags.at(i) === TICK) ticks++;
  return ticks === 0 ? 0 : (times[afterLast - 1] - times[first]) / ticks;
}

/** Aligning takes quadratic time in the number of parts, so only the largest jumps of a run divide it. */
const MAX_JUMPS = 8;

/**
 * Divides a run where its times jump. A message log usually has wall-clock times, so the clock may have been set there.
 * If the process has only stalled, the messages allow both parts to keep one offset.
 */
export function splitAtJumps(run: ClockRun, times: Float64Array): readonly ClockRun[] {
  const sizeAt = (local: number): number => Math.abs(times[local] - times[local - 1]);
  const jumps: number[] = [];
  for (let local = run.first + 1; run.isExact && local < run.afterLast; local++) {
    const gapMs = times[local] - times[local - 1];
    if (gapMs < 0 || gapMs >= THRESHOLDS.lateTickMs) jumps.push(local);
  }
  const largest = jumps.sort((a, b) => sizeAt(b) - sizeAt(a)).slice(0, MAX_JUMPS).sort((a, b) => a - b);
  return [run.first, ...largest].map((first, i) => ({
    ...run,
    first,
    afterLast: largest.at(i) ?? run.afterLast,
    ...i > 0 && { resumesAt: times[first] },
  }));
}

/** Returns the offset from each run's clock to the median wall clock. `runs` lists each track's runs in order. */
export function clockOffsets(
  runs: readonly ClockRun[],
  lasts: readonly number[],
  before: readonly (number | null)[],
  pairs: Iterable<SendReceivePair>,
): readonly number[] {
  const ways = linkDelaysOf(runs.length, pairs);
  const offsets = offsetsFromFirstRun(runs, lasts, before, ways);
  // A wrong clock must not become the reference just because it was processed first.
  const ahead = runs
    .flatMap(({ began }, i) => began === null || before[i] !== null || ways[i].size === 0 ? [] : [began - offsets[i]])
    .sort((a, b) => a - b);
  const shift = ahead[(ahead.length - 1) >> 1] ?? 0;
  if (Math.abs(shift) < MIN_CLOCK_ERROR_MS) return offsets;
  // A run that its messages do not date was placed by its own clock, and must not be shifted with the others.
  const reference = ways.findIndex(({ size }) => size > 0);
  const corrected = offsetsFromFirstRun(
    runs.with(reference, { ...runs[reference], began: offsets[reference] + shift }),
    lasts,
    before,
    ways,
  );
  const shifted = offsets.map((offset) => offset + shift);
  return shifted.every((offset, i) => Math.abs(offset - corrected[i]) < THRESHOLDS.lateTickMs) ? shifted : corrected;
}

function offsetsFromFirstRun(
  runs: readonly ClockRun[],
  lasts: readonly number[],
  before: readonly (number | null)[],
  ways: readonly ReadonlyMap<number, LinkDelay>[],
): readonly number[] {
  const offsets = new Array<number>(runs.length).fill(NaN);
  /** Whether each run exchanged messages with a run whose offset is known. */
  const talks = new Array<boolean>(runs.length).fill(false);
  for (let placed = 0; placed < runs.length; placed++) {
    const next = nextRunToAlign(offsets, talks, before);
    offsets[next] = estimateOffset(next, runs, lasts, before, offsets, ways);
    for (const other of ways[next].keys()) talks[other] = true;
  }
  return offsets;
}

/** Smaller clock differences are ignored. */
const MIN_CLOCK_ERROR_MS = 1_000;

/** The minimum apparent message delay between two runs in each direction, including their clock offset. */
interface LinkDelay {
  there: number;
  back: number;
}

/** For each run, the delays to every run with which it exchanged messages. */
function linkDelaysOf(count: number, pairs: Iterable<SendReceivePair>): readonly ReadonlyMap<number, LinkDelay>[] {
  const ways = Array.from({ length: count }, () => new Map<number, LinkDelay>());
  for (const { from, sent, to, received } of pairs) {
    const delay = received - sent;
    const out = linkDelayTo(ways[from], to);
    const home = linkDelayTo(ways[to], from);
    out.there = Math.min(out.there, delay);
    home.back = Math.min(home.back, delay);
  }
  return ways;
}

function linkDelayTo(ways: Map<number, LinkDelay>, other: number): LinkDelay {
  const known = ways.get(other);
  if (known !== undefined) return known;
  const way = { there: Infinity, back: Infinity };
  ways.set(other, way);
  return way;
}

/** Picks the next run to align, preferring one that exchanged messages with an aligned run, then a successor of one. */
function nextRunToAlign(
  offsets: readonly number[],
  talks: readonly boolean[],
  before: readonly (number | null)[],
): number {
  let ready = -1;
  let open = -1;
  for (let run = 0; run < offsets.length; run++) {
    if (!Number.isNaN(offsets[run])) continue;
    if (open < 0) open = run;
    const previous = before[run];
    if (previous !== null && Number.isNaN(offsets[previous])) continue;
    if (talks[run]) return run;
    if (ready < 0) ready = run;
  }
  return ready >= 0 ? ready : open;
}

function estimateOffset(
  run: number,
  runs: readonly ClockRun[],
  lasts: readonly number[],
  before: readonly (number | null)[],
  offsets: readonly number[],
  ways: readonly ReadonlyMap<number, LinkDelay>[],
): number {
  const previous = before[run];
  const { began, isExact = false, resumesAt } = runs[run];
  const followsJump = previous !== null && resumesAt !== undefined;
  // A run keeps its clock across a gap in the recording.
  if (previous !== null && !followsJump && runs[previous].run === runs[run].run && runs[previous].end === "gap") {
    return offsets[previous];
  }
  const bounds: OffsetBounds = { min: -Infinity, max: Infinity };
  if (previous !== null) bounds.min = offsets[previous] + lasts[previous] - (resumesAt ?? 0);
  for (const [other, { back }] of ways[run]) {
    if (!Number.isNaN(offsets[other])) bounds.min = Math.max(bounds.min, offsets[other] - back);
  }
  // A part may send nothing that dates it, but it must end before the later parts of its run.
  let jumpsMs = 0;
  for (let part = run; !Number.isNaN(jumpsMs); part++) {
    for (const [other, { there }] of ways[part]) {
      if (!Number.isNaN(offsets[other])) bounds.max = Math.min(bounds.max, offsets[other] + there + jumpsMs);
    }
    jumpsMs += (runs.at(part + 1)?.resumesAt ?? NaN) - lasts[part];
  }
  if (followsJump) return clampToBounds(bounds, offsets[previous], isExact);
  // A clock that was wrong before a restart is still wrong, unless the messages decide.
  const errorMs = previous === null ? NaN : (runs[previous].began ?? NaN) - offsets[previous];
  const keepsError = Math.abs(errorMs) >= MIN_CLOCK_ERROR_MS && bounds.max - bounds.min >= MIN_CLOCK_ERROR_MS;
  return clampToBounds(bounds, keepsError && began !== null ? began - errorMs : began, isExact);
}

/**
 * Clamps the recorded start time to the bounds. Uses their midpoint if there is no such time or the bounds conflict.
 */
function clampToBounds({ min, max }: OffsetBounds, began: number | null, isExact: boolean): number {
  const middle = Number.isFinite(min) && Number.isFinite(max) ? (min + max) / 2 : null;
  if (began === null || (middle !== null && min > max)) {
    return middle ?? [min, max].find(Number.isFinite) ?? 0;
  }
  // Older recorders sampled the wall clock late, so stay closer to the midpoint.
  const margin = isExact || middle === null ? 0 : (max - min) / 4;
  return Math.min(Math.max(began, min + margin), max - margin);
}
