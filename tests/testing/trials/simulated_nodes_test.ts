// The `torture` trial, run deterministically on simulated nodes.
import { assertEquals, assertGreater } from "@std/assert";
import { CALM } from "../../../effects/testing/trials/faults.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import { runScript } from "../sim/simulated_cluster.ts";
import { CLUSTER_FAULTS, type ClusterFault } from "../../../effects/testing/trials/faults.ts";
import type { TrialReport } from "../../tools/trials/report.ts";
import { runTrial } from "../../tools/trials/trial.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";

async function tryNodes(seed: number, faults: readonly ClusterFault[], leaseReads: boolean): Promise<TrialReport> {
  const plan = makePlan(seed, { faults: CALM, nodes: 3, clients: 100, electionMs: 500, leaseReads });
  const reports: TrialReport[] = [];
  const { failure } = await runScript(plan, async (cluster) => {
    const times = { totalMs: 12_000, roundMs: 6_000, thinkMs: 100, recoveryMs: 20_000 };
    reports.push(await runTrial({ cluster, electionMs: 500, clients: 4, faults, seed, ...times }));
  });
  assertEquals([failure, reports.length], [null, 1]);
  return reports[0];
}

releaseTest("simulated nodes pass a trial with all faults, deterministically", async () => {
  const report = await tryNodes(7, CLUSTER_FAULTS, false);
  assertEquals([report.failures, report.verdict, report.rounds], [[], "Linearizable", 2]);
  for (const kind of CLUSTER_FAULTS) assertGreater(report.faults[kind], 0, kind);
  assertEquals(await tryNodes(7, CLUSTER_FAULTS, false), report);
});

landingTest("simulated nodes pass a trial with lease reads and all faults", async () => {
  for (let seed = 1; seed <= times(5, 1); seed++) {
    const { failures, verdict } = await tryNodes(seed, CLUSTER_FAULTS, true);
    assertEquals([failures, verdict], [[], "Linearizable"]);
  }
});
