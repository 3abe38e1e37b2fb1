// Each cause of `Overloaded` has its own message.
import { assertMatch } from "@std/assert";
import { SMALL_BATCHES } from "../host/forwarding_load.ts";
import { HostCluster } from "../host/host_cluster.ts";
import { withCluster } from "../runtime/node/cluster.ts";
import { left } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";

Deno.test("Overloaded: a leader names its limit, and a follower says that its leader has refused", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2], { forward: true, raft: { maxUncommittedSize: 5 } });
  cluster.delaysOf = ({ type }) => type === "Append" ? [] : [1];
  cluster.host(1).propose("first");
  await cluster.clock.advance(10);
  assertMatch(left(await cluster.until(cluster.host(1).propose("a"))).message, /would exceed raft.maxUncommittedSize/);
  assertMatch(left(await cluster.until(cluster.host(2).propose("a"))).message, /leader has refused the forwarded/);
});

Deno.test("Overloaded: a follower says that a command would have missed its deadline", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2], { forward: true, ...SMALL_BATCHES });
  cluster.delaysOf = () => [50];
  const results = Array.from({ length: 300 }, () => cluster.host(2).propose("a", { timeoutMs: 2_000 }));
  assertMatch(left(await cluster.until(results[250])).message, /more commands than it can forward/);
});

landingTest("Overloaded: a host names the number or the size of its waiting requests", async () => {
  await using cluster = await HostCluster.ledBy1([1]);
  const host = cluster.host(1);
  host.propose("x".repeat(2 ** 26 - 2));
  const tooLarge = host.propose("a");
  for (let i = 0; i < 100_000; i++) host.read();
  const tooMany = host.read();
  host.close();
  assertMatch(left(await tooLarge).message, /would exceed 64 MiB/);
  assertMatch(left(await tooMany).message, /Too many requests are waiting at this node: the limit is 100000/);
});

Deno.test("Overloaded: a node names maxWaiting, for writes and for reads", async () => {
  await withCluster(1, { maxWaiting: 1 }, async (cluster) => {
    const node = await cluster.leader();
    const requests = [node.propose(1), node.propose(1), node.read(null), node.read(null)];
    const [, write, , read] = await cluster.waitFor(Promise.all(requests));
    assertMatch(JSON.stringify(write), /The pending writes are at maxWaiting \(1\)/);
    assertMatch(JSON.stringify(read), /The pending reads are at maxWaiting \(1\)/);
  });
});
