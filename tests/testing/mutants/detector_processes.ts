// Runs detectors in child processes on a patched copy of the source.
import type { SourceCopy } from "./copy.ts";
import type { Detector, Found } from "./detector.ts";
import { type Mutant, patchesOf } from "./mutant.ts";

/** A mutant can make the code under test loop forever. */
const TIMEOUT_MS = 300_000;

/** Runs the mutant's detector with the mutant applied. */
export function detectMutant(mutant: Mutant, copy: SourceCopy): Promise<Found> {
  return copy.whilePatched(patchesOf(mutant), () => runDetector(mutant.detector, copy));
}

/** The control: runs the detector without the mutant for `limit` seeds or states. */
export function runControl(
  { preconditions = [], detector }: Mutant,
  limit: number,
  copy: SourceCopy,
): Promise<Found> {
  return copy.whilePatched(preconditions, () => runDetector({ ...detector, limit }, copy));
}

async function runDetector(detector: Detector, copy: SourceCopy): Promise<Found> {
  const { code, signal, success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "-A",
      "--no-check",
      "--cached-only",
      copy.at("tests/testing/mutants/run_detector.ts"),
      JSON.stringify(detector, (_, value) => value === Infinity ? undefined : value), // no limit is the default
    ],
    cwd: copy.folder,
    signal: AbortSignal.timeout(TIMEOUT_MS),
    env: { NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1" },
  }).output();
  const text = new TextDecoder();
  const last = text.decode(stdout).trimEnd().split("\n").at(-1) ?? "";
  if (success && last.startsWith("{")) return JSON.parse(last);
  throw new Error(`The detector crashed or timed out (${signal ?? code}):\n${text.decode(stderr)}`);
}
