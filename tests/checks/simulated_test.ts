/** Message logs of simulated clusters with the full runtime yield no violation. */
import { assertEquals } from "@std/assert";
import { LogWriter } from "../../effects/recorder/log_writer.ts";
import { checkLog } from "../../effects/logs/public.ts";
import { makePlan } from "../../effects/testing/sim/plan/make_plan.ts";
import { PROFILES } from "../../effects/testing/sim/plan/profiles.ts";
import { right } from "../support/either.ts";
import { releaseTest } from "../support/tiers.ts";
import { counterApp, proposals } from "../testing/sim/setup.ts";
import { runPlan } from "../testing/sim/strict_changes.ts";

for (const [name, faults] of Object.entries(PROFILES)) {
  releaseTest(`the log of a simulation with profile ${name} has no violation`, async () => {
    for (const seed of [1, 2]) {
      const lines: string[] = [];
      const writer = new LogWriter();
      await runPlan(counterApp, makePlan(seed, { faults, seconds: 6, clients: 2 }), {
        workload: proposals,
        checks: [{
          name: "log",
          started: (_host, node) => void lines.push(...writer.begin(node)),
          stepped: ({ host, message }) => void lines.push(writer.message(host.id, message)),
        }],
      });
      const { notes, violations } = right(checkLog(lines));
      assertEquals([violations.slice(0, 1), notes], [[], []], `seed ${seed}`);
    }
  });
}
