// The demo run: three nodes elect a leader, replicate, lose their leader, and recover.
import { CALM } from "../../testing/trials/faults.ts";
import { subject } from "../../testing/sim/batch/kv_subject.ts";
import { RunRecording } from "../../testing/sim/batch/recording.ts";
import type { Plan } from "../../testing/sim/plan/plan.ts";

/** The scripted events. The seed determines everything else. */
const PLAN: Plan = {
  seed: 9,
  nodes: 3,
  clients: 2,
  ms: 4_000,
  electionMs: 500,
  heartbeatMs: 100,
  leaseReads: false,
  compaction: { entries: 1_000, keep: 100 },
  faults: { ...CALM, delayMs: [1, 8] },
  events: [{ type: "crashes", node: "leader", at: 1_800, forMs: 1_400 }],
};

/** Simulates the run and writes one recording directory per node into `folder`. */
export async function recordDemo(folder: string): Promise<void> {
  const recording = new RunRecording();
  const { outcome: { failure } } = await subject.run(PLAN, recording);
  if (failure !== null) throw new Error(`${failure.check}: ${failure.sentence}`);
  await recording.copyTo(folder);
}
