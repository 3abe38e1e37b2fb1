// `fuzz`: runs a Raft implementation in any language under seeded faults.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { many } from "../../describe/describe.ts";
import { attempt, type Problem, reasonOf } from "../../base/problem.ts";
import { FuzzFailure, PROGRAM_OUTPUTS, UNREPEATABLE } from "../../testing/fuzz/failure.ts";
import { fuzzSubject, planOf } from "../../testing/fuzz/fuzz_raft.ts";
import { Program } from "../../testing/fuzz/program.ts";
import { countSeeds } from "../../testing/sim/plan/seeds.ts";
import type { ExitCode } from "../exit_code.ts";
import type { ValuesOf } from "../parameter.ts";
import { terminalRenderer } from "../terminal/drawing.ts";
import type { Output } from "../terminal/output.ts";
import { withProgress } from "../terminal/progress.ts";
import type { fuzzOptions } from "./fuzz_options.ts";
import { formatCount } from "./report.ts";

type Options = ValuesOf<typeof fuzzOptions>;

/** The time between two lines of progress, where no bar can be drawn. */
const PROGRESS_LINE_MS = 30_000;

/** Runs `fuzz`. Exits with 0 if every seed passes, 1 at the first that fails, and 2 if the program cannot be driven. */
export function fuzz(options: Options, output: Output): TaskEither<Problem, ExitCode> {
  const { seeds, ...others } = options;
  const plan = seeds === undefined ? planOf() : { listed: seeds, added: [] };
  const total = countSeeds([...plan.listed, ...plan.added]);
  return withProgress(
    output,
    total,
    (bar) =>
      attempt(async (): Promise<ExitCode> => {
        const program = new Program(options.program, options.timeoutMs);
        const onRun = output.terminal
          ? (passed: number) => bar.update(passed, passed)
          : printProgress(output, total, program);
        try {
          const summary = await fuzzSubject(program, others, onRun, plan).finally(() => bar.stop());
          output.out(options.json ? JSON.stringify({ good: true, ...summary }) : describeSuccess(summary));
          return 0;
        } catch (error) {
          if (!(error instanceof FuzzFailure)) throw error;
          await reportFailure(error, options, output);
          return 1;
        } finally {
          await program.stop();
        }
      }),
  );
}

function describeSuccess(
  { coverage, electionMs, messages, seeds, unchecked }: Awaited<ReturnType<typeof fuzzSubject>>,
): string {
  return [
    ...unchecked.map((gap) => `Partial check: ${gap}`),
    coverage,
    `${many(seeds, "seed")} passed, with ${formatCount(messages)} messages and elections of about ${electionMs} ms.`,
  ].join("\n");
}

/** Prints a line at intervals, also within a long run. Returns the function to call after each run. */
function printProgress(
  { drawing: { clock } = terminalRenderer, err }: Output,
  total: number,
  program: Program,
): (passed: number, failedSeed?: number) => void {
  let printedAt = clock.now();
  let runs: { readonly passed: number; readonly failedSeed: number | undefined } = { passed: 0, failedSeed: undefined };
  program.onAnswer = (answers) => {
    const now = clock.now();
    if (now - printedAt < PROGRESS_LINE_MS) return;
    printedAt = now;
    const stage = runs.failedSeed === undefined
      ? `${formatCount(runs.passed)} of ${formatCount(total)} runs have passed.`
      : `Seed ${runs.failedSeed} has failed. Shrinking its schedule.`;
    err(`${stage} The program has answered ${formatCount(answers)} events.`);
  };
  return (passed, failedSeed) => {
    runs = { passed, failedSeed };
  };
}

async function reportFailure(
  failure: FuzzFailure,
  { json, out }: Options,
  output: Output,
): Promise<void> {
  const { log, message, rule, seed } = failure;
  const printed = PROGRAM_OUTPUTS.get(failure) ?? "";
  let stderrFile: string | undefined;
  let logFile: string | null = null;
  try {
    const path = out ?? await Deno.makeTempFile({ prefix: `raftfold-seed-${seed}-`, suffix: ".log" });
    await Deno.writeTextFile(path, log);
    logFile = path;
    if (printed !== "" && (await Deno.lstat(path)).isFile) stderrFile = await saveOutput(path, seed, printed);
  } catch (error) {
    const what = logFile === null ? "log" : "program's output";
    output.err(`error: cannot save the ${what} (${reasonOf(error)}). Choose another file with --out.`);
  }
  if (json) return output.out(JSON.stringify({ good: false, seed, rule, message, log: logFile, stderr: stderrFile }));
  output.out(message);
  if (stderrFile !== undefined) output.out(`The program's own output of this run: ${stderrFile}`);
  const purpose = UNREPEATABLE.has(failure) ? "To try it again" : "To repeat it";
  output.out(`${purpose}, use --seeds ${seed}.${logFile === null ? "" : ` replay and view open its log: ${logFile}`}`);
}

const OUTPUT_HEADER = "# raftfold fuzz: the program's standard error in seed";

/** Replaces the file of an earlier failure, but no file of the user's. Returns the path. */
async function saveOutput(logPath: string, seed: number, printed: string): Promise<string> {
  for (let number = 1;; number++) {
    const path = `${logPath}.stderr${number === 1 ? "" : number}`;
    const existing = await Deno.readTextFile(path).catch(() => null);
    if (existing !== null && !existing.startsWith(OUTPUT_HEADER)) continue;
    await Deno.writeTextFile(path, `${OUTPUT_HEADER} ${seed}\n${printed}`, { createNew: existing === null });
    return path;
  }
}
