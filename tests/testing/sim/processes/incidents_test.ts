import { assertEquals, assertLessOrEqual } from "@std/assert";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { type IncidentPlan, runIncidents } from "./incidents.ts";
import { Sweep } from "./sweep.ts";

const PLAIN: Partial<IncidentPlan> = {
  ...{ program: "store", hasIds: true, hasNames: false, hasTieBreaker: false, isOriginalLate: false },
  ...{ writesAnywhere: false, kills: "none", cleanupMs: 0, paddingBytes: 0, incidents: [], victim: 0 },
};

const PREMATURE: Partial<IncidentPlan> = { start: "growth", isOriginalLate: true };

/** Incidents that once went wrong. Their plans are pinned, because any change of timing gives a seed another run. */
const PINNED: Record<string, Partial<IncidentPlan>> = {
  "an emptied sole founder rejoins instead of founding a cluster": {
    start: "one address",
    incidents: ["emptied disk"],
  },
  "an old copy of a sole founder stops serving": { start: "growth", incidents: ["old copy"] },
  "an old copy of a founder that was replaced stops serving": {
    start: "growth",
    incidents: ["emptied disk", "old copy"],
  },
  "a process that is killed while it gives way starts again": { ...PREMATURE, kills: "rename", paddingBytes: 40_000 },
  "a run that outlasts a rejoin delays the next one": {
    ...PREMATURE,
    program: "job",
    cleanupMs: 20_000,
    incidents: ["transfers"],
  },
  "a store that gives way reports what it had acknowledged": PREMATURE,
  "RaftKV reports what it had acknowledged when it gives way": { ...PREMATURE, program: "RaftKV" },
  "two clusters with writes both raise the alarm": { ...PREMATURE, writesAnywhere: true },
  "the fence rises after the remedy for two clusters with writes": {
    start: "one address",
    writesAnywhere: true,
    incidents: ["emptied in isolation"],
  },
};

for (const [name, plan] of Object.entries(PINNED)) {
  landingTest(name, async () => {
    const sweep = await Sweep.of(3, (seed) => runIncidents(seed, { ...PLAIN, ...plan }));
    assertEquals(sweep.failures, []);
  });
}

releaseTest("whole processes survive random starts and incidents", async () => {
  const sweep = await Sweep.of(times(60, 25), runIncidents);
  console.log(sweep.summary);
  assertEquals(sweep.failures, []);
  // A third of the plans provoke a second cluster on purpose. It may form, but must give way or raise the alarm.
  assertLessOrEqual(sweep.excused, 0.45 * sweep.seeds);
});
