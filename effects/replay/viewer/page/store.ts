/**
 * The page's state, as signals.
 *
 * @module
 */
import { computed, type ReadonlySignal, type Signal, signal } from "@preact/signals";
import type { Finding } from "../../../runtime/findings/finding.ts";
import type { Moment } from "../moment.ts";
import type { Branch } from "../protocol.ts";
import { type Axis, axisOf, type Scale } from "./axis.ts";
import { currentPalette, type Palette } from "./palette.ts";
import { type Pieces, piecesOf } from "./pieces.ts";
import type { View } from "./view.ts";

export const tab: Signal<"playground" | "replay"> = signal("replay");
/** The status text, or "". */
export const status: Signal<string> = signal("Opening the recordings …");
/** Loading progress, from 0 to 1. */
export const progress: Signal<number> = signal(0);
/** The current error message, or "". */
export const problem: Signal<string> = signal("");
/** Whether loading has finished. Step numbers in a preview are provisional. */
export const complete: Signal<boolean> = signal(false);
/** The recorded timeline, and its forks. */
export const branches: Signal<readonly Branch[]> = signal([]);
/** The index of the visible branch. */
export const shown: Signal<number> = signal(0);
export const selected: Signal<number> = signal(0);
/** The selected finding. */
export const chosen: Signal<Finding | null> = signal(null);
/** The axis unit. */
export const scale: Signal<Scale> = signal("time");
/** The visible range. */
export const view: Signal<View> = signal({ from: 0, to: 100 });
/** The selected step's details. */
export const moment: Signal<Moment | null> = signal(null);
/** Whether the recordings are still being written. */
export const live: Signal<boolean> = signal(false);
/** Whether the selection follows the newest step. */
export const following: Signal<boolean> = signal(false);
/** The playback position, or null when paused. */
export const now: Signal<number | null> = signal(null);
/** Why a live recording is not updating, or "". */
export const waiting: Signal<string> = signal("");
/** Incremented on each theme change, to refresh the palette. */
export const theme: Signal<number> = signal(0);
export const palette: ReadonlySignal<Palette> = computed(() => {
  theme.value;
  return currentPalette();
});

/** The branch that is shown. */
export const branch: ReadonlySignal<Branch | null> = computed(() => branches.value[shown.value] ?? null);
export const pieces: ReadonlySignal<Pieces> = computed(() =>
  branch.value === null ? { starts: [], roles: [], silences: [] } : piecesOf(branch.value)
);
/** The number of steps in the visible branch. */
export const length: ReadonlySignal<number> = computed(() => branch.value?.length ?? 0);
export const axis: ReadonlySignal<Axis> = computed(() =>
  branch.value === null
    ? { scale: "steps", from: 0, to: 100, minSpan: 1, places: [], medianDelay: 0 }
    : axisOf(branch.value, scale.value)
);
