// Incidents that the strict check has found. `deno task lasting` runs it on random scenarios.
import { assertEquals } from "@std/assert";
import { releaseTest } from "../../../support/tiers.ts";
import { runStrict, strictPlan } from "./run.ts";
import type { StrictScenario } from "./scenario.ts";

const QUIET: StrictScenario = {
  ...{ faults: [], hitsLeader: false, laggingMs: 0, clients: "steady", largeBytes: 0, operation: { type: "none" } },
  ...{ hasJob: true, preferred: "none", watchMs: 0 },
};

const INCIDENTS: Readonly<Record<string, Partial<StrictScenario>>> = {
  "a follower on a half-full volume catches up after its disk was full": {
    faults: [{ type: "fullDisk", reserveShare: 0.2 }],
    freedAfterMs: 8_000,
  },
  "the job runs although the preferred node is behind a slow link": {
    faults: [{ type: "latency", ms: 700, direction: "in" }],
    preferred: "faulty",
    clients: "idle", // Steady writes would keep it from catching up, and so from being chosen.
    watchMs: 75_000,
  },
  "the job finishes although its leader pauses every few seconds": {
    faults: [{ type: "flapping", outage: { type: "paused" }, downMs: 800, upMs: 2_700 }],
    hitsLeader: true,
  },
};

for (const [name, incident] of Object.entries(INCIDENTS)) {
  releaseTest(name, async () => {
    const plan = {
      ...strictPlan(1, { ...QUIET, ...incident }),
      heartbeatMs: 100,
      compaction: { entries: 20, keep: 5 },
    };
    assertEquals((await runStrict(plan)).failure?.sentence, undefined);
  });
}

releaseTest("a preferred node that restarts quickly every few seconds does not get the job back", async () => {
  const plan = strictPlan(506);
  assertEquals([plan.scenario.faults[0].type, plan.scenario.preferred], ["flapping", "faulty"]);
  assertEquals((await runStrict(plan)).failure?.sentence, undefined);
});

const SEEDS = {
  122: "a leader without work is replaced if a member's link to it is clogged",
  188: "a new member that a quorum would need is promoted only once it has the entries after its snapshot",
};

for (const [seed, name] of Object.entries(SEEDS)) {
  releaseTest(name, async () => {
    const plan = strictPlan(Number(seed));
    assertEquals(plan.scenario.faults[0].type, "bandwidth");
    assertEquals(
      (await runStrict({ ...plan, scenario: { ...plan.scenario, watchMs: 0 } })).failure?.sentence,
      undefined,
    );
  });
}

releaseTest("a loading member is not promoted in a moment in which a slow voter keeps up", async () => {
  const plan = strictPlan(642);
  assertEquals([plan.scenario.faults[0].type, plan.scenario.operation.type], ["slowProcess", "join"]);
  assertEquals((await runStrict(plan)).failure?.sentence, undefined);
});

releaseTest("the job leaves a preferred leader whose lease a failed transfer has revoked", async () => {
  const plan = strictPlan(619);
  assertEquals([plan.scenario.faults[0].type, plan.scenario.preferred], ["loss", "faulty"]);
  assertEquals((await runStrict(plan)).failure?.sentence, undefined);
});
