// Hosts elect a leader even if a write takes longer than an election timeout.
import { assertEquals, assertLess } from "@std/assert";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { HostCluster } from "./host_cluster.ts";

/** Loses the leader, and returns the milliseconds until another one has committed an entry. */
async function failOver(cluster: HostCluster, limitMs: number): Promise<number> {
  const { id, node: { term } } = cluster.leader()!;
  const start = cluster.clock.now();
  cluster.isolated.add(id);
  const hasSuccessor = (): boolean =>
    [...cluster.running.values()].some(({ node }) => node.log.termAt(node.commit) > term);
  await cluster.clock.runUntil(hasSuccessor, limitMs);
  assertEquals(hasSuccessor(), true, `no leader after ${limitMs} ms`);
  cluster.isolated.clear();
  return cluster.clock.now() - start;
}

landingTest("startHost elects a leader on slow disks, and is fast again once they are", async () => {
  for (let seed = 1; seed <= times(240, 8); seed++) {
    const voters = seed % 4 < 2 ? [1, 2, 3] : [1, 2, 3, 4, 5];
    const writeMs = [1_200, 2_500, 8_000][seed % 3];
    const options = { raft: { preVote: seed % 5 > 0 }, onWarning() {} };
    await using cluster = new HostCluster(voters, () => options, seed);
    for (const id of voters) await cluster.start(id);
    await cluster.clock.advance(10_000);
    // With odd seeds, only as many disks are slow as it takes to delay every election.
    const others = voters.filter((id) => id !== cluster.leader()?.id);
    const slow = seed % 2 === 0 ? voters : others.slice(others.length / 2);
    cluster.writeMs = (id) => slow.includes(id) ? writeMs : 1;
    // Without a pre-vote, nodes that time out during each other's writes split their votes more often.
    await failOver(cluster, (options.raft.preVote ? 20 : 60) * writeMs).catch((cause) =>
      Promise.reject(new Error(`seed ${seed}`, { cause }))
    );

    cluster.writeMs = () => 1;
    await cluster.clock.advance(writeMs + 10_000);
    right(await cluster.until(cluster.leader()!.propose("x")));
    await cluster.clock.advance(200);
    assertLess(await failOver(cluster, 20_000), 8_000, `seed ${seed}`);
  }
});
