// Every kind of membership change pauses a healthy cluster only briefly, whichever node is asked for it.
import { assertEquals, assertGreater } from "@std/assert";
import { runPlan as runUsersPlan, runWorld } from "../../../../effects/testing/sim/run_plan.ts";
import { CHANGE_PAUSES_BRIEFLY } from "../../../../effects/testing/sim/checks/change_pauses.ts";
import { World } from "../../../../effects/testing/sim/world.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { counterApp, planOf, proposals, shortPlan } from "../setup.ts";
import { runPlan, withStrictChanges } from "../strict_changes.ts";
import { at, type Ids, KINDS } from "./change_kinds.ts";

async function tryChange(kind: string, asked: keyof Ids, seed: number): Promise<void> {
  const world = new World(counterApp, withStrictChanges(planOf([], { seed })), {});
  const { failure } = await runWorld(world, async () => {
    await Promise.all(world.hosts.map((host) => host.start()));
    const clients = proposals(world);
    clients.start(world);
    const [learner, newcomer] = [world.newHost(), world.newHost()];
    await Promise.all([learner.start(), newcomer.start()]);
    while (world.leader === null) await world.sleep(100);
    await world.leader.raft?.changeMembers({ learners: at(learner.id) });
    await world.sleep(1_500);

    const leader = world.leader.id;
    const [first, second] = [1, 2, 3].filter((id) => id !== leader);
    const ids = { leader, first, second, learner: learner.id, newcomer: newcomer.id };
    const before = world.configuration;
    await world.changeMembers(world.hosts[ids[asked] - 1], KINDS[kind](ids), 5_000);
    await world.sleep(1_500);
    assertEquals(world.configuration === before, false, "The change has had no effect.");
    await clients.settle();
  }, 60_000);
  assertEquals(failure?.sentence, undefined, `${kind}, asked on the ${asked}, seed ${seed}`);
  assertEquals(world.changePauses.counted, { excused: 0, verified: 1 });
}

releaseTest("every kind of membership change pauses writes only briefly", async () => {
  for (let seed = 1; seed <= times(10, 1); seed++) {
    for (const kind of Object.keys(KINDS)) {
      for (const asked of ["leader", "first"] as const) await tryChange(kind, asked, seed);
    }
  }
});

releaseTest("only another injected fault excuses the pause of a membership change", async () => {
  for (const crashes of [0, 30]) {
    const total = { excused: 0, verified: 0 };
    for (let seed = 1; seed <= times(20, 1); seed++) {
      const counts: (typeof total)[] = [];
      const { failure } = await runPlan(counterApp, shortPlan(seed, { crashes, memberChanges: 40 }), {
        workload(world) {
          if (world instanceof World) counts.push(world.changePauses.counted);
          return proposals(world);
        },
      });
      assertEquals(failure, null, `seed ${seed}`);
      total.excused += counts[0].excused;
      total.verified += counts[0].verified;
    }
    if (crashes === 0) assertEquals(total.excused, 0);
    assertGreater(crashes === 0 ? total.verified : total.excused, 0);
  }
});

/** Makes transfers fail for two seconds. That pauses writes, but the simulator does not know it as a fault. */
const transfers: typeof proposals = (world) => {
  async function work(): Promise<void> {
    await world.sleep(2_900);
    if (world instanceof World) {
      world.network.setFilter((_from, _to, parcel) =>
        world.clock.now() >= 4_900 || parcel.type !== "Message" || parcel.message.type !== "TimeoutNow"
      );
    }
    while (world.clock.now() < 4_900) {
      void world.leader?.raft?.transferLeadership(world.leader.id % 3 + 1);
      await world.sleep(1);
    }
  }
  return { ...proposals(world), start: () => world.watch(work()) };
};

landingTest("a user's run has no check of the pause, as in 0.10.0", async () => {
  const plan = planOf([{ type: "memberChanges", at: 2_890, node: 3, change: "swap" }], { seconds: 5 });
  assertEquals((await runPlan(counterApp, plan, { workload: transfers })).failure?.check, CHANGE_PAUSES_BRIEFLY);
  assertEquals((await runUsersPlan(counterApp, plan, { workload: transfers })).failure?.check, undefined);
});
