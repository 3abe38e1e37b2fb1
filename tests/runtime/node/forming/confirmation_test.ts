// A removal succeeds only once the remaining voters can do without the removed node.
import { assertEquals, assertMatch } from "@std/assert";
import { left, right } from "../../../support/either.ts";
import { type Cluster, withCluster } from "../cluster.ts";

/** Has node `asked` remove node 4, and isolates node 1, the leader, at the moment at which it commits the change. */
async function removeAndLoseLeader(cluster: Cluster, asked: number, timeoutMs: number) {
  const leader = cluster.node(1);
  right(await cluster.waitFor(leader.transferLeadership(1, { timeoutMs: 20_000 })));
  await cluster.clock.advance(3_000);
  const { commit } = leader.status();
  const removal = cluster.node(asked).changeMembers({ remove: [4] }, { timeoutMs });
  while (leader.status().commit === commit) await cluster.clock.advance(0.25);
  cluster.isolate(1);
  return await cluster.waitFor(removal);
}

async function assertServesWithout4(cluster: Cluster): Promise<void> {
  await cluster.stop(4);
  await cluster.clock.advance(10_000);
  right(await cluster.waitFor(cluster.node(2).propose(1)));
}

Deno.test("a removal fails if only its leader knows that it is committed, and can be repeated", () =>
  withCluster(4, {}, async (cluster) => {
    const error = left(await removeAndLoseLeader(cluster, 1, 5_000));
    assertEquals(error.type, "Unknown");
    assertMatch(JSON.stringify(error), /Keep all nodes running, and repeat the change/);
    right(await cluster.waitFor(cluster.node(2).changeMembers({ remove: [4] })));
    await assertServesWithout4(cluster);
  }));

for (const asked of [2, 4]) {
  Deno.test(`the next leader confirms a removal for node ${asked}`, () =>
    withCluster(4, {}, async (cluster) => {
      assertEquals(right(await removeAndLoseLeader(cluster, asked, 30_000)).voters.toSorted(), [1, 2, 3]);
      await assertServesWithout4(cluster);
    }));
}

Deno.test("a leader that removes itself gets the confirmation from its successor", () =>
  withCluster(3, {}, async (cluster) => {
    const leader = cluster.node(1);
    right(await cluster.waitFor(leader.transferLeadership(1, { timeoutMs: 20_000 })));
    assertEquals(right(await cluster.waitFor(leader.changeMembers({ remove: [1, 2] }))).voters, [3]);
    await cluster.stop(1);
    await cluster.stop(2);
    right(await cluster.waitFor(cluster.node(3).propose(1)));
  }));
