// Recordings of simulated clusters.
import { subject } from "../../../effects/testing/sim/batch/kv_subject.ts";
import { RunRecording } from "../../../effects/testing/sim/batch/recording.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import { PROFILES } from "../../../effects/testing/sim/plan/profiles.ts";
import type { Faults } from "../../../effects/testing/trials/faults.ts";
import { sharedDirectory } from "../../support/directory.ts";

/** Records a simulation into a temporary directory, which the caller must remove. */
export async function recordedRun(
  { faults = PROFILES.crash, nodes = 3, seconds = 6, seed = 4 }: {
    readonly faults?: Faults;
    readonly nodes?: number;
    readonly seconds?: number;
    readonly seed?: number;
  } = {},
): Promise<string> {
  const folder = sharedDirectory();
  const recording = new RunRecording();
  await subject.run(makePlan(seed, { faults, seconds, nodes }), recording);
  await recording.copyTo(folder);
  return folder;
}
