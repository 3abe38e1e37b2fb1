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
import type { Output } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import type { ExploreOptions } from "./explore_options.ts";
import { suggestedCommand } from "../../base/platform/suggested_command.ts";
import { reportJson, reportLines, type TaskPreset } from "./explore_report.ts";

/** The end of the progress bar if the number of states is unknown. */
const GUESSED_STATES = 1_000_000;
/** Runs the exploration and prints a table or one JSON object. */
export function explore(options: ExploreOptions, output: Output): TaskEither<Problem, ExitCode> {
  const task = taskOf(options);
  return pipe(
    exploreTask(task, options, output),
    TE.chainFirstTaskK((exploration) => () => record(exploration, options)),
    TE.map((exploration): ExitCode => {
      const failure = failureMessage(exploration, task, options);
      if (options.json) output.out(JSON.stringify(reportJson(exploration, task.preset, failure)));
      else reportLines(exploration, task.preset, failure).forEach(output.out);
      if (options.record !== undefined && exploration.counterexample !== null && !options.json) {
        output.out(
          `The recordings are in ${options.record}: ${suggestedCommand("deno task replay")} ${options.record}/1`,
        );
      }
      return failure === null ? 0 : 1;
    }),
  );
}

function exploreTask(
  { bounds, preset }: Task,
  { maxStates, recovery, symmetry }: ExploreOptions,
  output: Output,
): TaskEither<Problem, Exploration> {
  const expected = maxStates ?? preset?.states ?? GUESSED_STATES;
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
  const failure = failureOf(exploration, maxStates !== undefined);
  if (failure !== null || preset === null || preset.changedBy.length > 0 || preset.states === exploration.states) {
    return failure;
  }
  return `Expected ${preset.states} distinct states, found ${exploration.states}.`;
}

/** What to explore. */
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
  const isGiven = (name: string, value: unknown): boolean => {
    const flagDefault = name === "symmetry"; // the only negated flag
    return value !== undefined && value !== flagDefault;
  };
  return Object.entries(options)
    .filter(([name, value]) => !NON_BOUND_OPTIONS.includes(name) && isGiven(name, value))
    .map(([name]) => name === "symmetry" ? "--no-symmetry" : `--${kebabCase(name)}`);
}
