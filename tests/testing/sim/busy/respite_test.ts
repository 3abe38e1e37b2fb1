// A job that blocks in every step must leave its node the time to admit, reconnect and remove members.
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { times } from "../../../support/times.ts";
import { BusyFleet, type BusyOptions } from "./busy_fleet.ts";
import { landingTest } from "../../../support/tiers.ts";

const OPTIONS: BusyOptions = {
  size: 3,
  electionMs: 30_000,
  heartbeatMs: 1_000,
  leaseEndsOnDisconnect: true,
  ephemeralMember: true,
  readsLast: true,
};

const STEPS_MS = [14_000, 2_000, 5_000];

function testBesideSteps(name: string, scenario: (fleet: BusyFleet, stepMs: number) => Promise<void>): void {
  landingTest(`while the job blocks in every step, ${name}`, async () => {
    for (let seed = 3; seed < 3 + times(9, 2); seed++) {
      const [fleet, stepMs] = [new BusyFleet(seed, OPTIONS), STEPS_MS[seed % STEPS_MS.length]];
      const failure = await fleet.run(async () => {
        fleet.blocksInJob.push(...Array(100).fill(stepMs));
        await fleet.world.sleep(1_000 + fleet.world.below(stepMs));
        await scenario(fleet, stepMs);
        if (fleet.aborts > 0) fleet.fail("A block disturbs nothing", fleet.warnings.join(" "));
      });
      assertEquals(failure && `seed ${seed}: ${failure.check}: ${failure.sentence}`, null);
    }
  });
}

testBesideSteps("a process joins", async (fleet, stepMs) => {
  const [added, { commit }] = [fleet.deployment.add(), fleet.runner.node!.status()];
  fleet.start([added]);
  await fleet.until("It catches up", 4 * stepMs + 5_000, () => (added.node?.status().applied ?? 0) > commit);
  await fleet.world.sleep(3 * stepMs);
});

testBesideSteps("a follower restarts", async (fleet, stepMs) => {
  const [[pod], { commit }] = [fleet.followers, fleet.runner.node!.status()];
  fleet.kill([pod]);
  // It starts early in a block, so only the other follower can reach it for a while.
  const { saved } = fleet;
  await fleet.until("The job runs", 2 * stepMs, () => fleet.saved > saved);
  fleet.start([pod]);
  await fleet.until("It catches up", 2 * stepMs + 5_000, () => (pod.node?.status().applied ?? 0) > commit);
  await fleet.world.sleep(3 * stepMs);
});

testBesideSteps("a follower leaves", async (fleet, stepMs) => {
  await fleet.close(fleet.followers[0], stepMs + 5_000);
  assertEquals(fleet.runner.node?.status().configuration.voters.length, 2);
});

testBesideSteps("a connected member that lags gets more time", async (fleet, stepMs) => {
  fleet.world.spawn(fleet.block(fleet.followers[0], 10 * stepMs));
  await fleet.works("The job runs", 3 * stepMs);
  const [{ saved }, began] = [fleet, fleet.world.clock.now()];
  await fleet.until("The job runs", 2 * stepMs, () => fleet.saved > saved);
  assertGreater((fleet.world.clock.now() - began) / stepMs, 1.15);
});

testBesideSteps("it loses little time, even beside a dead member", async (fleet, stepMs) => {
  await fleet.works("The job runs", 3 * stepMs);
  for (const maxRatio of [1.08, 1.3]) {
    const [{ saved }, began] = [fleet, fleet.world.clock.now()];
    await fleet.until("The job runs", 10 * stepMs, () => fleet.saved >= saved + 4);
    assertLess((fleet.world.clock.now() - began) / (4 * stepMs), maxRatio);
    fleet.kill(fleet.followers.slice(1));
  }
});
