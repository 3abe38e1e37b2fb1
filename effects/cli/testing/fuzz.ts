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
import { type Output, withProgress } from "../terminal/output.ts";
import type { fuzzOptions } from "./fuzz_options.ts";
import { formatCount } from "./report.ts";

type Options = ValuesOf<typeof fuzzOptions>;

/** The time between two lines of progress, where no bar can be drawn. */
const PROGRESS_LINE_MS = 30_000;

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
          const lines = [
            ...summary.unchecked.map((gap) => `Partial check: ${gap}`),
            summary.coverage,
            `${many(summary.seeds, "seed")} passed, with ${formatCount(summary.messages)} messages ` +
            `and elections of about ${summary.electionMs} ms.`,
          ];
          output.out(options.json ? JSON.stringify({ good: true, ...summary }) : lines.join("\n"));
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
  let stderr: string | undefined;
  let file: string | null = null;
  try {
    const path = out ?? await Deno.makeTempFile({ prefix: `raftfold-seed-${seed}-`, suffix: ".log" });
    await Deno.writeTextFile(path, log);
    file = path;
    if (printed !== "" && (await Deno.lstat(path)).isFile) stderr = await saveOutput(path, seed, printed);
  } catch (error) {
    const what = file === null ? "log" : "program's output";
    output.err(`error: cannot save the ${what} (${reasonOf(error)}). Choose another file with --out.`);
  }
  if (json) return output.out(JSON.stringify({ good: false, seed, rule, message, log: file, stderr }));
  output.out(message);
  if (stderr !== undefined) output.out(`The program's own output of this run: ${stderr}`);
  const purpose = UNREPEATABLE.has(failure) ? "To try it again" : "To repeat it";
  output.out(`${purpose}, use --seeds ${seed}.${file === null ? "" : ` replay and view open its log: ${file}`}`);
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
