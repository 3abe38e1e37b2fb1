// Hosts found a cluster only all together. Afterwards, a majority is enough.
import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { HostCluster } from "./host_cluster.ts";

Deno.test("startHost: a new cluster waits for its last founder, and says so once", async () => {
  const warnings: string[] = [];
  await using cluster = new HostCluster([1, 2, 3], () => ({ onWarning: (text) => warnings.push(text) }));
  for (const id of [1, 2]) await cluster.start(id);
  await cluster.clock.advance(30_000);
  assertEquals([cluster.leader(), warnings.length], [undefined, 2]);
  assertMatch(warnings[0], /waits for node 3, because a new cluster needs all its first voters/);
  await cluster.start(3);
  right(await cluster.until(cluster.host(3).waitForLeader()));
});

Deno.test("startHost: empty hosts found no second cluster beside a host that has data", async () => {
  for (let seed = 1; seed <= times(50, 3); seed++) {
    await using cluster = new HostCluster([1, 2, 3], () => ({ onWarning() {} }), seed);
    cluster.keep = (write) =>
      JSON.parse(JSON.stringify(write, (key, value) => key === "storageIds" ? undefined : value));
    for (const id of [1, 2, 3]) await cluster.start(id);
    const { id } = right(await cluster.until(cluster.host(1).waitForLeader()));
    right(await cluster.until(cluster.host(id).propose("a")));
    cluster.isolated.add(id);
    for (const other of [1, 2, 3].filter((other) => other !== id)) {
      cluster.wipe(other);
      await cluster.start(other);
    }
    await cluster.clock.advance(10_000);
    assertEquals(cluster.leader(), undefined, `seed ${seed}`);
  }
});

Deno.test("startHost: a majority restarts and adds a host, also if its storages drop the ids", async () => {
  await using cluster = new HostCluster([1, 2, 3], () => ({ forward: true, onWarning() {} }));
  cluster.keep = (write) => JSON.parse(JSON.stringify(write, (key, value) => key === "storageIds" ? undefined : value));
  for (const id of [1, 2, 3]) await cluster.start(id);
  right(await cluster.until(cluster.host(1).propose("a")));
  await cluster.clock.advance(500);
  for (const id of [1, 2, 3]) cluster.crash(id);
  for (const id of [1, 2, 4]) await cluster.start(id);
  const { id } = right(await cluster.until(cluster.host(1).waitForLeader()));
  right(await cluster.until(cluster.host(id).read()));
  right(await cluster.until(cluster.host(id).changeMembers({ addLearners: [4] })));
  assertEquals(right(await cluster.until(cluster.host(4).read())), "a");
});

Deno.test("startHost: five founders elect a leader soon although a third of the messages is lost", async () => {
  for (let seed = 1; seed <= times(20, 3); seed++) {
    await using cluster = new HostCluster([1, 2, 3, 4, 5], () => ({ onWarning() {} }), seed);
    cluster.delaysOf = () => cluster.random.next() < 1 / 3 ? [] : [1];
    for (const id of cluster.voters) await cluster.start(id);
    await cluster.clock.runUntil(() => cluster.leader() !== undefined, 15_000);
    assertNotEquals(cluster.leader(), undefined, `seed ${seed}`);
  }
});
