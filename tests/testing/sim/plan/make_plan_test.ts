/** Generating plans from seeds. */
import { assert, assertEquals, assertGreater, assertGreaterOrEqual, assertNotEquals } from "@std/assert";
import { EVENTS } from "../../../../effects/testing/trials/schedule.ts";
import { CALM } from "../../../../effects/testing/trials/faults.ts";
import { makePlan } from "../../../../effects/testing/sim/plan/make_plan.ts";
import { PROFILE_NAMES, PROFILES } from "../../../../effects/testing/sim/plan/profiles.ts";
import { addTallies, emptyTally } from "../../../../effects/testing/sim/observe/tally.ts";
import { counterApp, proposals, shortPlan } from "../setup.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { runPlan } from "../strict_changes.ts";

Deno.test("a plan depends only on its seed and options", () => {
  const options = { faults: PROFILES.chaos };
  assertEquals(makePlan(5, options), makePlan(5, options));
  assertNotEquals(makePlan(5, options).events, makePlan(6, options).events);
  const { nodes, clients, electionMs, leaseReads, ms } = makePlan(5, {
    ...options,
    nodes: 7,
    clients: 1,
    electionMs: 300,
    leaseReads: true,
    seconds: 10,
  });
  assertEquals([nodes, clients, electionMs, leaseReads, ms], [7, 1, 300, true, 10_000]);
});

Deno.test("seeds vary everything that a plan leaves open", () => {
  const plans = Array.from({ length: 60 }, (_, seed) => makePlan(seed, { faults: PROFILES.chaos }));
  const varied = (of: (plan: typeof plans[number]) => unknown): number => new Set(plans.map(of)).size;
  assertEquals(varied(({ nodes }) => nodes), 3);
  assertEquals(varied(({ electionMs }) => electionMs), 2);
  assertEquals(varied(({ leaseReads }) => leaseReads), 2);
  assertEquals(varied(({ compaction }) => compaction.entries), 5);
  assertEquals(varied(({ heartbeatMs, electionMs }) => electionMs / heartbeatMs), 2);
});

Deno.test("every fault of a profile is planned, at its rate, and no other", () => {
  for (const name of PROFILE_NAMES) {
    const faults = PROFILES[name];
    const events = Array.from({ length: 200 }, (_, seed) => makePlan(seed, { faults }).events).flat();
    for (const fault of EVENTS) {
      const count = events.filter(({ type }) => type === fault).length;
      const expected = 200 * (faults[fault] ?? 0) * 0.9;
      assert(Math.abs(count - expected) <= 0.3 * expected, `${name}: ${count} ${fault} and not ${expected}`);
    }
  }
});

Deno.test("the chaos profile has every fault", () => {
  for (const name of EVENTS) assert((PROFILES.chaos[name] ?? 0) > 0, name);
});

Deno.test("events are sorted, and changing one rate does not move other events", () => {
  const { events } = makePlan(3, { faults: PROFILES.chaos });
  assertEquals(events, events.toSorted((a, b) => a.at - b.at));
  const fewer = makePlan(3, { faults: { ...PROFILES.chaos, crashes: 0 } }).events;
  assertEquals(fewer, events.filter(({ type }) => type !== "crashes"));
});

Deno.test("clock drift is capped when lease reads are enabled", () => {
  const drift = (leaseReads: boolean, seed: number): number => {
    return makePlan(seed, { faults: { ...CALM, clockDrift: 0.2 }, leaseReads }).faults.clockDrift;
  };
  const seeds = Array.from({ length: 20 }, (_, seed) => seed);
  assertEquals(seeds.filter((seed) => drift(true, seed) !== 0.05), []);
  const drifts = seeds.map((seed) => drift(false, seed));
  assertGreaterOrEqual(Math.min(...drifts), 0.2);
  assertGreater(Math.max(...drifts), 0.5);
});

releaseTest("a plan still runs after events are removed", async () => {
  const plan = shortPlan(11, PROFILES.chaos, 15);
  assert(plan.events.length > 4, `there are only ${plan.events.length}`);
  const hashes = new Set<string>();
  for (const events of [plan.events, plan.events.slice(0, 4), plan.events.slice(2), []]) {
    const { failure, hash } = await runPlan(counterApp, { ...plan, events }, { workload: proposals });
    assertEquals(failure, null);
    hashes.add(hash);
  }
  assertEquals(hashes.size, 4);
});

landingTest("tallies add up", async () => {
  const { tally } = await runPlan(counterApp, shortPlan(2, PROFILES.chaos, 5), { workload: proposals });
  assertEquals(addTallies(emptyTally(), tally), tally);
  const twice = addTallies(tally, tally);
  assertEquals([twice.runs, twice.steps, twice.commits], [2, 2 * tally.steps, 2 * tally.commits]);
  assertEquals(twice.requests.answered, 2 * tally.requests.answered);
  assertEquals(twice.faults.loss, 2 * tally.faults.loss);
  assertEquals(twice.coverage["Tick follower"], 2 * (tally.coverage["Tick follower"] ?? 0));
});
