// `leaseEndsOnDisconnect` on the real TCP transport, with simulated sockets and time.
import { assertEquals, assertGreater, assertLess, assertMatch } from "@std/assert";
import { JobCluster, MAX_LATENCY_MS, PROMISE_MS, type Setup } from "./job_cluster.ts";
import { FAST_MOVE_MS } from "./run_seed.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

async function settled(setup: Setup = {}): Promise<JobCluster> {
  const cluster = new JobCluster([1, 2, 3].map(() => ({ leaseEndsOnDisconnect: true, ...setup })));
  return await (await cluster.start()).settle();
}

describe("leaseEndsOnDisconnect", LANDING, () => {
  it("resumes the job and the writes after a kill within a few round trips", LANDING, async () => {
    await using cluster = await settled();
    const written = cluster.timeWrite(cluster.followers[1]);
    assertLess(await cluster.timeMove(() => cluster.kill(cluster.runner)), FAST_MOVE_MS);
    assertLess(await cluster.clock.waitFor(written), FAST_MOVE_MS + 4 * MAX_LATENCY_MS);
  });

  for (const setup of [{ leaseReads: true }, { fastFailover: false }]) {
    it(`keeps full promises and says so with ${JSON.stringify(setup)}`, async () => {
      await using cluster = await settled(setup as Setup);
      assertGreater(await cluster.timeMove(() => cluster.kill(cluster.runner)), PROMISE_MS / 2);
      assertMatch(cluster.logged.join(), /leaseEndsOnDisconnect has no effect/);
    });
  }

  it("waits for the timer if the leader is only silent", async () => {
    await using cluster = await settled();
    const { followers: peers, runner } = cluster;
    const silence = (): void => cluster.reset(runner, { peers, direction: "both", seenBy: "nobody", ms: 5_000 });
    assertGreater(await cluster.timeMove(silence), PROMISE_MS);
    assertMatch(cluster.logged.join(), /no quorum answered in time/);
  });

  for (const direction of ["outbound", "inbound"] as const) {
    it(`aborts the job when the ${direction} connections with a majority have closed`, async () => {
      await using cluster = await settled();
      const isRunning: boolean[] = [];
      for (const peer of cluster.followers) {
        cluster.reset(cluster.runner, { peers: [peer], direction, seenBy: "node", ms: 200 });
        await cluster.clock.advance(1);
        isRunning.push(cluster.runs[0].to === Infinity);
      }
      assertEquals(isRunning, [true, false]);
      assertMatch(cluster.logged.join(), /aborted because connections to other voters closed/);
      assertEquals(await (await cluster.settle()).check(), []);
    });
  }

  it("starts no second run after an unseen reset, unless new connections are refused", async () => {
    await using cluster = await settled();
    const { followers: peers, runner } = cluster;
    cluster.reset(runner, { peers, direction: "both", seenBy: "peers", ms: 600, code: "EHOSTUNREACH" });
    assertEquals(await (await cluster.settle()).check(), []);
  });

  it("is the only way for an unseen reset and a refusal to make runs overlap", LANDING, async () => {
    for (const leaseEndsOnDisconnect of [undefined, true]) {
      await using cluster = await settled({ leaseEndsOnDisconnect });
      cluster.reset(cluster.runner, { peers: cluster.followers, direction: "both", seenBy: "peers", ms: 600 });
      assertEquals((await (await cluster.settle()).check()).length, leaseEndsOnDisconnect ? 1 : 0);
    }
  });
});
