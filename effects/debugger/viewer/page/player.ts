// Plays the timeline back at a speed proportional to the visible range.
import { batch } from "@preact/signals";
import { stepAt, stepPosition } from "./axis.ts";
import { axis, length, playbackPosition, selected, view } from "./store.ts";
import { clampView } from "./view.ts";

/** The time that playback takes to cross the visible range. */
const VIEW_CROSSING_MS = 14_000;
const FRAME_MS = 40;

let timer: ReturnType<typeof setInterval> | undefined;

/** Toggles playback. At the end of the timeline, it restarts. */
export function play(): void {
  if (playbackPosition.value !== null) return stop();
  const { from } = axis.value;
  playbackPosition.value = selected.value >= length.value ? from : stepPosition(axis.value, selected.value);
  clearInterval(timer);
  timer = setInterval(advance, FRAME_MS);
}

function stop(): void {
  clearInterval(timer);
  playbackPosition.value = null;
}

function advance(): void {
  // Selecting a step pauses playback.
  if (playbackPosition.value === null) return stop();
  const { from, to } = view.value;
  const place = playbackPosition.value + (to - from) * FRAME_MS / VIEW_CROSSING_MS;
  batch(() => {
    playbackPosition.value = place;
    selected.value = stepAt(axis.value, place);
    if (place < from || place > to) view.value = clampView({ from: place, to: place + to - from }, axis.value);
  });
  if (selected.value >= length.value) stop();
}
