// The simulator finds bugs planted in applications.
import { assert, assertEquals } from "@std/assert";
import { clientWorkload } from "../../../../effects/testing/sim/clients/workload.ts";
import { makePlan } from "../../../../effects/testing/sim/plan/make_plan.ts";
import type { Failure } from "../../../../effects/testing/sim/observe/outcome.ts";
import { PROFILES } from "../../../../effects/testing/sim/plan/profiles.ts";
import { type Bug, counterApp, PLANTED } from "./planted_counters.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { runPlan } from "../strict_changes.ts";

/** The maximum number of runs allowed to find a bug. */
const RUNS = 12;

/** The checks that may detect each bug first. */
const FOUND_BY: Readonly<Record<Bug, readonly string[]>> = {
  "a snapshot is added to what is there": ["Equal Replicas"],
  "a snapshot leaves out a part of the state": ["Equal Replicas"],
  "a snapshot is copied too late": ["Equal Replicas"],
  "replies depend on chance": ["Equal Replicas"],
  "the state depends on the time": ["Equal Replicas", "Same as One Machine"],
  "all nodes of a process share their state": ["Equal Replicas"],
  // The reference machine has the same bug, but never restores a snapshot.
  "a query answers with what was there before": ["Equal Replicas", "Same as One Machine"],
  "a query changes the state": ["Equal Replicas"],
};

async function firstFailure(app: ReturnType<typeof counterApp>, runs = RUNS): Promise<Failure | null> {
  for (let seed = 1; seed <= runs; seed++) {
    // Several bugs show only in snapshots, which a short log makes common.
    const plan = { ...makePlan(seed, { faults: PROFILES.crash, seconds: 15 }), compaction: { entries: 20, keep: 5 } };
    const { failure } = await runPlan(app, plan, { workload: clientWorkload });
    if (failure !== null) return failure;
  }
  return null;
}

for (const bug of Object.keys(PLANTED).filter((name): name is Bug => name in PLANTED)) {
  // A late copy shows only after many seeds.
  (bug === "a snapshot is copied too late" ? releaseTest : landingTest)(`detects that ${bug}`, async () => {
    const failure = await firstFailure(counterApp(PLANTED[bug]));
    assert(failure !== null, `${bug}, and nobody has noticed in ${RUNS} runs`);
    assert(FOUND_BY[bug].includes(failure.check), `${failure.check}: ${failure.sentence}`);
  });
}

releaseTest("a correct counter passes", async () => {
  assertEquals(await firstFailure(counterApp(), 3), null);
});
