// `status`, `doctor` and `explain` name the faults of the lasting phase, and no others.
//
// The test compares each finding with the injected faults, and tests the tolerance that `status` reports by stopping
// voters one by one. `explain` needs writes to tell a slightly slow process from a slow link.
import { assertEquals, assertMatch } from "@std/assert";
import type { Finding } from "../../../../effects/runtime/findings/finding.ts";
import { type LastingFault, type Scenario, scenarioOf } from "../../../../effects/testing/sim/lasting/scenario.ts";
import type { Plan } from "../../../../effects/testing/sim/plan/plan.ts";
import { releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { calmPlan, diagnosedRun, untruthsOf } from "./diagnosed_run.ts";
import { type Truth, untruthsIn } from "./truth.ts";
import { tempDirectory } from "../../../support/directory.ts";

const QUIET: Scenario = {
  faults: [],
  hitsLeader: false,
  laggingMs: 0,
  clients: "steady",
  largeBytes: 0,
  operation: { type: "none" },
};

const ISOLATED: LastingFault = { type: "cut", direction: "both" };

/** Each scenario with the size of its cluster. */
const SCENARIOS: Readonly<Record<string, readonly [number, Partial<Scenario>]>> = {
  "a partition that outlasts the leader's term": [3, { faults: [ISOLATED], hitsLeader: true }],
  "a link that is slower than the probes' timeout": [3, { faults: [{ type: "latency", ms: 2_500, direction: "out" }] }],
  "an fsync that does not return": [3, { faults: [{ type: "slowDisk", ms: 30_000 }] }],
  "a leader with a full disk": [3, { faults: [{ type: "fullDisk", reserveShare: 0.2 }], hitsLeader: true }],
  "a slow state machine": [3, { faults: [{ type: "slowApply", ms: 5_000 }] }],
  "a single node with a stalled disk": [1, { everywhere: { type: "slowDisk", ms: 5_000 } }],
  "two nodes with different network faults": [5, {
    faults: [{ type: "cut", direction: "out", peers: 1 }, { type: "latency", ms: 900, direction: "both" }],
  }],
};

async function assertTrueDiagnosis(plan: Plan, scenario: Scenario): Promise<void> {
  const folder = tempDirectory();
  assertEquals(await untruthsOf(await diagnosedRun(plan, scenario, folder), folder), [], `seed ${plan.seed}`);
}

for (const [name, [nodes, scenario]] of Object.entries(SCENARIOS)) {
  releaseTest(
    `the diagnosis is true of ${name}`,
    () => assertTrueDiagnosis(calmPlan(1, nodes), { ...QUIET, ...scenario }),
  );
}

releaseTest("the diagnosis is true of random lasting faults", async () => {
  for (let seed = 1; seed <= times(60, 4); seed++) {
    const plan = calmPlan(seed);
    const scenario = scenarioOf(plan) ?? QUIET;
    // Every large command would be recorded twice on every node.
    if (scenario.largeBytes <= 300_000) await assertTrueDiagnosis(plan, scenario);
  }
});

releaseTest("messages that are still queued on a slow link do not count as lost", async () => {
  const plan = calmPlan(57);
  await assertTrueDiagnosis(plan, scenarioOf(plan) ?? QUIET);
});

releaseTest("heartbeat responses that wait for a stored promise neither shift a clock nor count as lost", async () => {
  for (const plan of [calmPlan(60), calmPlan(98)]) await assertTrueDiagnosis(plan, scenarioOf(plan) ?? QUIET);
});

const HARD_SEEDS: Readonly<Record<string, readonly number[]>> = {
  "messages that are in flight when their node is removed": [87, 126, 144],
  "a slow process, which delays its disk and its links too": [104, 131, 174],
  "a lossy link beside a slow process": [140],
  "a candidate that waits for its slow disk": [33],
};

for (const [name, seeds] of Object.entries(HARD_SEEDS)) {
  releaseTest(`the diagnosis is true of ${name}`, async () => {
    for (const seed of seeds.slice(0, times(3, 1))) {
      const plan = calmPlan(seed);
      await assertTrueDiagnosis(plan, scenarioOf(plan) ?? QUIET);
    }
  });
}

Deno.test("the check of the diagnosis rejects another fault, another link, a shorter time and silence", () => {
  const truth: Truth = {
    faults: [{ node: 1, fault: ISOLATED, peers: null, since: 10_000 }],
    ...{ healedAt: 30_000, now: 40_000, electionMs: 1_000, members: [1, 2, 3], newNodes: [], hasJoin: false },
  };
  const ways = { senders: [1], receivers: [2, 3], bothWays: true };
  const right: Finding = { cause: { type: "Cut", ...ways }, from: 10_000, to: 30_000, effects: [] };
  const check = (...findings: readonly Finding[]): string => untruthsIn(findings, truth, "reports").join("\n");
  assertEquals(check(right), "");
  assertMatch(check({ ...right, cause: { type: "SlowMessages", ...ways, slowestMs: 500 } }), /^no such fault/);
  assertMatch(check({ ...right, cause: { type: "Cut", ...ways, senders: [2], receivers: [1, 3] } }), /^no such fault/);
  assertMatch(check({ ...right, to: 11_800 }), /^wrong times/);
  assertMatch(check({ ...right, to: null }), /^wrong times/);
  assertMatch(check(), /^not named/);
});
