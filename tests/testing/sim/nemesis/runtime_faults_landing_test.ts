// Hangs, corruption, wrong clocks and operator actions take effect, and the cluster survives them. The mutants in
// `mutants/list/runtime.ts` show that the checks can fail.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import { clientWorkload } from "../../../../effects/testing/sim/clients/workload.ts";
import type { PlannedEvent } from "../../../../effects/testing/sim/mod.ts";
import { counterApp, planOf } from "../setup.ts";
import { RELEASE } from "../../../support/tiers.ts";
import { runPlan } from "../strict_changes.ts";
import { describe, it } from "../../../support/bdd.ts";

const at = 2_000;

/** Runs one event on three nodes and returns the number of elections and the final voters. */
async function survive(event: PlannedEvent): Promise<{ elections: number; voters: string }> {
  let voters = (): string => "";
  const { failure, tally } = await runPlan(counterApp, { ...planOf([event], { seconds: 8 }), clients: 6 }, {
    workload(world) {
      voters = () => world.leader?.node?.configuration.voters.join() ?? "";
      return clientWorkload(world);
    },
  });
  assertEquals(failure, null);
  assertEquals(tally.faults[event.type], 1);
  return { elections: tally.elections, voters: voters() };
}

describe("a simulated cluster", () => {
  const deposing: readonly PlannedEvent[] = [
    { type: "hungDisks", at, node: "leader", forMs: 6_000 },
    { type: "hungMachines", at, node: "leader", forMs: 6_000 },
    { type: "corruptStates", at, node: "leader" },
    { type: "corruptLogs", at },
    { type: "settingChanges", at, node: "leader", timeScale: 0.4, priority: 0 },
  ];
  for (const event of deposing) {
    it(`elects another leader after ${event.type}`, async () => assertGreater((await survive(event)).elections, 1));
  }

  it("keeps a leader whose clock is a day ahead", async () => {
    const { elections } = await survive({
      type: "wrongClocks",
      at,
      node: "leader",
      offsetMs: 86_400_000,
      forMs: 3_000,
    });
    assertEquals(elections, 1);
  });

  it("gets a StartFailure from a node whose disk fills up during startup", async () => {
    for (let at = 0; at < 12; at++) {
      const plan = planOf([{ type: "fullDisks", at, node: 1, forMs: 100 }], { nodes: 1, seconds: 0.5 });
      assertEquals((await runPlan(counterApp, plan)).failure, null, `at ${at} ms`);
    }
  });

  it("keeps every node through a nearly full disk and a diverged replica", RELEASE, async () => {
    assertEquals((await survive({ type: "lowDisks", at, node: 2, forMs: 4_000 })).voters, "1,2,3");
    assertEquals((await survive({ type: "divergedStates", at, node: "leader" })).voters, "1,2,3");
  });

  it("refuses a removal that would lose the quorum", async () => {
    assertEquals((await survive({ type: "unsafeRemovals", at, node: 2 })).voters, "1,2,3");
  });

  it("replaces a node that starts from an old copy", async () => {
    assertEquals((await survive({ type: "staleDisks", at, node: 2 })).voters, "1,3,4");
  });

  it("scales to one node and back", async () => {
    assertEquals((await survive({ type: "scaleIns", at, node: 2, forMs: 3_000 })).voters, "2,4,5");
  });

  it("continues from one recovered node", async () => {
    assertMatch((await survive({ type: "recoveries", at, forMs: 3_000 })).voters, /^[123],4,5$/);
  });
});
