import { assertEquals, assertGreater, assertLess, assertLessOrEqual } from "@std/assert";
import type { Pod } from "../../../../effects/testing/sim/deployment/pod.ts";
import { DATA_DIR, inspectDisk } from "../../../../effects/testing/sim/simulated_host/inspect.ts";
import { loadMetadata } from "../../../../effects/runtime/node/state/metadata.ts";
import { orThrow } from "../../../../effects/testing/sim/nemesis/disaster_recovery.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { type DeployPlan, runDeploys } from "./deploys.ts";
import { Fleet } from "./fleet.ts";
import { Sweep } from "./sweep.ts";

/** Runs a scenario on a store with a job. */
function fleetTest(name: string, size: number, scenario: (fleet: Fleet) => Promise<void>, losesMajority = false): void {
  landingTest(name, async () => {
    const fleet = new Fleet(1, { program: "store", cleanupMs: 0, maxDnsLagMs: 0 });
    fleet.replicas = fleet.expect = size;
    const failure = await fleet.run(() => scenario(fleet));
    assertEquals(failure, null, `${failure?.check}: ${failure?.sentence}`);
    assertEquals([...fleet.excuses], losesMajority ? ["half of the processes were lost"] : []);
  });
}

async function untilWritable(fleet: Fleet, pod: Pod): Promise<void> {
  await fleet.until("The cluster serves", async () => await pod.program?.write?.(0) === "answered");
}

const PLAIN: DeployPlan = {
  program: "store",
  hasList: false,
  first: "ephemeral",
  founders: 3,
  shortfall: 0,
  cleanupMs: 0,
  maxDnsLagMs: 0,
  hasSidecars: false,
  cpuWaitMs: 0,
  shortLeases: 0,
  firstStart: "calm",
  episodes: [],
  hasStrikes: false,
};

/** Deploys that once went wrong, with seeds that showed it. */
const PINNED: Record<string, Partial<DeployPlan> & { readonly seeds: readonly number[] }> = {
  "a deploy that returns to the listed addresses joins": { hasList: true, episodes: ["blueGreen"], seeds: [2] },
  "both servers leave beside a tie-breaker": {
    hasList: true,
    first: "tie-breaker",
    episodes: ["recreate"],
    seeds: [1],
  },
  "the job stays in the only release that can run it": { program: "job", episodes: ["fixJob"], seeds: [1] },
  "a founder that never connected is replaced": { firstStart: "lostFounder", seeds: [2, 3] },
  "new processes that crash do not stop the established ones": { episodes: ["badRelease"], seeds: [1, 2] },
  "a process leaves beside a dead voter": { episodes: ["evictBesideDead"], seeds: [1] },
  "a release whose migration throws is never ready": { episodes: ["badMigration"], seeds: [1] },
  "a release that is never ready cannot take the quorum": { episodes: ["abandonMigration"], seeds: [1] },
  "a dead voter is not kept by its own expect": { episodes: ["abandonGrowth"], seeds: [1] },
  "a replaced process loses its vote although fewer than expect run": {
    founders: 6,
    shortfall: 2,
    episodes: ["replaceLost"],
    seeds: [4, 6],
  },
  "a process leaves without new connections": { hasSidecars: true, episodes: ["recreate"], seeds: [1] },
  "a store does not go back when its process rejoins": { hasList: true, episodes: ["outlastRemoval"], seeds: [1] },
  "a stale address neither blocks a first start nor joins two deployments": {
    firstStart: "staleAddress",
    seeds: [7, 8],
  },
};

for (const [name, { seeds, ...plan }] of Object.entries(PINNED)) {
  releaseTest(name, async () => {
    const sweep = new Sweep();
    for (const seed of seeds) sweep.add(seed, await runDeploys(seed, { ...PLAIN, ...plan }));
    assertEquals(sweep.failures, []);
    assertEquals(sweep.excused, plan.firstStart === "lostFounder" ? seeds.length : 0);
  });
}

releaseTest("ephemeral members survive random deploys", async () => {
  const sweep = await Sweep.of(times(20, 8), runDeploys);
  console.log(sweep.summary);
  assertEquals(sweep.failures, []);
  // About one seed in ten goes beyond a limit.
  assertLessOrEqual(sweep.excused, 2 + sweep.seeds / 10);
});

fleetTest("a rolling deploy pauses the job for less than half an election timeout", 3, async (fleet) => {
  const watch = async (): Promise<void> => {
    for (let pauseMs = 0;; await fleet.world.sleep(50)) {
      pauseMs = fleet.isJobRunning ? 0 : pauseMs + 50;
      assertLess(pauseMs, 500);
    }
  };
  fleet.world.spawn(watch());
  for (let i = 0; i < 3; i++) await fleet.deploy({ surge: 1, unavailable: 0 });
  await fleet.settle();
});

fleetTest("a leader leaves although its likely successor is deaf", 4, async (fleet) => {
  const { pods, world } = fleet;
  const leader = pods.find(({ node }) => node?.status().role === "leader")!;
  const [newest] = pods.filter((pod) => pod !== leader).toSorted((a, b) => b.node!.id - a.node!.id);
  world.spawn(fleet.impair(newest, "deaf", 60_000));
  await world.sleep(3_000);
  await fleet.delete(leader);
  await untilWritable(fleet, fleet.pods.find((pod) => pod !== newest)!);
});

