// Runs detectors in child processes on a patched copy of the source.
import type { SourceCopy } from "./copy.ts";
import type { Detector, Found, Tests } from "./detector.ts";
import type { Patch } from "./mutant.ts";

/** A mutant can make the code under test loop forever. A search through all seeds can take minutes on a busy machine. */
const TIMEOUT_MS = 540_000;

const FLAGS = ["-A", "--no-check"];

/** The tests and iterations of an ordinary `.ci/run`, and those of `--all`. */
const ENVIRONMENTS = {
  landing: { RAFTFOLD_TIERS: "quick,landing", RAFTFOLD_LONG: "few" },
  release: { RAFTFOLD_TIERS: "", RAFTFOLD_LONG: "1" },
};

export interface Trial {
  readonly detector: Detector;
  readonly patches: readonly Patch[];
  /** The tier within which a detector that names tests must find them. */
  readonly tier: keyof typeof ENVIRONMENTS;
}

/** Runs the detector with the patches applied. */
export function runInCopy(copy: SourceCopy, { detector, patches, tier }: Trial): Promise<Found> {
  return copy.whilePatched(patches, async () => {
    if (detector.by === "tests") return await runTests(copy, detector, tier);
    const json = JSON.stringify(detector, (_, value) => value === Infinity ? undefined : value); // no limit is the default
    const args = [...FLAGS, copy.at("tests/testing/mutants/run_detector.ts"), json];
    const { code, signal, success, stdout, stderr } = await copy.deno("run", args, {
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const last = stdout.trimEnd().split("\n").at(-1) ?? "";
    if (success && last.startsWith("{")) return JSON.parse(last);
    throw new Error(`The detector crashed or timed out (${signal ?? code}):\n${stderr}`);
  });
}

async function runTests(copy: SourceCopy, { file, filter }: Tests, tier: Trial["tier"]): Promise<Found> {
  const { stderr, stdout: output } = await copy.deno("test", [...FLAGS, "--filter", filter, file], {
    env: ENVIRONMENTS[tier],
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const check = /^(.+?) \.\.\. FAILED/m.exec(output)?.[1].trim() ?? null;
  if (check !== null || /^ok \| [1-9]\d* passed/m.test(output)) return { check, sentence: output, count: 1 };
  throw new Error(`No test in ${file} ran for "${filter}" in the ${tier} tier:\n${output}${stderr}`);
}
