// The lasting phase: its options, its scenarios, and that it can fail. The mutants show which bugs it finds.
import { assert, assertEquals, assertGreater, assertMatch } from "@std/assert";
import { type Scenario, scenarioOf } from "../../../effects/testing/sim/lasting/scenario.ts";
import { describeScenario } from "../../../effects/testing/sim/lasting/describe_scenario.ts";
import { type App, type Plan, simulate } from "../../../effects/testing/sim/mod.ts";
import { CALM } from "../../../effects/testing/trials/faults.ts";
import { describePlan } from "../../../effects/testing/sim/observe/describe.ts";
import { kvApp } from "../../../effects/testing/sim/kv_app.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { counterApp } from "./setup.ts";
import { runPlan } from "./strict_changes.ts";

const ALONE = { faults: CALM, seconds: 2, nodes: 3, clients: 1, electionMs: 1_000, lasting: true };

const SCENARIOS = Array.from({ length: 2_000 }, (_, seed) => scenarioOf(makePlan(seed, ALONE))!);

Deno.test("a plan has no lasting phase unless it is asked for", () => {
  const plan = makePlan(1, { faults: CALM });
  assertEquals([scenarioOf(plan), "lasting" in plan], [null, false]);
  assertMatch(describePlan(makePlan(1, ALONE)).join("\n"), /in the lasting phase, clients are/);
});

Deno.test("the sizes of a fault leave no gap between harmless and hopeless", () => {
  for (const type of ["slowDisk", "slowApply", "slowProcess", "latency"]) {
    const sizes = SCENARIOS.flatMap(({ faults: [fault] }) => fault?.type === type && "ms" in fault ? fault.ms : [])
      .sort((a, b) => a - b);
    assert(sizes[0] < 50 && sizes.at(-1)! > 4_000, `${type} ranges from ${sizes[0]} to ${sizes.at(-1)} ms`);
    assert(sizes.every((ms, i) => i === 0 || ms < 2 * sizes[i - 1]), `${type}: ${sizes}`);
  }
});

Deno.test("every scenario can be described", () => {
  assertEquals(SCENARIOS.flatMap(describeScenario).filter((line) => /undefined|NaN/.test(line)), []);
});

releaseTest("a user's state machine passes the lasting phase, and a seed repeats its run", async () => {
  const { requests, simulatedMs } = await simulate(counterApp, { ...ALONE, seeds: 3 });
  assertGreater(requests.answered, 100);
  assertGreater(simulatedMs, 3 * 16_000);
  const plan = makePlan(26, ALONE);
  assertEquals((await runPlan(counterApp, plan)).hash, (await runPlan(counterApp, plan)).hash);
});

releaseTest("a leader stays although its clock ends leases, if its followers' clocks step too", async () => {
  for (const seed of [41, 46]) {
    assertEquals((await runPlan(kvApp(), makePlan(seed, { faults: CALM, seconds: 2, lasting: true }))).failure, null);
  }
});

landingTest("a state machine that is too slow to serve fails only in the lasting phase", async () => {
  const slow: App<number, number, null, number> = {
    ...counterApp,
    machine(context) {
      const machine = counterApp.machine(context);
      const apply = machine.apply.bind(machine);
      const isSlow = (): boolean => context.clock.now() > 13_000 && context.clock.now() < 16_000;
      machine.apply = async (batch) => {
        if (isSlow()) await new Promise<void>((resolve) => context.clock.after(2_500, resolve));
        return await apply(batch);
      };
      return machine;
    },
  };
  const scenario: Scenario = {
    ...{ faults: [{ type: "down" }], hitsLeader: false, laggingMs: 0, clients: "steady", largeBytes: 0 },
    operation: { type: "none" },
  };
  const plan = { ...makePlan(1, ALONE), scenario };
  assertEquals((await runPlan(slow, plan)).failure?.check, "A healthy majority serves");
  assertEquals((await runPlan(slow, makePlan(1, { ...ALONE, seconds: 20, lasting: false }))).failure, null);
});

releaseTest("a new member with a durable state machine catches up after a slow load", async () => {
  const scenario: Scenario = {
    ...{ faults: [{ type: "cut", direction: "out", peers: 1 }], hitsLeader: true, laggingMs: 0, clients: "steady" },
    largeBytes: 0,
    operation: { type: "join", stage: "loading", ms: 11_213 },
  };
  const plan = { ...makePlan(48, { ...ALONE, nodes: 5 }), scenario };
  assertEquals((await runPlan(kvApp({ durable: true }), plan)).failure?.sentence, undefined);
});

