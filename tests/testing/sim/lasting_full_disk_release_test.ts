// In the simulator's lasting phase, one full disk is a fault like any other.
import { assertEquals } from "@std/assert";
import { kvApp } from "../../../effects/testing/sim/kv_app.ts";
import type { ScriptedPlan } from "../../../effects/testing/sim/lasting/scenario.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import { CALM } from "../../../effects/testing/trials/faults.ts";
import { runPlan } from "./strict_changes.ts";

for (const role of ["follower", "leader"]) {
  Deno.test(`a majority serves beside a ${role} whose disk stays full`, async () => {
    const plan: ScriptedPlan = {
      ...makePlan(1, { faults: CALM, nodes: 3, seconds: 2, clients: 2, electionMs: 500 }),
      lasting: true,
      scenario: {
        faults: [{ type: "fullDisk", reserveShare: 0.7 }],
        hitsLeader: role === "leader",
        laggingMs: 0,
        clients: "steady",
        largeBytes: 0,
        operation: { type: "none" },
      },
    };
    assertEquals((await runPlan(kvApp(), plan)).failure, null);
  });
}
