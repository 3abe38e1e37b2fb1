// The check of confirmed membership changes applies to every change of a calm run, and excuses none of them.
import { assertEquals, assertGreater } from "@std/assert";
import { isConfChange } from "../../../../core/entry.ts";
import { CHANGE_SURVIVES } from "../../../../effects/testing/sim/checks/confirmed_changes.ts";
import type { Plan } from "../../../../effects/testing/sim/plan/plan.ts";
import { runWorld } from "../../../../effects/testing/sim/run_plan.ts";
import { World } from "../../../../effects/testing/sim/world.ts";
import { some } from "../../../support/either.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { counterApp, planOf, proposals, shortPlan } from "../setup.ts";
import { runPlan, withStrictChanges } from "../strict_changes.ts";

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

/** The leader's messages stop before its followers learn of the commit. Unless `isInjected`, that stands for a bug. */
async function unconfirmedChange(plan: Plan, isInjected: boolean, kind: "demote" | "remove" = "demote") {
  let isArmed = false;
  const world: World<number, number, null, number> = new World(counterApp, plan, {
    checks: [{
      name: "partition",
      stepped({ after: { commit, id, log, role }, before }) {
        if (!isArmed) return;
        if (role !== "leader" || commit === before.commit || !isConfChange(log.at(commit))) return;
        for (const peer of world.hosts) world.network.cut(id, peer.id);
        if (isInjected) world.fault("partitions", "The leader is partitioned.");
      },
    }],
  });
  const { failure } = await runWorld(world, async () => {
    await Promise.all(world.hosts.map((host) => host.start()));
    await world.sleep(2_000);
    const id = world.leader!.id % 3 + 1;
    const { address } = world.leader!.raft!.status().members.find((member) => member.id === id)!;
    isArmed = true;
    const changes = kind === "remove" ? { remove: [id] } : { learners: new Map([[id, some(address)]]) };
    await world.changeMembers(world.leader!, changes, 300);
  }, 10_000);
  return [failure?.check, world.confirmedChanges.counted.excused];
}

landingTest("only an injected fault excuses an unconfirmed change, except in a user's run", async () => {
  assertEquals(await unconfirmedChange(planOf([]), false), [undefined, 1]);
  assertEquals(await unconfirmedChange(withStrictChanges(planOf([])), true), [undefined, 1]);
  assertEquals(await unconfirmedChange(withStrictChanges(planOf([])), false), [CHANGE_SURVIVES, 0]);
});

landingTest("a removal needs no excuse, because it fails without a confirmation", async () => {
  assertEquals(await unconfirmedChange(withStrictChanges(planOf([])), false, "remove"), [undefined, 0]);
});
