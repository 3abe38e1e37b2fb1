// The playground's state and the operations that change it.
import { batch, computed, effect, type ReadonlySignal, type Signal, signal } from "@preact/signals";
import * as E from "fp-ts/lib/Either.js";
import type { TestCluster } from "../../../../checks/cluster/mod.ts";
import type { Action } from "../../playground/action.ts";
import { fitsInLink, formatLink, parseLink, type Session } from "../../playground/link.ts";
import type { Note } from "../../playground/note.ts";
import { framesOf, type Preset, PRESETS } from "../../playground/presets.ts";
import { type Frame, MAX_ACTIONS, nextFrame, type Run } from "../../playground/run.ts";
import { beginSession, isEntryOfThisSession, pushEntry, sessionOfEntry, setFragment } from "../history.ts";
import { errorMessage } from "../store.ts";

/** The duration of a tick at normal speed. */
const TICK_MS = 200;
/** How far "Next event" searches. It exceeds the longest election timeout. */
const MAX_SKIPPED_FRAMES = 60;

export const preset: Signal<Preset> = signal(PRESETS[0]);
/** The original run and its forks. */
export const runs: Signal<readonly Run[]> = signal([framesOf(PRESETS[0])]);
export const runIndex: Signal<number> = signal(0);
/** The index of the visible frame. */
export const cursor: Signal<number> = signal(0);
/** Progress towards the next tick, from 0 to 1. It affects only the animation. */
export const phase: Signal<number> = signal(0);
export const playing: Signal<boolean> = signal(false);
export const speed: Signal<number> = signal(1);
export const selectedNode: Signal<number> = signal(1);
export const showRoutine: Signal<boolean> = signal(false);

export const frames: ReadonlySignal<Run> = computed(() => runs.value[runIndex.value]);
export const frame: ReadonlySignal<Frame> = computed(() => frames.value[cursor.value]);
export const cluster: ReadonlySignal<TestCluster> = computed(() => frame.value.cluster);

const session: ReadonlySignal<Session> = computed(() => ({
  preset: preset.value,
  runs: runs.value,
  runIndex: runIndex.value,
  cursor: cursor.value,
}));
export const link: ReadonlySignal<string> = computed(() => formatLink(session.value));
const isLinkable: ReadonlySignal<boolean> = computed(() => fitsInLink(session.value));

/**
 * Set after a link has failed to open: the link of what the page shows instead. The invalid link stays in the URL, so that
 * the user can correct it, until the page shows something else.
 */
let fallbackLink: string | null = null;

/** Starts a scenario from its first frame. The browser's history keeps the current runs. */
export function load(next: Preset): void {
  keepInHistory();
  beginSession();
  show({ preset: next, runs: [framesOf(next)], runIndex: 0, cursor: 0 });
  updateUrl();
}

/** Shows the runs of the browser's current entry. */
export function openLink(fragment: string): void {
  const linked = parseLink(fragment);
  fallbackLink = null;
  if (E.isLeft(linked)) {
    seek(cursor.value);
    fallbackLink = link.value;
    errorMessage.value = linked.left;
  } else if (isEntryOfThisSession() && hasAllRunsOf(linked.right)) {
    // The entry is older than some forks, which the back button must not lose.
    seek(linked.right.cursor, linked.right.runIndex);
  } else {
    beginSession(sessionOfEntry());
    show(linked.right);
  }
}

/** Whether the page has each run of `other`, or a continuation of it. */
function hasAllRunsOf(other: Session): boolean {
  if (other.runs.length > runs.value.length) return false;
  const shortened = other.runs.map(({ length }, i) => runs.value[i].slice(0, length));
  return formatLink({ ...other, preset: preset.value, runs: shortened }) === formatLink(other);
}

/** Shows a session, and plays it if it is a scenario at its start. */
function show(next: Session): void {
  const isNew = next.cursor === 0 && next.runs.length === 1 && next.runs[0].length === framesOf(next.preset).length;
  batch(() => {
    preset.value = next.preset;
    runs.value = next.runs;
    selectedNode.value = 1;
    errorMessage.value = "";
    seek(next.cursor, next.runIndex);
    playing.value = isNew && !matchMedia("(prefers-reduced-motion: reduce)").matches;
  });
}

/** Writes all runs into the URL, so that a reload or a link restores them. */
export function updateUrl(): void {
  if (link.peek() === fallbackLink) return;
  fallbackLink = null;
  if (isLinkable.peek()) setFragment("playground", link.peek());
  else errorMessage.value = "The runs are now too long for a link, so a reload would lose the latest steps. Save them.";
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
  pushEntry();
  fallbackLink = null;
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
  updateUrl();
}

/** Shows the end of another run. */
export function selectRun(index: number): void {
  seek(Infinity, index);
  updateUrl();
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
    // Only a tick takes time. After the last frame, playback adds ticks.
    const nextAction = frames.value[cursor.value + 1]?.action?.[0] ?? "tick";
    const duration = nextAction === "tick" ? 1 : 0;
    if (phase.value < duration) return;
    phase.value -= duration;
    advance();

    const { chapter } = frame.value;
    const endsChapter = chapter !== null && chapter !== runs.value[0][cursor.value + 1]?.chapter;
    if (endsChapter) seek(cursor.value);
  }
}

function advance(): void {
  if (cursor.value < frames.value.length - 1) cursor.value++;
  else act(["tick"]);
}
