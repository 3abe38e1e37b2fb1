/**
 * Formats the result of an exploration.
 *
 * @module
 */
import type { Exploration } from "../../testing/explore/exploration.ts";
import type { TaskPreset } from "./explore_task.ts";
import { formatCount, table } from "./table.ts";

/** The report as a table. `why` is the failure message, or null on success. */
export function reportLines(
  exploration: Exploration,
  preset: TaskPreset | null,
  why: string | null,
): readonly string[] {
  const { states, transitions, depth, exhausted, computed, hosts, inputs, symmetries, ms } = exploration;
  const rows: readonly (readonly [string, string])[] = [
    ["states", `${formatCount(states)} (${exhausted ? "complete" : "incomplete"})`],
    ...(preset === null ? [] : [["recorded", describeExpectedStates(preset)] as const]),
    ["transitions", `${formatCount(transitions)}, of which ${formatCount(computed)} had to be computed`],
    ["machines", `${formatCount(hosts)} distinct, and ${formatCount(inputs)} inputs`],
    ["symmetries", symmetries > 1 ? `${symmetries} permutations of node IDs count as one state` : "none"],
    ...(exploration.recoveries === 0
      ? []
      : [["recoveries", `${formatCount(exploration.recoveries)} combinations of host states checked`] as const]),
    ["depth", `${depth} actions`],
    [
      "speed",
      ms > 0 ? `${formatCount(Math.round(states * 1000 / ms))} states/s, ${(ms / 1000).toFixed(1)} s` : "unknown",
    ],
    ["memory", `${exploration.bytesPerState} bytes per state`],
    ["collision", `a state was missed with a probability of ${exploration.collisionProbability.toExponential(1)}`],
    [
      "invariants",
      `${exploration.invariants.length} ${why === null ? `hold${scopeSuffix(exploration)}` : "checked"}`,
    ],
    ...(isPartial(exploration)
      ? [["proven", "nothing: the search stopped early, and the remaining states are unchecked"] as const]
      : []),
    ...exploration.goals.map(({ name, trace }, i): readonly [string, string] => [
      i === 0 ? "goals" : "",
      `${name}: ${trace === null ? (exhausted ? "never" : "not so far") : `after ${trace.story.length} actions`}`,
    ]),
  ];
  const lines = table(rows, 13);
  return why === null ? lines : [...lines, "", ...why.split("\n")];
}

/** The report for `--json`. */
export function reportJson(exploration: Exploration, preset: TaskPreset | null, why: string | null): unknown {
  const { limits: { settings: _, ...bounds }, goals, counterexample, ...numbers } = exploration;
  return {
    good: why === null,
    why,
    bounds,
    preset,
    ...numbers,
    goals: goals.map(({ name, trace }) => ({ name, story: trace === null ? null : trace.story })),
    counterexample: counterexample === null ? null : {
      check: counterexample.check,
      sentence: counterexample.sentence,
      story: counterexample.story,
    },
  };
}

function describeExpectedStates({ name, states, changedBy }: TaskPreset): string {
  return changedBy.length === 0
    ? `${formatCount(states)} states for the preset ${name}`
    : `not compared: ${changedBy.join(", ")} changes the preset ${name}`;
}

// Whether the search stopped at a limit, without a counterexample.
function isPartial({ exhausted, counterexample }: Exploration): boolean {
  return !exhausted && counterexample === null;
}

function scopeSuffix(exploration: Exploration): string {
  return isPartial(exploration) ? " in the visited states" : "";
}
