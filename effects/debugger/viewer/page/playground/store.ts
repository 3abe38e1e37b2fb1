// The playground's state and the operations that change it.
import { batch, computed, effect, type ReadonlySignal, type Signal, signal } from "@preact/signals";
import type { TestCluster } from "../../../../checks/cluster/mod.ts";
import type { Action } from "../../playground/action.ts";
import { formatLink, type LinkedRun, MAX_LINK_CHARS } from "../../playground/link.ts";
import type { Note } from "../../playground/narrate.ts";
import { framesOf, type Preset, PRESETS } from "../../playground/presets.ts";
import { type Frame, MAX_ACTIONS, nextFrame } from "../../playground/run.ts";
import { errorMessage, tab } from "../store.ts";

/** The duration of a tick at normal speed. */
const TICK_MS = 200;
/** How far "Next event" searches. It exceeds the longest election timeout. */
const MAX_SKIPPED_FRAMES = 60;

export const preset: Signal<Preset> = signal(PRESETS[0]);
/** The original run and its forks. */
export const runs: Signal<readonly (readonly Frame[])[]> = signal([framesOf(PRESETS[0])]);
export const runIndex: Signal<number> = signal(0);
/** The index of the visible frame. */
export const cursor: Signal<number> = signal(0);
/** Progress towards the next tick, from 0 to 1. It affects only the animation. */
export const phase: Signal<number> = signal(0);
export const playing: Signal<boolean> = signal(false);
export const speed: Signal<number> = signal(1);
export const selectedNode: Signal<number> = signal(1);
export const showRoutine: Signal<boolean> = signal(false);

export const frames: ReadonlySignal<readonly Frame[]> = computed(() => runs.value[runIndex.value]);
export const frame: ReadonlySignal<Frame> = computed(() => frames.value[cursor.value]);
export const cluster: ReadonlySignal<TestCluster> = computed(() => frame.value.cluster);

export const link: ReadonlySignal<string> = computed(() =>
  formatLink({ preset: preset.value, frames: frames.value, cursor: cursor.value })
);

/** Starts a scenario from its first frame. The browser's history keeps the current run. */
export function load(next: Preset): void {
  keepInHistory();
  show({ preset: next, frames: framesOf(next), cursor: 0 });
  updateUrl();
}

/** Shows a run, and plays it if it is a scenario at its start. */
export function show(run: LinkedRun): void {
  const script = framesOf(run.preset);
  const isScript = run.frames.length >= script.length &&
    (script.length === 1 || run.frames[script.length - 1].chapter !== null);
  batch(() => {
    preset.value = run.preset;
    // The guide's steps refer to the script, which is always the first run.
    runs.value = isScript ? [run.frames] : [script, run.frames];
    selectedNode.value = 1;
    errorMessage.value = "";
    seek(run.cursor, runs.value.length - 1);
    const isNew = run.cursor === 0 && isScript && run.frames.length === script.length;
    playing.value = isNew && !matchMedia("(prefers-reduced-motion: reduce)").matches;
  });
}

/** Writes the visible run into the URL, so that a reload or a link restores it. */
export function updateUrl(): void {
  if (tab.peek() !== "playground" || location.hash === link.peek()) return;
  if (link.peek().length <= MAX_LINK_CHARS) history.replaceState(null, "", link.peek());
  else errorMessage.value = "The run is now too long for a link, so a reload would lose its end. Save it instead.";
}

/** Browsers limit how often a page may change its URL. */
const MIN_URL_INTERVAL_MS = 350;

/** Keeps the URL up to date while the run plays or is rewound, until the returned function is called. */
export function syncLink(): () => void {
  updateUrl();
  const timer = setInterval(updateUrl, MIN_URL_INTERVAL_MS);
  return () => clearInterval(timer);
}

/** Call before the visible run is replaced or left, so that the back button returns to it. */
export function keepInHistory(): void {
  updateUrl();
  history.pushState(null, "", location.hash || "#");
}

/** Pauses at a frame of a run. */
export function seek(index: number, run: number = runIndex.value): void {
  batch(() => {
    playing.value = false;
    phase.value = 0;
    runIndex.value = run;
    cursor.value = Math.max(0, Math.min(index, runs.value[run].length - 1));
  });
}

/** Starts a new run from the visible frame. The current run is kept. */
export function fork(): void {
  keepInHistory();
  batch(() => {
    runs.value = [...runs.value, frames.value.slice(0, cursor.value + 1)];
    runIndex.value = runs.value.length - 1;
  });
}

/** Applies an action to the visible frame, and forks first if later frames exist. */
export function act(action: Action): void {
  try {
    if (cursor.value >= MAX_ACTIONS) {
      throw new Error(`The run has reached its limit of ${MAX_ACTIONS} steps. Save it or reset it.`);
    }
    const next = nextFrame(frame.value, action);
    batch(() => {
      if (cursor.value < frames.value.length - 1) fork();
      runs.value = runs.value.with(runIndex.value, [...frames.value, next]);
      cursor.value++;
    });
    if (action[0] !== "tick") updateUrl();
  } catch (error) {
    playing.value = false;
    errorMessage.value = error instanceof Error ? error.message : String(error);
  }
}

/** The notes of a frame that the current filter shows. */
export function visibleNotes({ notes }: Frame): readonly Note[] {
  return showRoutine.value ? notes : notes.filter(({ kind }) => kind !== "routine");
}

/** Pauses at the next frame that has an explanation. */
export function stepForward(): void {
  batch(() => {
    seek(cursor.value);
    for (let i = 0; i < MAX_SKIPPED_FRAMES; i++) {
      advance();
      if (visibleNotes(frame.value).length > 0) break;
    }
  });
}

/** Pauses at the previous frame that has an explanation. */
export function stepBack(): void {
  seek(frames.value.findLastIndex((frame, i) => i < cursor.value && visibleNotes(frame).length > 0));
}

/** Animates the run whenever `playing` is set, until the returned function is called. */
export function animate(): () => void {
  return effect(() => {
    if (!playing.value) return;
    let last = performance.now();
    let request = requestAnimationFrame(function draw(): void {
      request = requestAnimationFrame(draw);
      const now = performance.now();
      // Capped so that a tab that was hidden does not catch up in one burst.
      batch(() => elapse(Math.min(now - last, TICK_MS)));
      last = now;
    });
    return () => cancelAnimationFrame(request);
  });
}

function elapse(ms: number): void {
  phase.value += ms * speed.value / TICK_MS;
  while (playing.value) {
    const duration = (frames.value[cursor.value + 1]?.action?.[0] ?? "tick") === "tick" ? 1 : 0;
    if (phase.value < duration) return;
    phase.value -= duration;
    advance();
    const { chapter } = frame.value;
    if (chapter !== null && chapter !== runs.value[0][cursor.value + 1]?.chapter) seek(cursor.value);
  }
}

function advance(): void {
  if (cursor.value < frames.value.length - 1) cursor.value++;
  else act(["tick"]);
}
