/** Runs are deterministic and end at the first violation. */
import {
  assert,
  assertEquals,
  assertExists,
  assertGreater,
  assertLess,
  assertNotEquals,
  assertStringIncludes,
} from "@std/assert";
import { fileURLToPath } from "node:url";
import { violated } from "../../../effects/checks/invariants/check.ts";
import type { Recorder } from "../../../effects/runtime/node/contract/settings.ts";
import type { App } from "../../../effects/testing/sim/app.ts";
import type { RunOutcome } from "../../../effects/testing/sim/observe/outcome.ts";
import type { PlannedEvent } from "../../../effects/testing/trials/events.ts";
import { PROFILES } from "../../../effects/testing/sim/plan/profiles.ts";
import type { RunHooks, SimWorld } from "../../../effects/testing/sim/workload.ts";
import { counterApp, planOf, proposals, shortPlan } from "./setup.ts";
import { AppHost } from "../../../effects/testing/sim/simulated_host/host.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { runDeno } from "../../support/process.ts";
import { runPlan } from "./strict_changes.ts";

const chaos = shortPlan(7, PROFILES.chaos, 15);

function run(hooks: RunHooks<number, number, null, number> = {}): Promise<RunOutcome> {
  return runPlan(counterApp, planOf([], { seconds: 3 }), { workload: proposals, ...hooks });
}

function sentenceOf({ failure }: RunOutcome): string {
  return failure === null ? "" : `${failure.check}: ${failure.sentence}`;
}

releaseTest("a seed always produces the same trace", async () => {
  const first = await runPlan(counterApp, chaos, { workload: proposals });
  const second = await runPlan(counterApp, chaos, { workload: proposals });
  assertEquals(first, second);
  assertEquals(first.failure, null);
});

releaseTest("a seed produces the same trace in another process", async () => {
  const code = `
    import { runPlan } from "${new URL("../../../effects/testing/sim/run_plan.ts", import.meta.url)}";
    import { PROFILES } from "${new URL("../../../effects/testing/sim/plan/profiles.ts", import.meta.url)}";
    import { counterApp, proposals, shortPlan } from "${new URL("./setup.ts", import.meta.url)}";
    const { hash } = await runPlan(counterApp, shortPlan(7, PROFILES.chaos, 15), { workload: proposals });
    console.log(hash);`;
  const config = fileURLToPath(new URL("../../../deno.json", import.meta.url));
  const args = ["run", "--no-check", "--config", config, `data:application/typescript,${encodeURIComponent(code)}`];
  const { hash } = await runPlan(counterApp, chaos, { workload: proposals });
  const { stdout, stderr } = await runDeno(args);
  assertEquals(stdout.trim(), hash, stderr);
});

landingTest("different seeds produce different traces", async () => {
  const hashes = new Set<string>();
  for (let seed = 1; seed <= 3; seed++) {
    hashes.add((await runPlan(counterApp, planOf([], { seed, seconds: 2 }), { workload: proposals })).hash);
  }
  assertEquals(hashes.size, 3);
});

landingTest("the hash can cover the whole state after every step", async () => {
  const [cheap, full, again] = [await run(), await run({ fullTrace: true }), await run({ fullTrace: true })];
  assertNotEquals(cheap.hash, full.hash);
  assertEquals(full.hash, again.hash);
  assertEquals(cheap.tally, full.tally);
});

releaseTest("a seed always produces the same node states", async () => {
  const full = () => runPlan(counterApp, chaos, { workload: proposals, fullTrace: true });
  assertEquals((await full()).hash, (await full()).hash);
});

Deno.test("an unbounded request queue is a failure", async () => {
  const many = (world: SimWorld<number, number, null, number>): void => {
    for (const host of world.hosts.slice(1)) if (host instanceof AppHost) host.freeze(); // nothing commits
    for (let i = 0; i < 100; i++) void world.running[0]?.propose(1);
  };
  const outcome = await run({ workload: (world) => ({ ...proposals(world), start: many }) });
  assertEquals(
    sentenceOf(outcome),
    "Every queue has an end: node 1 holds 100 pending requests; the limit is 28",
  );
});

landingTest("a failed snapshot is a failure unless the node stops or has a disk fault", async () => {
  let calls = 0;
  const app: App<number, number, null, number> = {
    ...counterApp,
    machine: (machineContext) => ({
      ...counterApp.machine(machineContext),
      durability: {
        index: 0,
        records: [],
        durable: () => 0,
        sync: () => {
          calls++;
          return Promise.reject(new Error("it was dropped"));
        },
      },
    }),
  };
  const seen = async (events: readonly PlannedEvent[]): Promise<string> => {
    const plan = { ...planOf(events, { seconds: 4 }), compaction: { entries: 100_000, keep: 1_000 } };
    return sentenceOf(await runPlan(app, plan, { workload: proposals }));
  };
  assertStringIncludes(await seen([{ type: "snapshots", at: 2_500, node: 2 }]), "it was dropped");
  assertEquals(calls, 1);
  assertEquals(await seen([{ type: "fullDisks", at: 2_500, node: 2, forMs: 1_000 }]), "");
  assertEquals(calls, 2);
  const crash: PlannedEvent = { type: "blackouts", at: 2_500, forMs: 500 };
  assertEquals(await seen([{ type: "snapshots", at: 2_500, node: 2 }, crash]), "");
});

