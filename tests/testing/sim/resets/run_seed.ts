// One seeded run of resets and kills, among members that differ in `leaseEndsOnDisconnect` and in their release.
import { assertEquals, assertLess } from "@std/assert";
import { type Random, seededRandom } from "../../../../effects/base/random/random.ts";
import { type Build, CURRENT_BUILD } from "./build.ts";
import { ELECTION_MS, JobCluster, MAX_LATENCY_MS, type Reset, type Setup } from "./job_cluster.ts";

/** The close, and a round trip each for two pre-votes, the vote, the first entry and the lease. */
export const FAST_MOVE_MS = 11 * MAX_LATENCY_MS;

const EPISODES = 3;

/** A link that has lost probes counts as late for about six seconds (`core/leadership/links.ts`). */
const LOSS_MEMORY_MS = 7_000;

/** Runs and checks a seed. In every second one, some members run `old`. Returns the excused overlaps in milliseconds. */
export async function runSeed(seed: number, old: Build = CURRENT_BUILD): Promise<readonly number[]> {
  const random = seededRandom(seed);
  const setups = Array.from({ length: pick(random, [3, 3, 3, 5]) }, (): Setup => ({
    build: random.next() < 0.35 && seed % 2 === 0 ? old : CURRENT_BUILD,
    fastFailover: random.next() < 0.95,
    leaseEndsOnDisconnect: random.next() < 0.7,
    leaseReads: random.next() < 0.15,
  }));
  await using cluster = await new JobCluster(setups, random).start();
  try {
    await cluster.settle();
    for (let i = 0; i < EPISODES; i++) {
      await cluster.clock.advance(100 * random.next());
      await pick(random, [killLeader, disturbMinority, resetLeader, resetLeader, storm])(cluster);
    }
    return await cluster.check();
  } catch (cause) {
    throw new Error(`Seed ${seed} failed.`, { cause });
  }
}

async function killLeader(cluster: JobCluster): Promise<void> {
  const { ids, runner } = cluster;
  const ms = await cluster.timeMove(() => cluster.kill(runner));
  const isFast = cluster.hasShortLease(runner) && ids.every((id) => cluster.endsShortPromises(id));
  if (isFast) assertLess(ms, FAST_MOVE_MS, `the job took ${ms} ms to move`);
  await cluster.start([runner]);
  await cluster.settle();
}

async function disturbMinority(cluster: JobCluster): Promise<void> {
  // The resets of an earlier episode may still move leadership, which would look like the effect of this one.
  await cluster.clock.advance(LOSS_MEMORY_MS);
  await cluster.settle();
  const { followers, random, runner, runs: { length } } = cluster;
  const first = pick(random, [0, 1]);
  const peers = followers.slice(first, first + followers.length / 2);
  if (random.next() < 0.3) {
    for (const id of peers) await cluster.kill(id);
    await cluster.start(peers);
  } else cluster.reset(runner, drawReset(random, peers));
  await cluster.settle();
  assertEquals(cluster.runs.length, length, "a fault of a minority aborted the job");
}

async function resetLeader(cluster: JobCluster): Promise<void> {
  cluster.reset(cluster.runner, drawReset(cluster.random, cluster.followers));
  await cluster.settle();
}

/** Faults in quick succession, so that they meet reconnections, elections and responses in flight. */
async function storm(cluster: JobCluster): Promise<void> {
  const { clock, ids, random } = cluster;
  for (let i = 0; i < 5; i++) {
    const id = pick(random, [cluster.runner, pick(random, ids)]);
    if (random.next() < 0.15) {
      await cluster.kill(id);
      await cluster.start([id]);
    } else cluster.reset(id, drawReset(random, ids.filter((peer) => peer !== id && random.next() < 0.7)));
    await clock.advance(ELECTION_MS ** random.next());
  }
  await cluster.settle();
}

function drawReset(random: Random, peers: Reset["peers"]): Reset {
  return {
    peers,
    direction: pick(random, ["outbound", "inbound", "both", "both"]),
    seenBy: pick(random, ["node", "peers", "peers", "both", "both", "nobody"]),
    ms: pick(random, [10, 100, 2 * ELECTION_MS]) * random.next(),
  };
}

function pick<const A>(random: Random, choices: readonly A[]): A {
  return choices[Math.floor(random.next() * choices.length)];
}
