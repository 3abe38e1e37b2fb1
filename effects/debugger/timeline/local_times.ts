// Reconstructs the time of each step on its node's own clock, which `clocks.ts` then aligns with the other nodes.
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { Track } from "./track.ts";
import type { TrackRun } from "./track_run.ts";

/**
 * The step times of a track on its own clock. Before format 1.2, only the first step of a record has a time. The other
 * steps are spread evenly up to the next record, excluding any pause.
 */
export function localTimes(track: Track): Float64Array<ArrayBuffer> {
  const times = track.times.finish();
  for (const run of track.runs) if (!run.isExact) spreadSteps(track, times, run);
  return times;
}

function spreadSteps(track: Track, times: Float64Array, run: TrackRun): void {
  const tickMs = estimateTickMs(track, times, run);
  // The steps from `from` up to `to` have one time, because they are in one record.
  let from = run.first;
  while (true) {
    let to = from + 1;
    while (to < run.afterLast && times[to] === times[from]) to++;
    if (to >= run.afterLast) return; // nothing shows how long the last record took
    const maxMs = FLUSH_INTERVAL_MS + countRegularTicks(track, from + 1, to) * tickMs;
    const durationMs = Math.min(times[to] - times[from], maxMs);
    for (let i = from + 1; i < to; i++) times[i] = times[from] + durationMs * (i - from) / (to - from);
    from = to;
  }
}

/** The flush interval of older recorders. A slow disk delayed the flush, which the number of ticks reveals. */
const FLUSH_INTERVAL_MS = 100;

const TICK = MESSAGE_TYPES.code("Tick");

/** Counts the ticks from step `from` up to `to`, except for catch-up ticks, which directly follow another tick. */
function countRegularTicks({ tags }: Track, from: number, to: number): number {
  let count = 0;
  for (let i = from; i < to; i++) if (tags.at(i) === TICK && tags.at(i - 1) !== TICK) count++;
  return count;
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
