// What the strict check excuses, and how often.
import { assertEquals, assertLessOrEqual } from "@std/assert";
import type { LastingFault } from "../../../../effects/testing/sim/lasting/scenario.ts";
import { table } from "../../../core/leadership/views.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { delaysChanges, excuseFor, type Injected } from "./limits.ts";
import { runStrict, strictPlan } from "./run.ts";

/** Node 1 of three has the fault, and by default the highest priority. A request to node 2 fails. */
interface Case {
  readonly fault: LastingFault;
  readonly peers?: readonly number[];
  readonly preferred?: number;
  readonly leader?: number;
  readonly hasJob?: boolean;
  readonly largeBytes?: number;
  readonly unservedMs?: number;
}

function injectedBy({ fault, hasJob = false, largeBytes = 0, peers, preferred = 1 }: Case): Injected {
  const scenario = { hasJob, largeBytes, operation: { type: "none" } } as const;
  return {
    scenario,
    faulty: [{ node: 1, fault, peers: peers ?? null, since: 0 }],
    preferred,
    voters: 3,
    electionMs: 1_000,
  };
}

function excuse(one: Case): string {
  const { leader = 1, unservedMs = 1_000 } = one;
  const miss = { what: "", isRequest: true, node: 2, began: 50_000, servedAt: 50_000 - unservedMs };
  return excuseFor(injectedBy(one), leader, miss, 52_000) ?? "none";
}

const direction = "both";
const CUT: LastingFault = { type: "cut", direction };
const FAR: LastingFault = { type: "latency", ms: 400, direction };
const LOSSY: LastingFault = { type: "loss", probability: 0.1, direction };
const NARROW: LastingFault = { type: "bandwidth", bytesPerMs: 100, direction };
const flapping = (upMs: number): LastingFault => ({ type: "flapping", outage: CUT, downMs: 500, upMs });

table("a failed request is excused", excuse, [
  ["by a slow preferred leader", { fault: FAR }, "preferredLeader"],
  ["not without the priority", { fault: FAR, preferred: 3 }, "none"],
  ["not under another leader", { fault: FAR, leader: 3 }, "none"],
  ["not if the job must move", { fault: FAR, hasJob: true }, "none"],
  ["not by a slight fault", { fault: { ...FAR, ms: 80 } }, "none"],
  ["not by a stall", { fault: { type: "slowDisk", ms: 4_001 } }, "none"],
  ["not by a full disk", { fault: { type: "fullDisk", reserveShare: 0.2 } }, "none"],
  ["not by the leader's state machine", { fault: { type: "slowApply", ms: 900 } }, "none"],
  ["not by a silent leader", { fault: CUT }, "none"],
  ["on the node that is cut off", { fault: CUT, peers: [2] }, "preferredLeader"],
  ["not on another", { fault: CUT, peers: [3] }, "none"],
  ["by loss", { fault: LOSSY }, "loss"],
  ["not beyond the bound", { fault: LOSSY, unservedMs: 10_001 }, "none"],
  ["or two bounds while the job counts aborts", { fault: LOSSY, hasJob: true, unservedMs: 20_001 }, "none"],
  ["by a large command", { fault: NARROW, preferred: 3, largeBytes: 100_000 }, "largeCommand"],
  ["not by small ones", { fault: NARROW }, "none"],
  ["by an outage", { fault: flapping(50_000) }, "outage"],
  ["not between outages", { fault: flapping(40_000) }, "none"],
]);

table("a seed may run again without its change of members", (one: Case) => delaysChanges(injectedBy(one)), [
  ["under a slow preferred leader", { fault: FAR }, true],
  ["not if it must be replaced", { fault: FAR, hasJob: true }, false],
  ["not if it is down", { fault: { type: "down" } }, false],
  ["not if a healthy node is preferred", { fault: FAR, preferred: 2 }, false],
]);

const seeds = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i + 1);

Deno.test("of 500 seeds, at most 3 % omit a condition, and at most 3 % may run again", () => {
  const plans = seeds(500).map((seed) => strictPlan(seed));
  const mayRerun = plans.filter(({ electionMs, scenario, scenario: { faults: [fault], operation, preferred } }) =>
    fault !== undefined && preferred === "faulty" && operation.type !== "none" &&
    delaysChanges({ ...injectedBy({ fault }), electionMs, scenario })
  );
  assertLessOrEqual(plans.filter(({ scenario }) => scenario.omitted !== undefined).length, 15);
  assertLessOrEqual(mayRerun.length, 15);
});

releaseTest("at most two of the first twelve seeds need an excuse", async () => {
  const excused: string[] = [];
  for (const seed of seeds(12)) {
    const { excuses, failure } = await runStrict(strictPlan(seed));
    assertEquals(failure?.sentence, undefined, `seed ${seed}`);
    if (excuses.length > 0) excused.push(`${seed}: ${[...new Set(excuses)]}`);
  }
  assertLessOrEqual(excused.length, 2, excused.join("; "));
});

landingTest("a member that is cut off from a preferred leader is counted as an excuse", async () => {
  const { excuses, failure } = await runStrict(strictPlan(26));
  assertEquals([failure, [...new Set(excuses)]], [null, ["preferredLeader"]]);
});
