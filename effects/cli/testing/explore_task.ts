// Converts the options of `explore` to bounds.
import { type Bounds, BUDGETS } from "../../testing/explore/bounds.ts";
import { NODE_RULES, PRESETS } from "../../testing/explore/presets.ts";
import { kebabCase } from "../parameter.ts";
import type { ExploreOptions } from "./explore_options.ts";

export interface TaskPreset {
  readonly name: string;
  /** The expected number of states. */
  readonly states: number;
  /** The options that override the preset. If there are any, the state count is not compared. */
  readonly changedBy: readonly string[];
}

export interface Task {
  readonly bounds: Bounds;
  /** The preset, if one was named. */
  readonly preset: TaskPreset | null;
}

/** Options that do not affect the state space. */
const NON_BOUND_OPTIONS: readonly string[] = ["preset", "recovery", "record", "json"];

export function taskOf(options: ExploreOptions): Task {
  const { ordered, forwarding, delayedWrites, delayedApplies, preVote, checkQuorum, nodeRules } = options;
  const counts = (["nodes", "spares", "terms", "inFlight", ...BUDGETS] as const).flatMap((name) => {
    const count = options[name];
    return count === undefined ? [] : [[name, count]];
  });
  const others: Bounds = {
    ...Object.fromEntries(counts),
    ...(ordered ? { ordered } : {}),
    ...(forwarding ? { forwarding } : {}),
    ...(delayedWrites ? { delayedWrites } : {}),
    ...(delayedApplies ? { delayedApplies } : {}),
    ...(preVote || checkQuorum ? { options: { preVote, checkQuorum } } : {}),
    ...(nodeRules ? { options: NODE_RULES } : {}),
  };
  if (options.preset === undefined) return { bounds: others, preset: null };
  const { bounds, states } = PRESETS[options.preset];
  return {
    bounds: { ...bounds, ...others },
    preset: { name: options.preset, states, changedBy: overridesIn(options) },
  };
}

// A flag at its default value does not count as an override.
function overridesIn(options: ExploreOptions): readonly string[] {
  return Object.entries(options)
    .filter(([name, value]) =>
      !NON_BOUND_OPTIONS.includes(name) && value !== undefined && value !== (name === "symmetry")
    )
    .map(([name]) => name === "symmetry" ? "--no-symmetry" : `--${kebabCase(name)}`);
}
