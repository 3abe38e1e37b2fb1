// Finds a minimal script (`script.ts`) that violates a property. It alternates between removing lines, by delta debugging,
// and simplifying the values in the remaining lines (`simpler.ts`), until neither makes the script smaller.
import { step as coreStep } from "../../../core/step.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, FUNCTION, NON_NEGATIVE } from "../../base/options/types.ts";
import type { Reducer } from "../../recording/mod.ts";
import { type MinimizeOptions, Tries } from "../../base/collections/minimize.ts";
import type { Script } from "./script.ts";
import { type AnyProperty, type Objection, objectionTo } from "./property.ts";
import { ScriptSearch, sizeOf } from "./script_search.ts";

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
  const search = new ScriptSearch({ ...script, lines: first.lines }, property, step, new Tries(limits));
  search.startLater();
  let previousSize = Infinity;
  while (sizeOf(search.best) < previousSize && !search.tries.over) {
    previousSize = sizeOf(search.best);
    search.removeLines();
    if (simplify) search.simplifyValues();
  }
  const objection = objectionTo(search.best, property, step) ?? search.latestObjection ?? first;
  return { script: search.best, objection, tries: search.tries.count };
}
