// The page's state, as signals.
import { computed, type ReadonlySignal, type Signal, signal } from "@preact/signals";
import type { Finding } from "../../../runtime/findings/finding.ts";
import type { StepDetails } from "../step_details.ts";
import type { Branch } from "../protocol.ts";
import { type Axis, type AxisUnit, buildAxis } from "./axis.ts";
import { currentPalette, type Palette } from "./palette.ts";
import type { RoleSpans } from "../role_spans.ts";
import type { LinkedFork } from "./url_fragment.ts";
import type { View } from "./view.ts";

export type Tab = "playground" | "replay";

export const tab: Signal<Tab> = signal("replay");
/** The names of the local files that are open, or null for the server's recordings. */
export const openedFile: Signal<string | null> = signal(null);
/** The names of the local files that the URL refers to, if they must be opened again. */
export const wantedFile: Signal<string | null> = signal(null);
/** The names of the local files that are being read. */
export const loadingFile: Signal<string | null> = signal(null);
/** The status text, or "". */
export const status: Signal<string> = signal("Opening the recordings …");
/** Loading progress, from 0 to 1. */
export const progress: Signal<number> = signal(0);
/** The current error message, or "". */
export const errorMessage: Signal<string> = signal("");
/** Whether loading has finished. Step numbers in a preview are provisional. */
export const isLoaded: Signal<boolean> = signal(false);
/** While a link is being opened, the selected step is provisional, so the page neither shows it nor puts it into the URL. */
export const linksBeingOpened: Signal<number> = signal(0);
/** The recorded timeline, and its forks. */
export const branches: Signal<readonly Branch[]> = signal([]);
/** How each branch after the first came about. */
export const forks: Signal<readonly LinkedFork[]> = signal([]);
export const branchIndex: Signal<number> = signal(0);
export const selected: Signal<number> = signal(0);
export const selectedFinding: Signal<Finding | null> = signal(null);
/** The axis unit. */
export const scale: Signal<AxisUnit> = signal("time");
/** The visible range. */
export const view: Signal<View> = signal({ from: 0, to: 100 });
export const selectedDetails: Signal<StepDetails | null> = signal(null);
/** Whether the recordings are still being written. */
export const live: Signal<boolean> = signal(false);
/** Whether the selection follows the newest step. */
export const following: Signal<boolean> = signal(false);
/** The playback position, or null when paused. */
export const playbackPosition: Signal<number | null> = signal(null);
/** Why a live recording is not updating, or "". */
export const waitReason: Signal<string> = signal("");
/** Incremented on each theme change, to refresh the palette. */
export const themeVersion: Signal<number> = signal(0);
export const palette: ReadonlySignal<Palette> = computed(() => {
  themeVersion.value;
  return currentPalette();
});

export const branch: ReadonlySignal<Branch | null> = computed(() => branches.value[branchIndex.value] ?? null);
export const roleSpans: ReadonlySignal<RoleSpans> = computed(() =>
  branch.value?.roleSpans ?? { starts: [], roles: [], silences: [] }
);
/** The number of steps in the visible branch. */
export const length: ReadonlySignal<number> = computed(() => branch.value?.length ?? 0);
export const axis: ReadonlySignal<Axis> = computed(() =>
  branch.value === null
    ? { scale: "steps", from: 0, to: 100, minSpan: 1, places: [], medianDelay: 0 }
    : buildAxis(branch.value, scale.value)
);

/** A node as the visible log writes it. */
export function nodeName(id: number): string {
  return branch.value?.names[branch.value.nodes.indexOf(id)] ?? String(id);
}

/** Whether the visible states are only what another implementation's log shows. */
export const isLogged: ReadonlySignal<boolean> = computed(() => branch.value?.source === "log");

/** A name that fits left of the lanes. Names such as `server-1` differ at the end, so the end is kept. */
export function shortName(name: string): string {
  return name.length <= 6 ? name : `…${name.slice(-5)}`;
}
