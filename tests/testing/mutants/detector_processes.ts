// Runs detectors in child processes on a patched copy of the source.
import type { SourceCopy } from "./copy.ts";
import type { Detector, Found, Tests } from "./detector.ts";
import { type Mutant, patchesOf } from "./mutant.ts";
import { type ProcessResult, runDeno } from "../../support/process.ts";

/** A mutant can make the code under test loop forever. A search through all seeds can take minutes on a busy machine. */
const TIMEOUT_MS = 540_000;

/** Runs the mutant's detector with the mutant applied. */
export function detectMutant(mutant: Mutant, copy: SourceCopy): Promise<Found> {
  const { detector, likelySeed } = mutant;
  const hinted = detector.by === "simulator" ? { ...detector, likelySeed } : detector;
  return copy.whilePatched(patchesOf(mutant), () => runDetector(hinted, copy));
}

/** The control: repeats the runs that caught mutants, without a mutant. `counts` are their seeds, or numbers of states. */
export function runControl(
  { preconditions = [], detector }: Mutant,
  counts: readonly number[],
  copy: SourceCopy,
): Promise<Found> {
  const scope = detector.by === "simulator" ? { seeds: [...new Set(counts)] } : { limit: Math.max(...counts) };
  return copy.whilePatched(preconditions, () => runDetector({ ...detector, ...scope }, copy));
}

async function runDetector(detector: Detector, copy: SourceCopy): Promise<Found> {
  if (detector.by === "tests") return await runTests(detector, copy);
  const { code, signal, success, stdout, stderr } = await deno(copy, "run", [
    copy.at("tests/testing/mutants/run_detector.ts"),
    JSON.stringify(detector, (_, value) => value === Infinity ? undefined : value), // no limit is the default
  ]);
  const last = stdout.trimEnd().split("\n").at(-1) ?? "";
  if (success && last.startsWith("{")) return JSON.parse(last);
  throw new Error(`The detector crashed or timed out (${signal ?? code}):\n${stderr}`);
}

async function runTests({ file, filter }: Tests, copy: SourceCopy): Promise<Found> {
  const { stderr, stdout: output } = await deno(copy, "test", ["--filter", filter, file]);
  const check = /^(.+?) \.\.\. FAILED/m.exec(output)?.[1].trim() ?? null;
  if (check !== null || /^ok \| [1-9]\d* passed/m.test(output)) return { check, sentence: output, count: 1 };
  throw new Error(`No test in ${file} ran for "${filter}":\n${output}${stderr}`);
}

function deno(copy: SourceCopy, command: "run" | "test", args: readonly string[]): Promise<ProcessResult> {
  return runDeno([command, "-A", "--no-check", "--lock", "--frozen", ...args], {
    cwd: copy.folder,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
}
