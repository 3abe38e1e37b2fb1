/**
 * Plays the timeline back at a speed proportional to the visible range.
 *
 * @module
 */
import { batch } from "@preact/signals";
import { placeOf, stepAt } from "./axis.ts";
import { axis, length, now, selected, view } from "./store.ts";
import { within } from "./view.ts";

/** The time that playback takes to cross the visible range. */
const ACROSS_MS = 14_000;
const FRAME_MS = 40;

let timer: ReturnType<typeof setInterval> | undefined;

/** Toggles playback. At the end of the timeline, it restarts. */
export function play(): void {
  if (now.value !== null) return stop();
  const { from } = axis.value;
  now.value = selected.value >= length.value ? from : placeOf(axis.value, selected.value);
  clearInterval(timer);
  timer = setInterval(advance, FRAME_MS);
}

function stop(): void {
  clearInterval(timer);
  now.value = null;
}

function advance(): void {
  // Selecting a step pauses playback.
  if (now.value === null) return stop();
  const { from, to } = view.value;
  const place = now.value + (to - from) * FRAME_MS / ACROSS_MS;
  batch(() => {
    now.value = place;
    selected.value = stepAt(axis.value, place);
    if (place < from || place > to) view.value = within({ from: place, to: place + to - from }, axis.value);
  });
  if (selected.value >= length.value) stop();
}
