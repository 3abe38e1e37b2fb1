// Once a trouble has passed, both shells serve as they would have without it. check.ts has the method.
import { assertEquals, assertGreaterOrEqual } from "@std/assert";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { checkRecovery } from "./check.ts";
import { scenarioOf, TROUBLES } from "./scenario.ts";
import { hostShell, nodeShell } from "./shells.ts";

/** Rare scenarios in which `startHost` of 0.14.0 never recovered. */
const KNOWN_SEEDS: Record<string, number> = {
  "a stall, after which a follower refused every burst": 2_412,
  "a large command on a distant link, after which parts travelled one by one": 111,
};

for (const [name, shell] of [["startHost", hostShell], ["startNode", nodeShell]] as const) {
  releaseTest(`recovery: ${name} is back after each kind of trouble`, async () => {
    const seeds = times(300, TROUBLES.length);
    let felt = 0;
    for (let seed = 1; seed <= seeds; seed++) {
      const { problems, wasFelt } = await checkRecovery(shell, scenarioOf(seed));
      assertEquals(problems, [], `seed ${seed}`);
      felt += Number(wasFelt);
    }
    assertGreaterOrEqual(felt, seeds / 3, "too few troubles had any effect");
  });
}

for (const [name, seed] of Object.entries(KNOWN_SEEDS)) {
  landingTest(`recovery: startHost is back after ${name}`, async () => {
    assertEquals(await checkRecovery(hostShell, scenarioOf(seed)), { problems: [], wasFelt: true });
  });
}
