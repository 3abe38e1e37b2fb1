// Finds a minimal script (`script.ts`) that violates a property. It alternates between removing lines, by delta debugging,
// and simplifying the values in the remaining lines (`simpler.ts`), until neither makes the script smaller.
import { step as coreStep } from "../../../core/step.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, FUNCTION, NON_NEGATIVE } from "../../base/options/types.ts";
import type { Reducer } from "../../recording/mod.ts";
import { type MinimizeOptions, minimizeWith, Tries } from "../../base/collections/minimize.ts";
import { play, type Script } from "./script.ts";
import { complexityOf, simplerLines, simplerScripts } from "./simpler.ts";
import { type AnyProperty, type Objection, objectionTo } from "./property.ts";

/** The result of shrinking. */
export interface Shrunken {
  /** The smallest script that was found; all of its lines are possible, and the last one violates the property. */
  readonly script: Script;
  /** The violation in the script's last line. */
  readonly objection: Objection;
  /** How many scripts were tried. */
  readonly tries: number;
}

/** Options for {@linkcode shrink}. */
export interface ShrinkOptions extends MinimizeOptions {
  /** The reducer to use. Default: the core's `step`. */
  readonly step?: Reducer | undefined;
  /** Also simplify the values in the remaining lines. Default: true. */
  readonly simplify?: boolean;
}

const SHRINK_OPTIONS: OptionTable<ShrinkOptions> = {
  step: FUNCTION,
  simplify: BOOLEAN,
  tries: NON_NEGATIVE,
  tried: FUNCTION,
};

/** The smallest part of `script` that violates `property`, with the simplest values; null if `script` itself does not. */
export function shrink(script: Script, property: AnyProperty, options: ShrinkOptions = {}): Shrunken | null {
  const { step = coreStep, simplify = true, ...limits } = decodeOrThrow(options, SHRINK_OPTIONS);
  const first = objectionTo(script, property, step);
  if (first === null) return null;
  const tries = new Tries(limits);
  let objection = first;
  // Returns the lines of `candidate` up to its violation, or null if it has none.
  const attempt = (candidate: Script): Script | null => {
    const found = objectionTo(candidate, property, step);
    if (found === null) return null;
    objection = found;
    return { ...candidate, lines: found.lines };
  };
  let best: Script = { ...script, lines: first.lines };
  for (const suffix of suffixScripts(best, step)) {
    tries.take(best.lines.length);
    const found = attempt(suffix);
    if (found === null) continue;
    best = found;
    break;
  }

  let size = Infinity;
  while (sizeOf(best) < size && !tries.over) {
    size = sizeOf(best);
    const script = best;
    const fewerLines = minimizeWith(script.lines, (lines) => attempt({ ...script, lines })?.lines ?? null, tries);
    best = { ...script, lines: fewerLines };
    if (simplify) best = simplifyScript(best, attempt, tries);
  }
  // The last attempt may have been rejected, so replay the best script to get its violation.
  objection = objectionTo(best, property, step) ?? objection;
  return { script: best, objection, tries: tries.count };
}

/** Yields suffixes of a long single-node script, each starting from the state at that point. */
function* suffixScripts(script: Script, reducer: Reducer): Generator<Script> {
  const { lines, nodes } = script;
  if (lines.length <= LONG_SCRIPT_LINES || nodes.length !== 1) return;
  const states = nodes.slice();
  for (const happened of play(script, reducer)) states.push("outbox" in happened ? happened.after : happened.node);
  for (let length = SHORTEST_SUFFIX_LINES; length <= LONG_SCRIPT_LINES; length *= 4) {
    const from = lines.length - length;
    yield { nodes: [states[from]], lines: lines.slice(from) };
  }
}

/** For longer scripts, suffixes are tried first. */
const LONG_SCRIPT_LINES = 1_024;
const SHORTEST_SUFFIX_LINES = 16;

/** Makes one line outweigh any simplification of values. */
const LINE_WEIGHT = 1e6;

/** Simplifies the whole script and then each line, until nothing improves. */
function simplifyScript(script: Script, attempt: (candidate: Script) => Script | null, tries: Tries): Script {
  let best = script;
  const improve = (candidates: Iterable<Script>): boolean => {
    for (const candidate of candidates) {
      if (tries.over) return false;
      if (sizeOf(candidate) >= sizeOf(best)) continue;
      tries.take(best.lines.length);
      const smaller = attempt(candidate);
      if (smaller === null) continue;
      best = smaller;
      return true;
    }
    return false;
  };
  const improveFully = (candidates: () => Iterable<Script>): void => {
    let hasImproved = true;
    while (hasImproved) hasImproved = improve(candidates());
  };
  let before: Script | null = null;
  while (before !== best && !tries.over) {
    before = best;
    improveFully(() => simplerScripts(best));
    // An improvement may also remove later lines.
    for (let i = best.lines.length - 1; i >= 0; i--) {
      improveFully(() => i < best.lines.length ? withSimplerLine(best, i) : []);
    }
  }
  return best;
}

function* withSimplerLine(script: Script, i: number): Generator<Script> {
  for (const line of simplerLines(script.lines[i])) yield { ...script, lines: script.lines.with(i, line) };
}

/** Ranks scripts by number of lines, then by the size of their values. */
function sizeOf({ nodes, lines }: Script): number {
  return LINE_WEIGHT * lines.length + complexityOf(lines) + complexityOf(nodes);
}
