// A change of the voters that would stop the cluster waits instead.
import { assertEquals } from "@std/assert";
import { left, right } from "../support/either.ts";
import { HostCluster } from "./host_cluster.ts";

Deno.test("startHost: a new voter that the quorum needs stays a learner until it runs", async () => {
  await using cluster = await HostCluster.ledBy1([1]);
  const host = cluster.host(1);
  assertEquals(left(await cluster.until(host.changeMembers({ addVoters: [2] }))).type, "Timeout");
  assertEquals([host.node.configuration.voters, host.node.configuration.learners], [[1], [2]]);
  right(await cluster.until(host.propose("a")));
  await cluster.start(2);
  assertEquals(right(await cluster.until(host.changeMembers({ addVoters: [2] }))).voters, [1, 2]);
});

Deno.test("startHost: new voters that run are added by one request, also if they are the majority", async () => {
  await using cluster = await HostCluster.ledBy1([1]);
  for (const id of [2, 3]) await cluster.start(id);
  assertEquals(right(await cluster.until(cluster.host(1).changeMembers({ addVoters: [2, 3] }))).voters, [1, 2, 3]);
});

Deno.test("startHost: a voter is not removed while the rest lacks a running majority", async () => {
  await using cluster = await HostCluster.ledBy1();
  cluster.crash(3);
  await cluster.clock.advance(1_000);
  const { mayTakeEffect, type } = left(await cluster.until(cluster.host(1).changeMembers({ remove: [2] })));
  assertEquals([type, mayTakeEffect], ["Timeout", false]);
  right(await cluster.until(cluster.host(1).propose("a")));
});