// hashicorp/consul#5922: dead servers were removed one by one, until a minority of five served on its own.
fleetTest("voters that die one by one do not lower the quorum below that of expect", 5, async (fleet) => {
  const [survivor, , ...victims] = fleet.pods;
  for (const pod of victims) {
    fleet.crash(pod);
    await fleet.world.sleep(15_000);
    assertEquals(fleet.voters.length, 5);
  }
  assertEquals(await survivor.program?.write?.(0), "rejected");
  victims.forEach((pod) => fleet.resume(pod));
  await fleet.settle();
});

// hashicorp/consul#8118: a rebooted server came back without its vote, and the next reboot stopped the cluster.
fleetTest("a rolling reboot by power failure keeps every vote", 3, async (fleet) => {
  const { pods, voters } = fleet;
  for (const [i, pod] of pods.entries()) {
    fleet.crash(pod);
    await untilWritable(fleet, pods[(i + 1) % 3]);
    await fleet.world.sleep(15_000);
    fleet.resume(pod);
    await untilWritable(fleet, pod);
  }
  await fleet.settle();
  assertEquals(fleet.voters, voters);
});

// hashicorp/consul#3611: replaced servers ended without leaving, and stayed among the members.
fleetTest("a deploy that kills the old processes keeps the quorum", 3, async (fleet) => {
  await fleet.deploy({ surge: 1, unavailable: 0, kills: true });
  await fleet.settle();
  assertEquals(fleet.voters.length, 3);
});

releaseTest("one more process finishes a rollout that has killed the old ones below expect", async () => {
  const fleet = new Fleet(1, { program: "store", cleanupMs: 0, maxDnsLagMs: 0 });
  const failure = await fleet.run(async () => {
    fleet.expect = 6;
    fleet.release = { appVersion: 1 };
    await fleet.deploy({ surge: 1, unavailable: 0, kills: true });
    await fleet.settle();
  });
  assertEquals(failure, null, `${failure?.check}: ${failure?.sentence}`);
  assertEquals([...fleet.excuses], ["a lost process of an earlier release got no replacement"]);
});

// hashicorp/consul-k8s#3000: servers that leave during a rollout change the quorum, and so the tolerated faults.
fleetTest("a rolling restart of five tolerates a crash at each step, and ends with five voters", 5, async (fleet) => {
  const { pods } = fleet;
  for (const [i, pod] of pods.entries()) {
    const victim = pods[(i + 1) % 5];
    await fleet.close(pod);
    assertEquals(fleet.voters.length, 4);
    fleet.crash(victim);
    await untilWritable(fleet, pods[(i + 2) % 5]);
    for (const stopped of [pod, victim]) fleet.resume(stopped); // they often swap their addresses
    await fleet.settle();
  }
  assertEquals(fleet.voters.length, 5);
});

fleetTest(
  "after the loss of a majority, scaling to zero and back restarts the job with a higher fence",
  3,
  async (fleet) => {
    for (const pod of fleet.pods.slice(1)) fleet.destroy(pod);
    fleet.replicas = 4;
    await fleet.settle();
  },
  true,
);

fleetTest("processes that have seen the last voter wait for it after its crash", 3, async (fleet) => {
  fleet.replicas = 1;
  await fleet.settle();
  const [last] = fleet.pods;
  fleet.scale(4);
  await fleet.world.sleep(20); // too short for the voter to find them
  fleet.crash(last);
  await fleet.world.sleep(3_000);
  fleet.resume(last);
  await fleet.settle();
});

fleetTest("data that is set aside does not grow with the number of restarts", 3, async (fleet) => {
  const [pod] = fleet.pods;
  const counts: number[] = [];
  for (let i = 0; i < 8; i++) {
    await fleet.close(pod);
    fleet.resume(pod);
    await fleet.settle();
    const labels = pod.machine.disk.list(DATA_DIR).flatMap((name) => /\.seg(.+)/.exec(name)?.[1] ?? []);
    counts.push(new Set(labels).size);
  }
  assertEquals(counts, counts.map(() => 1));
});

releaseTest("members, known peers and snapshots do not grow with the number of replacements", async () => {
  // A job has no state, so everything in its snapshot is raftfold's.
  const fleet = new Fleet(1, { program: "job", cleanupMs: 0, maxDnsLagMs: 0 });
  const replace = async (count: number) => {
    for (let i = 0; i < count; i += 3) await fleet.deploy({ surge: 1, unavailable: 0 });
    await fleet.settle();
    const [{ machine: { disk }, node }] = fleet.pods;
    const metadata = loadMetadata(orThrow(await inspectDisk(disk, fleet.world.clock)));
    const snapshot = disk.list(DATA_DIR).findLast((name) => name.endsWith(".snapshot"));
    const { members, removed = [] } = node!.status();
    assertEquals([members.length, removed], [3, []]);
    assertLessOrEqual(metadata.peers.size, 5);
    return { snapshot: disk.open(`${DATA_DIR}/${snapshot}`).size(), metadata: JSON.stringify(metadata).length };
  };
  const total = Number(Deno.env.get("REPLACEMENTS") ?? times(120, 48));
  const failure = await fleet.run(async () => {
    const [early, late] = [await replace(24), await replace(total - 24)];

    assertGreater(Math.max(...fleet.voters), total);
    // A snapshot may catch two more members in the middle of a deploy.
    assertLess(late.snapshot, early.snapshot + 300);
    assertLess(late.metadata, early.metadata + 50);
  }, 10_000 * total);
  assertEquals(failure, null, `${failure?.check}: ${failure?.sentence}`);
});
