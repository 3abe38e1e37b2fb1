// The check of confirmed membership changes applies to every change of a calm run, and excuses none of them.
import { assertEquals, assertGreater } from "@std/assert";
import { World } from "../../../../effects/testing/sim/world.ts";
import { releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { counterApp, proposals, shortPlan } from "../setup.ts";
import { runPlan } from "../strict_changes.ts";

releaseTest("without other faults, every membership change would survive its leader", async () => {
  const total = { excused: 0, verified: 0 };
  for (let seed = 1; seed <= times(20, 2); seed++) {
    const counts: (typeof total)[] = [];
    const { failure } = await runPlan(counterApp, shortPlan(seed, { memberChanges: 20 }, 15), {
      workload(world) {
        if (world instanceof World) counts.push(world.confirmedChanges.counted);
        return proposals(world);
      },
    });
    assertEquals(failure, null, `seed ${seed}`);
    total.excused += counts[0].excused;
    total.verified += counts[0].verified;
  }
  assertEquals(total.excused, 0);
  assertGreater(total.verified, 0);
});
