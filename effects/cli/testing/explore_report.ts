// What `explore` prints about an exploration, as a table and as JSON.
import type { Exploration } from "../../testing/explore/exploration.ts";
import { formatCount, table } from "./report.ts";

export interface TaskPreset {
  readonly name: string;
  /** The expected number of states. */
  readonly states: number;
  /** The options that override the preset. If there are any, the state count is not compared. */
  readonly changedBy: readonly string[];
}

const LABEL_WIDTH = 13;

/** The report as a table. `failure` is the failure message, or null on success. */
export function reportLines(
  exploration: Exploration,
  preset: TaskPreset | null,
  failure: string | null,
): readonly string[] {
  const rows = [...searchRows(exploration, preset), ...resultRows(exploration, failure), ...goalRows(exploration)];
  const lines = table(rows, LABEL_WIDTH);
  return failure === null ? lines : [...lines, "", ...failure.split("\n")];
}

type Row = [label: string, text: string];

/** The size and the cost of the search. */
function searchRows(exploration: Exploration, preset: TaskPreset | null): readonly Row[] {
  const { states, transitions, depth, exhausted, computed, hosts, inputs, recoveries, symmetries } = exploration;
  const rows: Row[] = [["states", `${formatCount(states)} (${exhausted ? "complete" : "incomplete"})`]];
  if (preset !== null) rows.push(["recorded", describeExpectedStates(preset)]);
  rows.push(
    ["transitions", `${formatCount(transitions)}, of which ${formatCount(computed)} had to be computed`],
    ["machines", `${formatCount(hosts)} distinct, and ${formatCount(inputs)} inputs`],
    ["symmetries", symmetries > 1 ? `${symmetries} permutations of node IDs count as one state` : "none"],
  );
  if (recoveries > 0) rows.push(["recoveries", `${formatCount(recoveries)} combinations of host states checked`]);
  rows.push(
    ["depth", `${depth} actions`],
    ["speed", describeSpeed(exploration)],
    ["memory", `${exploration.bytesPerState} bytes per state`],
    ["collision", `a state was missed with a probability of ${exploration.collisionProbability.toExponential(1)}`],
  );
  return rows;
}

function describeSpeed({ ms, states }: Exploration): string {
  return ms > 0 ? `${formatCount(Math.round(states * 1000 / ms))} states/s, ${(ms / 1000).toFixed(1)} s` : "unknown";
}

function resultRows(exploration: Exploration, failure: string | null): readonly Row[] {
  const verdict = failure === null ? `hold${scopeSuffix(exploration)}` : "checked";
  const rows: Row[] = [["invariants", `${exploration.invariants.length} ${verdict}`]];
  if (isPartial(exploration)) {
    rows.push(["proven", "nothing: the search stopped early, and the remaining states are unchecked"]);
  }
  return rows;
}

/** One row for each goal. Only the first has the label. */
function goalRows({ exhausted, goals }: Exploration): readonly Row[] {
  const unreached = exhausted ? "never" : "not so far";
  return goals.map(({ name, trace }, i) => {
    const result = trace === null ? unreached : `after ${trace.story.length} actions`;
    return [i === 0 ? "goals" : "", `${name}: ${result}`];
  });
}

/** The report for `--json`. */
export function reportJson(exploration: Exploration, preset: TaskPreset | null, failure: string | null): unknown {
  const { limits: { settings: _, ...bounds }, goals, counterexample, ...numbers } = exploration;
  return {
    good: failure === null,
    why: failure,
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
