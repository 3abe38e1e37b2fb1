// A run with a hung disk ends with an election on slow disks.
import { assertEquals } from "@std/assert";
import { landingTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { counterApp, planOf, proposals } from "../setup.ts";
import { runPlan } from "../strict_changes.ts";

landingTest("a cluster whose disks are slow replaces its leader", async () => {
  for (let seed = 1; seed <= times(100, 2); seed++) {
    const options = { seed, seconds: 2, nodes: seed % 2 === 0 ? 5 : 3 };
    const plan = planOf([{ type: "hungDisks", at: 1_500, node: "leader", forMs: 10 }], options);
    const { failure, tally } = await runPlan(counterApp, plan, { workload: proposals });
    assertEquals([failure?.sentence, tally.elections > 1], [undefined, true], `seed ${seed}`);
  }
});
