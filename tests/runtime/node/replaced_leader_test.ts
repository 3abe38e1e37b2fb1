import { assertEquals, assertLess } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { right } from "../../either.ts";
import { type Cluster, withCluster } from "./cluster.ts";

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

Deno.test("forwarded writes get their replies and apply once, whenever the leader crashes", async () => {
  for (let ms = 0; ms <= 40; ms += 4) {
    await withCluster(3, { electionMs: ELECTION_MS }, async (cluster) => {
      const { id: leader } = await cluster.leader();
      const followers = [1, 2, 3].filter((id) => id !== leader).map((id) => cluster.node(id));
      await cluster.clock.advance(500);
      cluster.network.set({ leastDelayMs: 10, mostDelayMs: 10 });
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
