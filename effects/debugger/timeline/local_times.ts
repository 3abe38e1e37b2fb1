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
