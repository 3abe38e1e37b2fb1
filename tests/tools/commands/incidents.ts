// `incidents`: injects known faults into node processes and checks that `explain` diagnoses them.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { BadInput } from "../../../effects/base/input/bad_input.ts";
import type { Problem } from "../../../effects/base/problem.ts";
import { systemRandom } from "../../../effects/base/random/random.ts";
import type { Incident } from "../incidents/incident.ts";
import { INCIDENTS } from "../incidents/incidents.ts";
import { checkScreen, firstScreen } from "../incidents/check_report.ts";
import { runIncident, type RunOptions } from "../incidents/run_incident.ts";
import { describeExpectedFinding, type ExpectedFinding } from "../incidents/expected_finding.ts";
import { selfCommand } from "../../../effects/testing/processes/self_command.ts";
import { MAX_SEED } from "../../../effects/testing/sim/plan/seeds.ts";
import { type ExitCode, Failure } from "../../../effects/cli/exit_code.ts";
import type { Output } from "../../../effects/cli/terminal/output.ts";
import { withProgress } from "../../../effects/cli/terminal/progress.ts";
import type { IncidentsOptions } from "./options.ts";
import { commandLine, table } from "../../../effects/cli/testing/report.ts";

/** The injected faults and the output of `explain`. */
export interface ExplainedIncident {
  readonly truth: readonly ExpectedFinding[];
  readonly explanation: string;
}

/** Runs an incident and `explain`. Tests substitute a version that needs no processes. */
export type IncidentRunner = (incident: Incident, options: RunOptions) => TaskEither<Problem, ExplainedIncident>;

/** An incident, the first screen of its explanation, and the errors in that screen. */
interface CheckedIncident {
  readonly name: string;
  readonly truth: readonly ExpectedFinding[];
  readonly screen: string;
  readonly problems: readonly string[];
}

/** Runs the incidents in sequence. Exits with 1 if the first screen of an explanation misses its incident. */
export function incidents(
  { json, only, out, seed = Math.floor(systemRandom.next() * MAX_SEED) }: IncidentsOptions,
  output: Output,
  witness: IncidentRunner = runOnProcesses,
): TaskEither<Problem, ExitCode> {
  const chosen = INCIDENTS.filter(({ name }) => only === undefined || only.includes(name));
  const folder = out ?? Deno.makeTempDirSync({ prefix: "raftfold-incidents-" });
  return pipe(
    withProgress(output, chosen.length, (bar) =>
      pipe(
        chosen.map((incident, i) =>
          pipe(
            witness(incident, { folder: `${folder}/${incident.name}`, seed }),
            TE.map((explained) => checkIncident(incident, explained)),
            TE.tapTask((checked) => async () => {
              bar.makeRoom();
              if (!json) describe(checked).forEach(output.out);
              await bar.update(i + 1, i + 1);
            }),
          )
        ),
        TE.sequenceSeqArray,
      )),
    TE.mapLeft((problem) => problem instanceof BadInput ? problem : new Failure(problem.message)),
    TE.map((incidents): ExitCode => {
      const wrong = incidents.filter(({ problems }) => problems.length > 0).map(({ name }) => name);
      const isGood = wrong.length === 0;
      const repeat = isGood ? null : commandLine("incidents", { only: wrong.join(","), seed });
      if (json) output.out(JSON.stringify({ good: isGood, seed, folder, incidents, repeat }));
      else summaryOf(incidents.length, wrong, { folder, repeat }).forEach(output.out);
      if (isGood && out === undefined) Deno.removeSync(folder, { recursive: true });
      return isGood ? 0 : 1;
    }),
  );
}

/** Runs the incident on real processes, then runs `explain` on their recordings. */
const runOnProcesses: IncidentRunner = (incident, options) =>
  pipe(
    runIncident(incident, options),
    TE.bindTo("truth"),
    TE.bind("explanation", () => explain(`${options.folder}/recordings`)),
  );

function explain(recordings: string): TaskEither<Problem, string> {
  return async () => {
    const [program, ...args] = selfCommand();
    const command = new Deno.Command(program, { args: [...args, "explain", recordings], env: { NO_COLOR: "1" } });
    const { code, stderr, stdout } = await command.output();
    const [text, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
    return code === 0 ? E.right(text) : E.left(new Failure(`Cannot explain ${recordings}: ${errors.trim()}`));
  };
}

function checkIncident({ name }: Incident, { explanation, truth }: ExplainedIncident): CheckedIncident {
  const screen = firstScreen(explanation);
  return { name, truth, screen, problems: checkScreen(screen, truth) };
}

function describe({ name, problems, screen, truth }: CheckedIncident): readonly string[] {
  const rows = [
    ...(truth.length === 0 ? ["nothing"] : truth.map(describeExpectedFinding)).map((text) =>
      ["happened", text] as const
    ),
    ...screen.split("\n").map((line) => ["explain", line.trim()] as const),
    ...problems.map((problem) => ["wrong", problem] as const),
  ];
  return [`${name}: ${problems.length === 0 ? "right" : "wrong"}`, ...table(rows, 10).map((line) => `  ${line}`)];
}

function summaryOf(
  count: number,
  wrong: readonly string[],
  { folder, repeat }: { readonly folder: string; readonly repeat: string | null },
): readonly string[] {
  if (repeat === null) return ["", `${count} incidents, all diagnosed on the first screen of explain`];
  return [
    "",
    `${count} incidents, ${wrong.length} not diagnosed on the first screen of explain: ${wrong.join(", ")}`,
    `Their recordings, logs and injected faults are in ${folder}.`,
    `To repeat them: ${repeat}`,
  ];
}