releaseTest("a leader in a crash loop does not win its place back", async () => {
  const scenario: Scenario = {
    faults: [{ type: "flapping", outage: { type: "down" }, downMs: 319, upMs: 706 }],
    ...{ hitsLeader: true, laggingMs: 344, clients: "steady", largeBytes: 0, operation: { type: "none" } },
  };
  const { failure, tally } = await runPlan(counterApp, { ...makePlan(37, { ...ALONE, nodes: 5 }), scenario } as Plan);
  assertEquals([failure?.sentence, tally.elections], [undefined, 2]);
});

releaseTest("a member whose outgoing links are narrow does not move leadership between healthy nodes", async () => {
  const scenario: Scenario = {
    faults: [{ type: "bandwidth", bytesPerMs: 2.18, direction: "out" }],
    ...{ hitsLeader: true, laggingMs: 0, clients: "steady", largeBytes: 210_164, operation: { type: "none" } },
  };
  const plan = { ...makePlan(281, { faults: CALM, seconds: 2, lasting: true }), scenario };
  const { failure, tally } = await runPlan(kvApp(), plan);
  assertEquals([failure?.sentence, tally.elections], [undefined, 2]);
});

releaseTest("a leader that pauses again and again is replaced", async () => {
  const scenario: Scenario = {
    faults: [{ type: "flapping", outage: { type: "paused" }, downMs: 662, upMs: 136 }],
    ...{ hitsLeader: true, laggingMs: 0, clients: "steady", largeBytes: 0, operation: { type: "none" } },
  };
  const plan = { ...makePlan(652, { faults: CALM, seconds: 2, lasting: true }), scenario };
  const { failure, tally } = await runPlan(kvApp(), plan);
  assertEquals([failure?.sentence, tally.elections], [undefined, 2]);
});

releaseTest("a member that is loading its snapshot does not become the voter that a quorum needs", async () => {
  for (const [seed, direction, hitsLeader] of [[682, "out", true], [861, "in", false]] as const) {
    const scenario: Scenario = {
      ...{ faults: [{ type: "cut", direction }], hitsLeader, laggingMs: 0, clients: "steady", largeBytes: 0 },
      operation: { type: "join", stage: "loading", ms: 14_000 },
    };
    const plan = { ...makePlan(seed, { faults: CALM, seconds: 2, lasting: true }), scenario };
    assertEquals((await runPlan(kvApp({ durable: seed % 3 === 0 }), plan)).failure?.sentence, undefined);
  }
});

releaseTest("a leader whose snapshots are too slow for a new member transfers leadership", async () => {
  const scenario: Scenario = {
    ...{ faults: [{ type: "slowSnapshots", ms: 40_000 }], hitsLeader: true, laggingMs: 0, clients: "steady" },
    largeBytes: 0,
    operation: { type: "join", stage: "sending", ms: 1_000 },
  };
  const plan = { ...makePlan(747, { faults: CALM, seconds: 2, lasting: true }), scenario };
  const { failure, tally } = await runPlan(kvApp({ durable: true }), plan);
  assertEquals([failure?.sentence, tally.elections], [undefined, 2]);
});

releaseTest("the followers of a leader with narrow or lossy links act together, and in time", async () => {
  const faults = {
    1476: { type: "bandwidth", bytesPerMs: 0.8177435068309351, direction: "out" },
    1585: { type: "loss", probability: 0.55642274765857, direction: "in" },
    1797: { type: "loss", probability: 0.21921928611144484, direction: "both" },
  } as const;
  for (const [seed, fault] of Object.entries(faults)) {
    const plan = makePlan(Number(seed), { faults: CALM, seconds: 2, lasting: true });
    assertEquals(scenarioOf(plan)?.faults[0], fault);
    assertEquals((await runPlan(kvApp({ durable: plan.seed % 3 === 0 }), plan)).failure?.sentence, undefined);
  }
});

Deno.test("the lasting phase refuses a workload whose history it cannot join", async () => {
  const nobody = { start: () => {}, settle: () => Promise.resolve(), conclude: () => Promise.resolve() };
  const { failure } = await runPlan(counterApp, makePlan(1, ALONE), { workload: () => nobody });
  assertMatch(failure?.sentence ?? "", /`lasting` requires `clientWorkload`/);
});
