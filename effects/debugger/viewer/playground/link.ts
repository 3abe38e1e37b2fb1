// A playground run as a URL fragment: `#playground=five&seed=1&run=tick:12,crash:1,propose:2:x%3D1&at=5`.
//
// Without `run`, it is the preset's own script. `at` counts the actions before the visible frame, and defaults to all of
// those in `run`. Anyone can write a link, so reading one is bounded, and it can only do what the page's buttons can.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { reasonOf } from "../../../base/problem.ts";
import { many } from "../../../describe/describe.ts";
import { type Action, reportClosed } from "./action.ts";
import { framesOf, type Preset, PRESETS } from "./presets.ts";
import { firstFrame, type Frame, MAX_ACTIONS, MAX_COMMAND_CHARS, nextFrame } from "./run.ts";

export const MAX_LINK_CHARS = 100_000;

const DEFAULT_SEED = 1;

export interface LinkedRun {
  readonly preset: Preset;
  readonly frames: readonly Frame[];
  /** The index of the visible frame. */
  readonly cursor: number;
}

export function isPlaygroundLink(fragment: string): boolean {
  return /^#(?:.*&)?playground=/.test(fragment);
}

/** Returns the fragment, including the `#`. */
export function formatLink({ cursor, frames, preset }: LinkedRun): string {
  const last = frames[frames.length - 1];
  const isScript = frames.length === 1
    ? preset.chapters.length === 0
    : last.chapter !== null && frames.length === scriptLength(preset);
  const run = isScript ? "" : `&run=${formatActions(frames.flatMap(({ action }) => action === null ? [] : [action]))}`;
  const at = cursor === (isScript ? 0 : frames.length - 1) ? "" : `&at=${cursor}`;
  return `#playground=${preset.id}&seed=${preset.options.seed ?? DEFAULT_SEED}${run}${at}`;
}

const SCRIPT_LENGTHS = new WeakMap<Preset, number>();

/** The page formats a link for every frame, so each script is played only once for that. */
function scriptLength(preset: Preset): number {
  const length = SCRIPT_LENGTHS.get(preset) ?? framesOf(preset).length;
  SCRIPT_LENGTHS.set(preset, length);
  return length;
}

/** Plays the run of a fragment. A `Left` says why that is not possible. */
export function parseLink(fragment: string): Either<string, LinkedRun> {
  return E.tryCatch(
    () => playLink(fragment),
    (error) => `This link cannot be opened: ${reasonOf(error).replace(/\.$/, "")}.`,
  );
}

function playLink(fragment: string): LinkedRun {
  if (fragment.length > MAX_LINK_CHARS) throw new Error(`it has more than ${many(MAX_LINK_CHARS, "character")}`);
  // `URLSearchParams` would decode the commands before they are separated.
  const field = (name: string): string | undefined => new RegExp(`[#&]${name}=([^&]*)`).exec(fragment)?.[1];
  const preset = presetWith(field("playground") ?? "", parseNumber(field("seed") ?? `${DEFAULT_SEED}`));
  const run = field("run");
  const at = field("at");
  const frames = run === undefined ? framesOf(preset) : playActions(preset, parseActions(run));
  const cursor = at !== undefined ? parseNumber(at) : run === undefined ? 0 : Infinity;
  return { preset, frames, cursor: Math.min(cursor, frames.length - 1) };
}

/** A script relies on the timeouts of its own seed, so any other seed is free play. */
function presetWith(id: string, seed: number): Preset {
  const preset = id === "" ? PRESETS[0] : PRESETS.find((one) => one.id === id);
  if (preset === undefined) throw new Error(`the scenario must be one of ${PRESETS.map(({ id }) => id).join(", ")}`);
  return seed === DEFAULT_SEED ? preset : { ...preset, options: { ...preset.options, seed }, chapters: [] };
}

/** The frames keep their captions for as long as the actions are those of the script. */
function playActions(preset: Preset, actions: readonly Action[]): readonly Frame[] {
  const script = framesOf(preset);
  const frames = [firstFrame(preset, script[0].chapter)];
  let isScripted = true;
  for (const action of actions) {
    const scripted = script.at(frames.length);
    isScripted &&= scripted !== undefined && formatAction(scripted.action ?? ["tick"]) === formatAction(action);
    frames.push(nextFrame(frames[frames.length - 1], action, isScripted ? scripted?.chapter : null));
  }
  return frames;
}

function formatActions(actions: readonly Action[]): string {
  return actions.map(formatAction).join().replace(
    /(?<=^|,)tick(?:,tick)+(?=,|$)/g,
    (ticks) => `tick:${ticks.split(",").length}`,
  );
}

function formatAction(action: Action): string {
  switch (action[0]) {
    case "propose":
      return `propose:${action[2]}:${encodeURIComponent(action[1].toWellFormed())}`;
    case "step":
      return `close:${action[1]}:${action[2].peer}`;
    case "deliver":
    case "drop": {
      const { from = 0, id = 0, to = 0 } = action[1];
      return [action[0], id, from, to].join(":");
    }
    default:
      return action.join(":");
  }
}

function parseActions(text: string): readonly Action[] {
  const actions: Action[] = [];
  for (const word of text === "" ? [] : text.split(",")) {
    const count = word.startsWith("tick:") ? parseNumber(word.slice("tick:".length)) : null;
    if (actions.length + (count ?? 1) > MAX_ACTIONS) throw new Error(`it has more than ${many(MAX_ACTIONS, "step")}`);
    actions.push(...count === null ? [parseAction(word)] : new Array<Action>(count).fill(["tick"]));
  }
  return actions;
}

function parseAction(word: string): Action {
  const [method, ...args] = word.split(":");
  if (method === "propose" && args.length === 2) {
    const command = decodeURIComponent(args[1]);
    if (command.trim() !== "" && command.length <= MAX_COMMAND_CHARS) return [method, command, parseNumber(args[0])];
    throw new Error(`a command must have 1 to ${MAX_COMMAND_CHARS} characters`);
  }
  const numbers = args.map(parseNumber);
  const [a, b, c] = numbers;
  if ((method === "tick" || method === "heal") && args.length === 0) return [method];
  if ((method === "campaign" || method === "crash" || method === "restart") && args.length === 1) return [method, a];
  if ((method === "connect" || method === "disconnect") && args.length === 2 && a !== b) return [method, a, b];
  if (method === "close" && args.length === 2 && a !== b) return reportClosed(a, b);
  if (method === "partition" && args.length > 0 && new Set(numbers).size === args.length) return [method, ...numbers];
  if ((method === "deliver" || method === "drop") && args.length === 3) {
    return [method, { ...b > 0 && { from: b }, ...c > 0 && { to: c }, ...a > 0 && { id: a } }];
  }
  throw new Error(`“${word.slice(0, 30)}” is not an action`);
}

function parseNumber(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new Error(`expected a number, got “${text.slice(0, 30)}”`);
}
