/** Shrinking plans, with a predicate in place of real runs. */
import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import { CALM } from "../../../../effects/testing/trials/faults.ts";
import type { Plan } from "../../../../effects/testing/sim/plan/plan.ts";
import type { PlannedEvent } from "../../../../effects/testing/trials/events.ts";
import { shrinkPlan } from "../../../../effects/testing/sim/plan/shrink.ts";

function crash(at: number, node: number, forMs = 1600): PlannedEvent {
  return { type: "crashes", at, node, forMs };
}

/** Forty events in a minute, of which few matter. */
function large(): Plan {
  return {
    seed: 17,
    nodes: 5,
    clients: 4,
    ms: 60_000,
    electionMs: 300,
    heartbeatMs: 50,
    leaseReads: true,
    compaction: { entries: 100, keep: 10 },
    faults: { ...CALM, loss: 0.1, duplication: 0.1, reordering: 0.2, clientRetries: 0.3, clockDrift: 0.01 },
    events: Array.from({ length: 40 }, (_, i) => crash(1_000 * i, i % 5 + 1)),
  };
}

function crashesOf(plan: Plan, node: number): number {
  return plan.events.filter((event) => event.type === "crashes" && event.node === node).length;
}

Deno.test("forty events shrink to the two that cause the failure", async () => {
  const fails = (plan: Plan) =>
    Promise.resolve([7_000, 29_000].every((at) => plan.events.some((event) => event.at === at)));
  const { plan, runs, minimal } = await shrinkPlan(large(), fails, { runs: 1_000 });
  assertEquals(plan.events.map(({ at }) => at), [7_000, 29_000]);
  assertEquals([plan.ms, plan.clients, plan.nodes, plan.leaseReads, minimal], [29_050, 1, 5, false, true]);
  assertEquals(plan.faults, { ...CALM, delayMs: [1, 1], syncMs: [1, 1] });
  assertLessOrEqual(runs, 100);
});

Deno.test("a shrunk plan has no removable event, node, client or fault", async () => {
  const fails = (plan: Plan) =>
    Promise.resolve(
      crashesOf(plan, 2) >= 2 && crashesOf(plan, 3) >= 1 && plan.clients >= 2 && plan.faults.loss > 0 &&
        plan.faults.delayMs[1] > 1,
    );
  const { plan } = await shrinkPlan(large(), fails, { runs: 1_000 });
  assertEquals([plan.events.length, plan.nodes, plan.clients], [3, 3, 2]);
  assertEquals(plan.faults, { ...CALM, loss: 0.1, syncMs: [1, 1] });
  for (const i of plan.events.keys()) {
    assert(!await fails({ ...plan, events: plan.events.toSpliced(i, 1) }), `event ${i} is not needed`);
  }
});

Deno.test("durations are halved, and removing a node removes its events", async () => {
  const needed = (event: PlannedEvent) => event.type === "crashes" && event.node === 1 && event.forMs >= 300;
  const { plan } = await shrinkPlan(large(), (plan) => Promise.resolve(plan.events.some(needed)), { runs: 1_000 });
  assertEquals([plan.nodes, plan.events.length], [1, 1]);
  assertEquals(plan.events.map((event) => "forMs" in event && event.forMs), [400]);
});

Deno.test("the first candidate ends just after the failure", async () => {
  const tried: Plan[] = [];
  const fails = (plan: Plan) => Promise.resolve(tried.push(plan) === 1);
  const { plan } = await shrinkPlan(large(), fails, { runs: 1_000, failedAt: 7_400 });
  assertEquals([plan.ms, plan.events.length], [7_450, 8]);
  assertEquals(tried[0], plan);
});

Deno.test("a failure during recovery does not lengthen the plan", async () => {
  const tried: number[] = [];
  await shrinkPlan(large(), ({ ms }) => Promise.resolve(tried.push(ms) < 0), { runs: 1_000, failedAt: 61_000 });
  assertLessOrEqual(Math.max(...tried), 60_000);
});

Deno.test("shrinking stops at its budget and reports that", async () => {
  let runs = 0;
  const fails = ({ events }: Plan) => Promise.resolve(++runs > 0 && events.length > 10);
  const shrunk = await shrinkPlan(large(), fails, { runs: 9 });
  assertEquals([runs, shrunk.runs, shrunk.minimal], [9, 9, false]);
  assertLessOrEqual(shrunk.plan.events.length, 20);
});

Deno.test("a passing plan is never run twice", async () => {
  const tried: string[] = [];
  const fails = (plan: Plan) => Promise.resolve(tried.push(JSON.stringify(plan)) > 0 && crashesOf(plan, 4) >= 3);
  await shrinkPlan(large(), fails, { runs: 1_000 });
  const good = tried.filter((text) => crashesOf(JSON.parse(text), 4) < 3);
  assertEquals(new Set(good).size, good.length);
});
