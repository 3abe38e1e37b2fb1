// Callers that retry can keep a cluster overloaded after a slow spell. Each shell then names a limit that ends that.
import { assertEquals, assertGreater } from "@std/assert";
import { landingTest } from "../support/tiers.ts";
import { type Bottleneck, slowHosts, slowNodes, startCallers } from "./retries.ts";

const SHELLS = [
  { name: "startHost", start: slowHosts, setting: /set raft\.maxUncommittedSize to (\d+)/ },
  {
    name: "a follower of startHost",
    start: (limit?: number) => slowHosts(limit, "follower"),
    setting: /to (\d+) on every/,
  },
  { name: "startNode", start: slowNodes, setting: /set maxWaiting .* to (\d+)/ },
];

function overloadsOf({ warnings }: Bottleneck) {
  return warnings.filter((text) => text.includes("is overloaded"));
}

/** Returns the outcomes from 30 to 35 s after a slow spell. */
async function afterSlowSpell(world: Bottleneck) {
  const during = startCallers(world, true);
  assertEquals((await during(3_000)).failed, 0);
  world.slowdown = 10;
  await during(3_000);
  world.slowdown = 1;
  await during(30_000);
  return await during(5_000);
}

for (const { name, setting, start } of SHELLS) {
  landingTest(`${name} warns once of an overload by retries, and recovers with the limit that it names`, async () => {
    const unlimited = await start();
    assertEquals([(await afterSlowSpell(unlimited)).succeeded, overloadsOf(unlimited).length], [0, 1]);
    const limited = await start(Number(overloadsOf(unlimited)[0].match(setting)![1]));
    const { failed, succeeded } = await afterSlowSpell(limited);
    assertEquals([failed, limited.warnings], [0, []]);
    assertGreater(succeeded, 100);
  });

  landingTest(`${name} warns of no overload after one stall or burst, or for callers that never wait`, async () => {
    const troubles: Record<string, (world: Bottleneck) => unknown> = {
      stall: (world) => world.stalledUntil = world.clock.now() + 20_000,
      burst: (world) => Array.from({ length: 1_500 }, () => world.call()),
    };
    for (const [kind, cause] of Object.entries(troubles)) {
      for (const timeoutMs of [500, 1]) {
        const world = await start();
        const during = startCallers({ ...world, call: () => world.call(timeoutMs) }, false);
        await during(7_000);
        cause(world);
        assertGreater((await during(40_000)).failed, 100);
        assertEquals(overloadsOf(world), [], `a ${kind}, with a timeout of ${timeoutMs} ms`);
      }
    }
  });
}
