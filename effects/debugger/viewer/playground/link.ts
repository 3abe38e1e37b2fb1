// The playground's runs as a URL fragment: `#playground=five&v=2&seed=1&run=tick:12,crash:1&fork=0:12:crash:2&on=1&at=5`.
//
// - `v` is the version of the reducer's behavior. Releases up to 0.17.0 wrote none, and such a link plays as it did there,
//   unless it only names a scenario.
// - `run` has the actions of the original run. Without it, that is the preset's own script.
// - Each `fork` names an earlier run, the number of actions that it shares with that run, and its own actions.
// - `on` is the visible run, from 0. It defaults to the last one.
// - `at` counts the actions before the visible frame. It defaults to 0 for a script, and otherwise to all of them.
//
// Anyone can write a link, so reading one is bounded, and it can only do what the page's buttons can.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { reasonOf } from "../../../base/problem.ts";
import { many } from "../../../describe/describe.ts";
import type { Action } from "./action.ts";
import { formatAction, formatActions, parseActions, parseNumber } from "./action_text.ts";
import { framesOf, type Preset, PRESETS } from "./presets.ts";
import { asInOldRelease, type Frame, MAX_ACTIONS, nextFrame, playsAsOldRelease, type Run } from "./run.ts";

export const MAX_LINK_CHARS = 100_000;

const DEFAULT_SEED = 1;

/** Version 2 ended etcd's silence (`core/etcd_quirks.ts`). */
const VERSION = 2;

/** Opening a link plays all its runs. These limits keep that to a few seconds. */
const MAX_FORKS = 100;
const MAX_LINKED_ACTIONS = 3 * MAX_ACTIONS;

/** All that a link restores. */
export interface Session {
  readonly preset: Preset;
  /** The original run, which begins with the preset's script, and then its forks. */
  readonly runs: readonly Run[];
  readonly runIndex: number;
  /** The index of the visible frame in that run. */
  readonly cursor: number;
}

export interface OpenedLink extends Session {
  /** The visible run. */
  readonly frames: Run;
}

export function isPlaygroundLink(fragment: string): boolean {
  return /^#(?:.*&)?playground(?:[=&]|$)/.test(fragment);
}

/** Returns the fragment, including the `#`. */
export function formatLink({ cursor, preset, runIndex, runs }: Session): string {
  const isScript = runs[0].length === scriptLength(preset);
  const version = playsAsOldRelease(preset) ? [] : [`v=${VERSION}`];
  const fields = [`playground=${preset.id}`, ...version, `seed=${preset.options.seed ?? DEFAULT_SEED}`];
  if (!isScript) fields.push(`run=${formatActions(actionsOf(runs[0]))}`);
  for (let i = 1; i < runs.length; i++) {
    const { parent, shared } = originOf(runs, i);
    fields.push(`fork=${parent}:${shared}:${formatActions(actionsOf(runs[i].slice(shared)))}`);
  }
  if (runIndex !== runs.length - 1) fields.push(`on=${runIndex}`);
  if (cursor !== (isScript && runIndex === 0 ? 0 : runs[runIndex].length - 1)) fields.push(`at=${cursor}`);
  return `#${fields.join("&")}`;
}

/** Whether `parseLink` accepts the link of these runs. */
export function fitsInLink(session: Session): boolean {
  const { runs } = session;
  const actions = runs.reduce((sum, run, i) => sum + run.length - 1 - originOf(runs, i).shared, 0);
  return runs.length <= 1 + MAX_FORKS && actions <= MAX_LINKED_ACTIONS && formatLink(session).length <= MAX_LINK_CHARS;
}

/** The earlier run with which run `index` shares the most actions, and their number. */
function originOf(runs: readonly Run[], index: number): { readonly parent: number; readonly shared: number } {
  const run = runs[index];
  let parent = 0;
  let shared = 0;
  for (let earlier = 0; earlier < index; earlier++) {
    // Runs that share a frame also share all frames before it.
    while (shared + 1 < run.length && runs[earlier][shared + 1] === run[shared + 1]) {
      parent = earlier;
      shared++;
    }
  }
  return { parent, shared };
}

const SCRIPT_LENGTHS = new WeakMap<Preset, number>();

/** The page formats a link for every frame, so each script is played only once for that. */
function scriptLength(preset: Preset): number {
  const length = SCRIPT_LENGTHS.get(preset) ?? framesOf(preset).length;
  SCRIPT_LENGTHS.set(preset, length);
  return length;
}

