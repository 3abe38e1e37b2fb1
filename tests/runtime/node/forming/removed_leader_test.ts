// Membership changes that remove or lose the leader, also while clients write and links fail briefly.
import { assert, assertEquals, assertLess } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { left, right } from "../../../support/either.ts";
import { times } from "../../../support/times.ts";
import { type Cluster, withCluster } from "../cluster.ts";
import { landingTest } from "../../../support/tiers.ts";

/** Starts the replacement and returns its outcome once the writes are sent. The link fails after `failAtMs`. */
async function replace(cluster: Cluster, failAtMs: number, healAtMs: number) {
  const { clock, network } = cluster;
  network.set({ minDelayMs: 10, maxDelayMs: 10 });
  const old = await cluster.leader();
  await cluster.start(2, { join: true });
  right(await cluster.waitFor(old.changeMembers({ learners: new Map([[2, "node-2"]]) })));
  await clock.advance(1_000);
  const outcome = old.changeMembers({ promote: [2], remove: [1] });
  clock.after(failAtMs, () => network.cut(1, 2));
  clock.after(healAtMs, () => network.healAll());
  for (let write = 0; write < 50; write++) await clock.advance(5).then(() => void old.propose(1));
  return { outcome };
}

const MOMENTS = Array.from({ length: times(20, 5) }, (_, i) => i * 200 / times(20, 5));

async function assertWritable(cluster: Cluster, failAtMs: number): Promise<void> {
  const written = await cluster.waitFor(cluster.node(2).propose(1, { timeoutMs: 20_000 }));
  assert(E.isRight(written), `no leader after the link failed at ${failAtMs} ms`);
}

landingTest("a replaced leader can be stopped for good once changeMembers has succeeded", async () => {
  for (const failAtMs of MOMENTS) {
    await withCluster(1, {}, async (cluster) => {
      const { outcome } = await replace(cluster, failAtMs, failAtMs + 300);
      const changed = await cluster.waitFor(outcome);

      assertEquals(right(changed).voters, [2]);
      await cluster.stop(1);
      await assertWritable(cluster, failAtMs);
    });
  }
});

landingTest("a leader that restarts during its replacement does not block the election", async () => {
  for (const failAtMs of MOMENTS) {
    await withCluster(1, {}, async (cluster) => {
      await replace(cluster, failAtMs, 3_000);
      await cluster.stop(1);
      await cluster.start(1);
      await assertWritable(cluster, failAtMs);
    });
  }
});

/** Replaces both voters with node 3 under load, and cuts node 3 off after `failAtMs`. */
async function replaceBoth(cluster: Cluster, asked: "leader" | "follower", failAtMs: number) {
  const { clock, network } = cluster;
  network.set({ minDelayMs: 10, maxDelayMs: 10 });
  const [leader, node] = [await cluster.leader(), await cluster[asked]()];
  await cluster.start(3, { join: true });
  right(await cluster.waitFor(leader.changeMembers({ learners: new Map([[3, "node-3"]]) })));
  await clock.advance(1_000);
  clock.after(failAtMs, () => [1, 2].forEach((id) => network.cut(id, 3)));
  clock.after(failAtMs + 3_000, () => network.healAll());
  for (let write = 0; write < 60; write++) clock.after(5 * write, () => void leader.propose(1));
  return await cluster.waitFor(node.changeMembers({ promote: [3], remove: [1, 2] }, { timeoutMs: 15_000 }));
}

for (const asked of ["leader", "follower"] as const) {
  landingTest(
    `all replaced voters can be stopped for good once changeMembers has succeeded on the ${asked}`,
    async () => {
      // At these moments node 3 has acknowledged the last entry of the change, but does not learn of its commit.
      for (const failAtMs of [140, 150]) {
        await withCluster(2, {}, async (cluster) => {
          assertEquals(right(await replaceBoth(cluster, asked, failAtMs)).voters, [3]);
          for (const id of [1, 2]) cluster.isolate(id);
          for (const id of [1, 2]) await cluster.stop(id);
          const written = await cluster.waitFor(cluster.node(3).propose(1, { timeoutMs: 20_000 }));
          assert(E.isRight(written), `no leader after the link failed at ${failAtMs} ms`);
        });
      }
    },
  );
}

Deno.test("a leader that is removed with another voter transfers leadership to a remaining one", async () => {
  for (const position of [0, 1]) {
    await withCluster(3, {}, async (cluster) => {
      cluster.network.set({ minDelayMs: 10, maxDelayMs: 10 });
      const leader = await cluster.leader();
      await cluster.clock.advance(1_500);
      const kept = cluster.node([1, 2, 3].filter((id) => id !== leader.id)[position]);
      const changed = await cluster.waitFor(kept.changeMembers({ remove: [1, 2, 3].filter((id) => id !== kept.id) }));
      assertEquals(right(changed).voters, [kept.id]);
      assertEquals(kept.status().term, 2);
    });
  }
});

Deno.test("an addition that the next leader will complete is not reported as rejected", () =>
  withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    await cluster.clock.advance(500);
    const outcome = leader.changeMembers({ add: new Map([[4, "node-4"]]) });
    await cluster.clock.advance(500);
    right(await cluster.waitFor(leader.transferLeadership()));
    assertEquals(left(await cluster.waitFor(outcome)).type, "Unknown");
    await cluster.start(4, { join: true });
    await cluster.clock.advance(3_000);
    assertEquals(leader.status().configuration.voters, [1, 2, 3, 4]);
  }));

landingTest(
  "a leader that is demoted with a long timeout transfers leadership first",
  () =>
    withCluster(3, { electionMs: 30_000, heartbeatMs: 1_000 }, async (cluster) => {
      await cluster.clock.advance(60_000);
      const leader = await cluster.leader();
      const startedAt = cluster.clock.now();
      const changed = await cluster.waitFor(
        leader.changeMembers({ learners: new Map([[leader.id, `node-${leader.id}`]]) }),
      );
      assertEquals(right(changed).learners, [leader.id]);
      right(await cluster.waitFor(leader.propose(1)));
      assertLess(cluster.clock.now() - startedAt, 5_000);
    }),
);

landingTest(
  "a leader that demotes itself waits for a new voter for as long as its caller allows",
  () =>
    withCluster(3, { requestTimeoutMs: 1_000 }, async (cluster) => {
      const leader = await cluster.leader();
      const changes = { add: new Map([[4, "node-4"]]), learners: new Map([[leader.id, `node-${leader.id}`]]) };
      const outcome = leader.changeMembers(changes, { timeoutMs: 10_000 });
      await cluster.clock.advance(3_000);
      await cluster.start(4, { join: true });
      assertEquals(right(await cluster.waitFor(outcome)).voters, [1, 2, 3, 4].filter((id) => id !== leader.id));
    }),
);

Deno.test("a leader whose own demotion is refused keeps leading", () =>
  withCluster(3, {}, async (cluster) => {
    const [leader, follower] = [await cluster.leader(), await cluster.follower()];
    await cluster.stop(follower.id);
    const { term } = leader.status();
    const outcome = leader.changeMembers({ learners: new Map([[leader.id, `node-${leader.id}`]]) });
    assertEquals(left(await cluster.waitFor(outcome)).type, "Rejected");
    assertEquals([leader.status().role, leader.status().term], ["leader", term]);
  }));
