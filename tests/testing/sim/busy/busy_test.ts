// Busy programs with a long election timeout, on the real TCP transport with simulated sockets and time.
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { readinessCheck } from "../../../../effects/runtime/http/readiness.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { Sweep } from "../processes/sweep.ts";
import { EPISODE_NAMES, runBusy } from "./busy.ts";
import { BusyFleet, type BusyOptions } from "./busy_fleet.ts";
import { replicate } from "../../../../mod.ts";
import { IDS } from "../../../embedded/replicate/process_world.ts";
import { SocketWorld } from "../../../embedded/replicate/socket_world.ts";

const OPTIONS: BusyOptions = {
  size: 3,
  electionMs: 30_000,
  heartbeatMs: 500,
  leaseEndsOnDisconnect: true,
  ephemeralMember: false,
  readsLast: true,
};

async function assertPasses(fleet: BusyFleet, scenario: (fleet: BusyFleet) => Promise<void>): Promise<void> {
  const failure = await fleet.run(() => scenario(fleet));
  assertEquals(failure && `${failure.check}: ${failure.sentence}`, null);
}

for (const episode of EPISODE_NAMES) {
  releaseTest(`a long timeout passes the episode ${episode}`, async () => {
    const plan = { ...OPTIONS, ephemeralMember: episode.includes("Beside"), episodes: [episode] };
    assertEquals((await Sweep.of(2, (seed) => runBusy(seed, plan))).failures, []);
  });
}

releaseTest("a long timeout passes random episodes", async () => {
  assertEquals((await Sweep.of(times(100, 3), runBusy)).failures, []);
});

Deno.test("a sole voter with a long timeout starts and restarts at once", async () => {
  await assertPasses(new BusyFleet(1, { ...OPTIONS, size: 1 }), async (fleet) => {
    const { aborts, pods, saved } = fleet;
    assertEquals([aborts, saved > 2], [0, true]);
    fleet.kill(pods);
    fleet.start(pods);
    await fleet.until("A restart is quick", 100, () => fleet.saved > saved);
  });
});

landingTest("a start that is killed does not delay the next one", async () => {
  await assertPasses(new BusyFleet(1, { ...OPTIONS, size: 1 }), async (fleet) => {
    const { pods, world } = fleet;
    for (let ms = 0; ms < 10; ms += 0.5) {
      fleet.kill(pods);
      fleet.start(pods);
      await world.sleep(ms);
    }
    await fleet.works("A restart is quick", 1_000);
  });
});

landingTest("a full promise survives the restart of a follower that would itself ask for short ones", async () => {
  let leader = "";
  const fleet = new BusyFleet(
    1,
    { ...OPTIONS, electionMs: 10_000 },
    ({ name }) => ({ leaseReads: name === (leader ||= name) }),
  );
  await assertPasses(fleet, async ({ pods: [first, ...others], runner, world }) => {
    await runner.node?.transferLeadership(first.node?.id);
    await fleet.until("The job moves", 2_000, () => fleet.runner === first);
    fleet.kill([first, ...others], { isSilent: true });
    fleet.start(others);
    await world.sleep(9_000);
    assert(others.every(({ node }) => node?.status().role === "follower"), "a node campaigns during its promise");
    await fleet.works("The job runs after the promise", 6_000);
  });
});

landingTest("a node stays ready beside a blocked leader, but not beside a hung one or without a majority", async () => {
  for (const fault of ["hang", "kill"]) {
    await assertPasses(new BusyFleet(1, { ...OPTIONS, electionMs: 10_000 }), async (fleet) => {
      const { followers: [asked, other], runner, world } = fleet;
      const isReady = readinessCheck(asked.node!, world.clock, 10_000);
      assertEquals(await isReady(), true);
      world.spawn(fleet.block(runner, 60_000));
      for (const until = world.clock.now() + 5_000; world.clock.now() < until;) assertEquals(await isReady(), true);
      if (fault === "kill") fleet.kill([runner, other]);
      else await world.sleep(2_500);
      assertEquals(await isReady(), false, fault);
    });
  }
});

landingTest("a preferred process waits five long timeouts", async () => {
  await assertPasses(new BusyFleet(1, { ...OPTIONS, electionMs: 10_000 }), async (fleet) => {
    const [preferred] = fleet.followers;
    preferred.node?.setLeaderPriority(1);
    await fleet.world.sleep(20_000);
    assertNotEquals(fleet.runner?.name, preferred.name);
    await fleet.until("The job moves", 35_000, () => fleet.runner === preferred);
  });
});

releaseTest("a leader that lacks the job does not keep it waiting for five long timeouts", async () => {
  await using w = new SocketWorld();
  const start = (id: number, job?: () => void) =>
    replicate({ ...w.member(id), electionMs: 10_000, requestTimeoutMs: 60_000 }, (state) => state, 0, job);
  const stores = await w.all(IDS.map((id) => start(id)));
  for (const store of stores) await w.own(store);
  await w.all(stores.map((store) => store.read()));
  const follower = stores.find(({ isLeader }) => !isLeader)!;
  await w.wait(follower.close());
  let runs = 0;
  await w.own(start(follower.node.id, () => void runs++));
  await w.until(() => runs > 0, 15_000);
  assertEquals(runs, 1);
});

landingTest("a long timeout does not hide a slow network, even after blocks", async () => {
  await assertPasses(new BusyFleet(1, { ...OPTIONS, electionMs: 10_000 }), async (fleet) => {
    for (const pod of fleet.pods) await fleet.block(pod, 1_500);
    fleet.sockets.delayMs = 400;
    await fleet.world.sleep(20_000);
    assertStringIncludes(fleet.problems().join(" "), "have been slow");
  });
});

releaseTest("a leader that blocks without a pause is not taken for a slow network", async () => {
  for (const seed of [523, 695, 772]) assertEquals((await runBusy(seed)).failure?.sentence, undefined);
});

landingTest("two processes that restart together do not keep splitting the vote", async () => {
  assertEquals((await runBusy(262)).failure?.sentence, undefined);
});
