import { assertEquals, assertLess, assertObjectMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { left, right } from "../../../support/either.ts";
import { Cluster, withCluster } from "../cluster.ts";
import { landingTest } from "../../../support/tiers.ts";

const ELECTION_MS = 1_000;

/** Partitions the leader while a forwarded write is in flight. Returns the result and its latency. */
async function writeAsLeaderVanishes(cluster: Cluster, cut: (leader: number, follower: number) => Promise<void>) {
  const { id: leader } = await cluster.leader();
  const follower = await cluster.follower();
  assertEquals(await cluster.waitFor(follower.propose(1)), E.right(1));
  await cluster.clock.advance(500);
  const began = cluster.clock.now();
  const answered = follower.propose(10, { timeoutMs: 20_000 });
  await cut(leader, follower.id);
  const answer = await cluster.waitFor(answered);
  return { answer, ms: cluster.clock.now() - began, follower };
}

Deno.test("a forwarded write that a lost leader never replicated is retried with the next leader", () =>
  withCluster(3, { electionMs: ELECTION_MS }, async (cluster) => {
    const later: Promise<unknown>[] = [];
    const { answer, ms, follower } = await writeAsLeaderVanishes(cluster, async (leader, follower) => {
      cluster.isolate(leader);
      await cluster.clock.advance(20);
      later.push(cluster.node(follower).propose(100));
    });
    assertEquals(answer, E.right(11));
    assertEquals(await cluster.waitFor(later[0]), E.right(111), "a later write has overtaken it");
    assertLess(ms, 2.5 * ELECTION_MS, "the client waited for the leader that was cut off");
    cluster.network.healAll();
    await cluster.leader();
    assertEquals(await cluster.waitFor(follower.propose(1)), E.right(112), "the write was made more than once");
  }));

Deno.test("a forwarded write that a lost leader has replicated gets its reply", () =>
  withCluster(3, { electionMs: ELECTION_MS }, async (cluster) => {
    const { answer, ms, follower } = await writeAsLeaderVanishes(cluster, async (leader, follower) => {
      cluster.network.cut(leader, follower); // drops the response to the forwarded write
      await cluster.clock.advance(20);
      cluster.isolate(leader);
    });
    assertEquals(answer, E.right(11));
    assertLess(ms, 2.5 * ELECTION_MS, "the client waited for the leader that was cut off");
    assertEquals(await cluster.waitFor(follower.propose(1)), E.right(12), "the write was made more than once");
  }));

landingTest("forwarded writes get their replies and apply once, whenever the leader crashes", async () => {
  for (let ms = 0; ms <= 40; ms += 4) {
    await withCluster(3, { electionMs: ELECTION_MS }, async (cluster) => {
      const { id: leader } = await cluster.leader();
      const followers = [1, 2, 3].filter((id) => id !== leader).map((id) => cluster.node(id));
      await cluster.clock.advance(500);
      cluster.network.set({ minDelayMs: 10, maxDelayMs: 10 });
      const writes = Promise.all(followers.flatMap((node) => [node.propose(1), node.propose(1)]));
      await cluster.clock.advance(ms);
      await cluster.stop(leader);
      assertEquals((await cluster.waitFor(writes)).map(right).sort(), [1, 2, 3, 4], `after ${ms} ms`);
      assertEquals(await cluster.waitFor(followers[0].read(null)), E.right(4));
    });
  }
});

Deno.test("a read forwarded to a lost leader is retried with the next leader", () =>
  withCluster(3, { electionMs: ELECTION_MS }, async (cluster) => {
    const { id: leader } = await cluster.leader();
    const others = [1, 2, 3].filter((id) => id !== leader);
    cluster.isolate(leader);
    await cluster.clock.advance(1_000);
    const reads = Promise.all(others.map((id) => cluster.node(id).read(null, { timeoutMs: 20_000 })));
    await cluster.leader(others);
    const elected = cluster.clock.now();
    assertEquals(await cluster.waitFor(reads), [E.right(0), E.right(0)]);
    assertLess(cluster.clock.now() - elected, 150, "a client waited for the leader that was cut off");
  }));

landingTest("a forwarded write gets its reply, whenever a newly elected leader crashes", async () => {
  for (let ms = 0; ms <= 100; ms += 4) {
    await withCluster(3, { electionMs: ELECTION_MS }, async (cluster) => {
      const first = await cluster.leader();
      const [second, third] = [1, 2, 3].filter((id) => id !== first.id).map((id) => cluster.node(id));
      await cluster.clock.advance(500);
      cluster.network.set({ minDelayMs: 10, maxDelayMs: 10 });
      void first.transferLeadership(second.id);
      await cluster.clock.runUntil(() => second.status().role === "leader", ELECTION_MS);
      const write = third.propose(1);
      await cluster.clock.advance(ms);
      await cluster.stop(second.id);
      assertEquals(await cluster.waitFor(write), E.right(1), `after ${ms} ms`);
    });
  }
});

landingTest("a forwarded write gets its reply if the crashed leader restarts before the next election", async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const cluster = await Cluster.started(3, { electionMs: ELECTION_MS }, seed);
    try {
      const [leader, follower] = [await cluster.leader(), await cluster.follower()];
      await cluster.clock.advance(500);
      cluster.network.set({ minDelayMs: 10, maxDelayMs: 10 });
      const write = follower.propose(1);
      await cluster.clock.advance(5);
      await cluster.stop(leader.id);
      await cluster.clock.advance(1.1 * ELECTION_MS);
      await cluster.start(leader.id, { electionMs: ELECTION_MS });
      assertEquals(await cluster.waitFor(write), E.right(1), `seed ${seed}`);
    } finally {
      await cluster.close();
    }
  }
});

Deno.test("a deposed leader rejects its overwritten membership change, and forwards the later writes", () =>
  withCluster(3, { electionMs: ELECTION_MS }, async (cluster) => {
    const leader = await cluster.leader();
    await cluster.clock.advance(500);
    cluster.isolate(leader.id);
    const change = leader.changeMembers({ learners: new Map([[4, "node-4"]]) }, { timeoutMs: 20_000 });
    await cluster.clock.advance(20);
    const write = leader.propose(1, { timeoutMs: 20_000 });
    await cluster.leader([1, 2, 3].filter((id) => id !== leader.id));
    cluster.network.healAll();
    assertEquals(await cluster.waitFor(write), E.right(1));
    assertObjectMatch(left(await cluster.waitFor(change)), { type: "Rejected", reason: "SteppedDown" });
    assertEquals(leader.status().configuration.learners, []);
  }));
