/**
 * `explore`: model-checks every reachable state of a small cluster.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { systemDisk } from "../../runtime/disk/system_disk.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { Problem } from "../../runtime/problem.ts";
import { failureOf } from "../../testing/explore/assert_explored.ts";
import type { Exploration } from "../../testing/explore/exploration.ts";
import { explore as exploreStates } from "../../testing/explore/explore.ts";
import { recordTrace } from "../../testing/explore/record_trace.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import type { ExploreOptions } from "./explore_options.ts";
import { reportJson, reportLines } from "./explore_report.ts";
import { type Task, taskOf } from "./explore_task.ts";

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
        output.out(`The recordings are in ${options.record}: deno task replay ${options.record}/1`);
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