/** Plays the runs of a fragment. A `Left` says why that is not possible. */
export function parseLink(fragment: string): Either<string, OpenedLink> {
  return E.tryCatch(
    () => playLink(fragment),
    (error) => `This link cannot be opened: ${reasonOf(error).replace(/\.$/, "")}.`,
  );
}

function playLink(fragment: string): OpenedLink {
  if (fragment.length > MAX_LINK_CHARS) throw new Error(`it has more than ${many(MAX_LINK_CHARS, "character")}`);
  // `URLSearchParams` would decode the commands before they are separated.
  const fields = (name: string): string[] =>
    Array.from(fragment.matchAll(new RegExp(`[#&]${name}=([^&]*)`, "g")), ([, value]) => value);
  const [id = ""] = fields("playground");
  const [seed = DEFAULT_SEED] = fields("seed").map(parseNumber);
  const [version = fragment.includes("&") ? 1 : VERSION] = fields("v").map(parseNumber);
  if (version > VERSION) throw new Error(`it has version ${version}, which needs a newer release`);
  const preset = version < VERSION ? asInOldRelease(presetWith(id, seed)) : presetWith(id, seed);
  const script = framesOf(preset);
  const runs = playRuns(script, fields("run").at(0), fields("fork"));
  const [runIndex = runs.length - 1] = fields("on").map(parseNumber);
  const frames = runAt(runs, runIndex);
  const [cursor = frames === script ? 0 : Infinity] = fields("at").map(parseNumber);
  return { preset, runs, runIndex, frames, cursor: Math.min(cursor, frames.length - 1) };
}

function playRuns(script: Run, original: string | undefined, forks: readonly string[]): readonly Run[] {
  if (forks.length > MAX_FORKS) throw new Error(`it has more than ${many(MAX_FORKS, "fork")}`);
  const first = original === undefined ? script : playAlong(script, parseActions(original));
  // The guide's steps refer to the script, so a run that leaves it is a fork. `playAlong` reuses the script's frames.
  const containsScript = first[script.length - 1] === script.at(-1);
  const runs = containsScript ? [first] : [script, first];
  let actionCount = first.length - 1;
  for (const fork of forks) {
    const [parent, shared = "", ...words] = fork.split(":");
    const beginning = runAt(runs, parseNumber(parent)).slice(0, parseNumber(shared) + 1);
    if (beginning.length <= parseNumber(shared)) throw new Error(`run ${parent} has no step ${shared}`);
    const actions = parseActions(words.join(":"), MAX_ACTIONS + 1 - beginning.length);
    actionCount += actions.length;
    if (actionCount > MAX_LINKED_ACTIONS) throw new Error(`it has more than ${many(MAX_LINKED_ACTIONS, "step")}`);
    runs.push(playAfter(beginning, actions));
  }
  return runs;
}

function runAt(runs: readonly Run[], index: number): Run {
  if (index < runs.length) return runs[index];
  throw new Error(`it has no run ${index}`);
}

/** A script relies on the timeouts of its own seed, so any other seed is free play. */
function presetWith(id: string, seed: number): Preset {
  const preset = id === "" ? PRESETS[0] : PRESETS.find((candidate) => candidate.id === id);
  if (preset === undefined) throw new Error(`the scenario must be one of ${PRESETS.map(({ id }) => id).join(", ")}`);
  return seed === DEFAULT_SEED ? preset : { ...preset, options: { ...preset.options, seed }, chapters: [] };
}

/** Uses the script's frames, which have captions, for as long as the actions are those of the script. */
function playAlong(script: Run, actions: readonly Action[]): Run {
  const scripted = actionsOf(script).map(formatAction);
  const departure = actions.findIndex((action, i) => formatAction(action) !== scripted[i]);
  const shared = departure < 0 ? actions.length : departure;
  return playAfter(script.slice(0, shared + 1), actions.slice(shared));
}

function playAfter(beginning: Run, actions: readonly Action[]): Run {
  const frames = [...beginning];
  for (const action of actions) frames.push(nextFrame(frames[frames.length - 1], action));
  return frames;
}

/** The actions that lead from the first frame to the last. */
function actionsOf(frames: readonly Frame[]): readonly Action[] {
  return frames.slice(1).map(({ action }) => action).filter((action) => action !== null);
}
