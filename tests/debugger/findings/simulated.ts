// Records simulated clusters and diagnoses the recordings.
import { assertEquals } from "@std/assert";
import type { Finding } from "../../../effects/runtime/findings/finding.ts";
import { orThrow } from "../../../effects/base/problem.ts";
import { findingsOf } from "../../../effects/debugger/findings/findings_of.ts";
import { openTimeline } from "../../../effects/debugger/timeline/open_timeline.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { RunRecording } from "../../../effects/testing/sim/batch/recording.ts";
import type { PlannedEvent } from "../../../effects/testing/trials/events.ts";
import { counterApp, planOf, proposals } from "../../testing/sim/setup.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runPlan } from "../../testing/sim/strict_changes.ts";

type Setup = Parameters<typeof planOf>[1];

/** Simulates `events` and returns the timeline. With `only`, uses just that node's recording. Clients stop at `idleAt`. */
export async function timelineWith(
  events: readonly PlannedEvent[],
  { idleAt, only, ...setup }: Setup & { readonly idleAt?: number; readonly only?: number } = {},
): Promise<Timeline> {
  const folder = tempDirectory();
  const recording = new RunRecording();
  const clients: typeof proposals = (world) => {
    const workload = proposals(world);
    if (idleAt !== undefined) world.watch(world.sleep(idleAt).then(() => workload.settle()));
    return workload;
  };
  const { failure } = await runPlan(counterApp, planOf(events, setup), recording.hooks(clients));
  assertEquals(failure, null);
  await recording.copyTo(folder);
  return orThrow(await openTimeline([only === undefined ? folder : `${folder}/node-${only}`], { verify: false }));
}

export async function findingsWith(...how: Parameters<typeof timelineWith>): Promise<readonly Finding[]> {
  return findingsOf(await timelineWith(...how));
}
