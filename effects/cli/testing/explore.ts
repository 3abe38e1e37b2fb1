// `explore`: model-checks every reachable state of a small cluster.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { Problem } from "../../base/problem.ts";
import { explore as exploreStates, failureOf, recordTrace } from "../../testing/explore/explore.ts";
import { type Bounds, BUDGETS } from "../../testing/explore/bounds.ts";
import type { Exploration } from "../../testing/explore/exploration.ts";
import { NODE_RULES, PRESETS } from "../../testing/explore/presets.ts";
import type { ExitCode } from "../exit_code.ts";
import { kebabCase } from "../parameter.ts";
import { type Output, withProgress } from "../terminal/output.ts";
import type { ExploreOptions } from "./explore_options.ts";
import { formatCount, table } from "./report.ts";
import { suggestedCommand } from "../../base/platform/suggested_command.ts";

/** Runs the exploration and prints a table or one JSON object. */
export function explore(options: ExploreOptions, output: Output): TaskEither<Problem, ExitCode> {
  const task = taskOf(options);
  return pipe(
    exploreTask(task, options, output),
    TE.chainFirstTaskK((exploration) => () => record(exploration, options)),
    TE.map((exploration): ExitCode => {
      const why = failureMessage(exploration, task, options);
      if (options.json) output.out(JSON.stringify(reportJson(exploration, task.preset, why)));
      else reportLines(exploration, task.preset, why).forEach(output.out);
      if (options.record !== undefined && exploration.counterexample !== null && !options.json) {
        output.out(
          `The recordings are in ${options.record}: ${suggestedCommand("deno task replay")} ${options.record}/1`,
        );
      }
      return why === null ? 0 : 1;
    }),
  );
}

function exploreTask(
  { bounds, preset }: Task,
  { maxStates, recovery, symmetry }: ExploreOptions,
  output: Output,
): TaskEither<Problem, Exploration> {
  const expected = maxStates ?? preset?.states ?? 1_000_000;
  return withProgress(output, expected, (bar) => async () => {
    const progress = ({ states }: { readonly states: number }): Promise<void> =>
      bar.update(Math.min(states, expected), states);
    try {
      return E.right(
        await exploreStates(bounds, { symmetry, recovery, maxStates, now: () => performance.now(), progress }),
      );
    } catch (error) {
      if (error instanceof RangeError) return E.left(new BadInput(error.message));
      throw error;
    }
  });
}

async function record({ counterexample }: Exploration, { record: folder }: ExploreOptions): Promise<void> {
  if (folder === undefined || counterexample === null) return;
  await Deno.mkdir(folder, { recursive: true });
  await recordTrace(counterexample, systemDisk(folder));
}

function failureMessage(exploration: Exploration, { preset }: Task, { maxStates }: ExploreOptions): string | null {
  const why = failureOf(exploration, maxStates !== undefined);
  if (why !== null || preset === null || preset.changedBy.length > 0 || preset.states === exploration.states) {
    return why;
  }
  return `Expected ${preset.states} distinct states, found ${exploration.states}.`;
}

// ---- Explore report ----
// Formats the result of an exploration.

/** The report as a table. `why` is the failure message, or null on success. */
function reportLines(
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
    ...exploration.goals.map(({ name, trace }, i): readonly [string, string] => {
      const unreached = exhausted ? "never" : "not so far";
      const result = trace === null ? unreached : `after ${trace.story.length} actions`;
      return [i === 0 ? "goals" : "", `${name}: ${result}`];
    }),
  ];
  const lines = table(rows, 13);
  return why === null ? lines : [...lines, "", ...why.split("\n")];
}

/** The report for `--json`. */
function reportJson(exploration: Exploration, preset: TaskPreset | null, why: string | null): unknown {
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

interface TaskPreset {
  readonly name: string;
  /** The expected number of states. */
  readonly states: number;
  /** The options that override the preset. If there are any, the state count is not compared. */
  readonly changedBy: readonly string[];
}

interface Task {
  readonly bounds: Bounds;
  /** The preset, if one was named. */
  readonly preset: TaskPreset | null;
}

/** Options that do not affect the state space. */
const NON_BOUND_OPTIONS: readonly string[] = ["preset", "recovery", "record", "json"];

function taskOf(options: ExploreOptions): Task {
  const { ordered, forwarding, delayedWrites, delayedApplies, preVote, checkQuorum, nodeRules, fastFailover } = options;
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
    ...(fastFailover ? { fastFailover } : {}),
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