landingTest("a run's tally counts its events", async () => {
  const { failure, tally } = await run();
  assertEquals(failure, null);
  assertEquals([tally.runs, tally.elections], [1, 1]);
  assertGreater(tally.requests.answered, 20);
  assertGreater(tally.commits, tally.requests.answered);
  assertGreater(tally.steps, 500);
  assertGreater(tally.simulatedMs, 3_000);
  assertGreater(tally.coverage["Append follower"] ?? 0, tally.commits);
  assertEquals(tally.coverage["Append leader"], undefined);
});

Deno.test("a violation ends the run and includes the trace", async () => {
  const outcome = await run({
    checks: [{
      name: "Nobody leads",
      stepped: ({ after }) => after.role === "leader" && violated("Nobody leads", `node ${after.id} does`),
    }],
  });
  const { failure, tally } = outcome;
  assertStringIncludes(sentenceOf(outcome), "Nobody leads: node ");
  assertExists(failure);
  assertLess(failure.at, 2_000);
  assertLess(tally.simulatedMs, 4_000);
  assert(failure.story.some((line) => line.includes("ElectionWon")), failure.story.join("\n"));
});

Deno.test("an exception in a check fails the run without reaching the node", async () => {
  const broken = { name: "It breaks", started: () => JSON.parse("{") };
  assertStringIncludes(sentenceOf(await run({ checks: [broken] })), "It breaks: SyntaxError");
});

Deno.test("a node that stops without an injected fault is a failure", async () => {
  const app: App<number, number, null, number> = {
    ...counterApp,
    machine: () => ({ ...counterApp.machine(NO_MACHINERY), apply: () => JSON.parse("{") }),
  };
  const outcome = await runPlan(app, planOf([], { seconds: 3 }), { workload: proposals });
  assertStringIncludes(sentenceOf(outcome), "Nodes do not stop by themselves: node ");
  assertStringIncludes(sentenceOf(outcome), "StateMachineFailed");
});

Deno.test("an exception in a timer is a failure", async () => {
  const outcome = await run({
    workload: (world) => ({ ...proposals(world), start: () => void world.clock.after(1, () => JSON.parse("{")) }),
  });
  assertStringIncludes(sentenceOf(outcome), "No unexpected exceptions: SyntaxError");
});

Deno.test("an unhandled rejection is a failure", async () => {
  const outcome = await run({
    workload: (world) => ({
      ...proposals(world),
      start: () => void Promise.reject(new Error("nobody listens")),
    }),
  });
  assertStringIncludes(sentenceOf(outcome), "nobody listens");
});

releaseTest("a workload that throws, reports a violation or never settles is a failure", async () => {
  const conclude = await run({
    workload: (world) => ({ ...proposals(world), conclude: async () => await violated("Judge", "it is wrong") }),
  });
  assertEquals(sentenceOf(conclude), "Judge: it is wrong");
  const fails = await run({
    workload: (world) => ({ ...proposals(world), start: () => world.fail("Client", "wrong reply") }),
  });
  assertEquals(sentenceOf(fails), "Client: wrong reply");
  const never = await run({
    workload: (world) => ({ ...proposals(world), settle: () => new Promise(() => {}) }),
  });
  assertStringIncludes(sentenceOf(never), "timed out waiting for every request to be answered");
});

landingTest("a workload wraps the state machine at every node start", async () => {
  const wrapped: number[] = [];
  const plan = planOf([{ type: "crashes", at: 1_500, node: 2, forMs: 200 }], { seconds: 3 });
  const { failure } = await runPlan(counterApp, plan, {
    workload: (world) => ({ ...proposals(world), machine: (id, machine) => (wrapped.push(id), machine) }),
  });
  assertEquals(failure, null);
  assertEquals(wrapped, [1, 2, 3, 2]);
});

landingTest("a recorder receives its own node's inputs and is closed", async () => {
  const seen = { begun: 0, folded: 0, closed: 0 };
  const recorder: Recorder = {
    begin: () => void seen.begun++,
    folded: () => void seen.folded++,
    close: async () => void await seen.closed++,
  };
  const { tally } = await run({ recorder: (id) => id === 2 ? recorder : undefined });
  assertEquals([seen.begun, seen.closed], [1, 1]);
  assert(seen.folded > 100 && seen.folded < tally.steps, `seen.folded: ${seen.folded}`);
});

const NO_MACHINERY = {
  clock: { now: () => 0, after: () => () => {}, soon: () => {} },
  random: { next: () => 0, bytes: () => new Uint8Array() },
};
