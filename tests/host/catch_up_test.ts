// How a leader of `startHost` treats a follower that is far behind.
import { assert, assertEquals, assertMatch } from "@std/assert";
import { step } from "../../core/mod.ts";
import { right } from "../support/either.ts";
import { releaseTest } from "../support/tiers.ts";
import { COUNTER, HostCluster, TEXT_MACHINE, type TextOptions } from "./host_cluster.ts";
import { captureWarnings } from "./sole_host.ts";

/** Node 3 misses entries that the leader has compacted, and then needs `snapshotMs` for each snapshot. */
async function withFollowerBehind(snapshotMs: readonly number[], options: TextOptions = {}) {
  const cluster = await HostCluster.ledBy1([1, 2, 3], { snapshotEvery: 1, ...options });
  cluster.isolated.add(3);
  for (const command of "abc") right(await cluster.until(cluster.host(1).propose(command)));
  cluster.isolated.clear();
  cluster.delaysOf = ({ type }) => type === "InstallSnapshot" ? snapshotMs : [1];
  await cluster.clock.runUntil(() => snapshotsSent(cluster) > 0, 1_000);
  return cluster;
}

function snapshotsSent(cluster: HostCluster) {
  return cluster.sent.filter(({ type }) => type === "InstallSnapshot").length;
}

Deno.test("startHost: the leader keeps the entries after a sent snapshot until the follower has them", async () => {
  await using cluster = await withFollowerBehind([500]);
  const leader = cluster.host(1);
  for (const command of "defgh") right(await cluster.until(leader.propose(command)));
  assertEquals(leader.node.log.length, 5);
  await cluster.clock.advance(600);
  assertEquals([cluster.host(3).state, snapshotsSent(cluster)], ["abcdefgh", 1]);
  right(await cluster.until(leader.propose("i")));
  assertEquals(leader.node.log.length, 1);
});

releaseTest("startHost: beyond 64 MiB, the leader compacts, and resumes at the acknowledgement", async () => {
  await using cluster = await withFollowerBehind([4_000], { machine: COUNTER, tickMs: 1_000 });
  for (let i = 0; i < 5; i++) right(await cluster.until(cluster.host(1).propose("x".repeat(17 * 2 ** 20))));
  assertEquals(cluster.host(1).node.log.length, 1);
  cluster.delaysOf = () => [1];
  await cluster.clock.advance(6_000); // the deadline of that snapshot is at 10 s
  assertEquals(cluster.host(3).state, "8");
});

Deno.test("startHost: a large probe is repeated at doubling intervals, and a small one at every heartbeat", async () => {
  const copies = [];
  for (const command of ["x".repeat(5_000), "x"]) {
    await using cluster = await HostCluster.ledBy1();
    cluster.isolated.add(3);
    right(await cluster.until(cluster.host(1).propose(command)));
    await cluster.clock.advance(10);
    cluster.isolated.clear();
    cluster.sent.length = 0;
    cluster.delaysOf = ({ entries }) => entries?.length ? [] : [1];
    await cluster.clock.advance(3_000);
    copies.push(cluster.sent.filter(({ entries }) => entries?.length).length);
  }
  assertEquals(copies, [4, 30]);
});

Deno.test("startHost: a large snapshot is not repeated while heartbeats queue up behind it", async () => {
  const machine = { ...TEXT_MACHINE, initial: "x".repeat(5_000) };
  await using cluster = await withFollowerBehind([3_000], { machine, raft: { checkQuorum: false } });
  const arrival = cluster.clock.now() + 3_000;
  cluster.delaysOf = ({ to }) => [to === 3 ? Math.max(arrival - cluster.clock.now(), 1) : 1];
  cluster.writeMs = () => 300;
  await cluster.clock.advance(5_000);
  assertEquals([cluster.host(3).state.slice(5_000), snapshotsSent(cluster)], ["abc", 1]);
});

Deno.test("startHost: a lost large snapshot is repeated as soon with rare heartbeats", async () => {
  const machine = { ...TEXT_MACHINE, initial: "x".repeat(5_000) };
  await using cluster = await withFollowerBehind([], { machine, raft: { heartbeatTick: 5 } });
  await cluster.clock.advance(1_600);
  assertEquals(snapshotsSent(cluster), 2);
});

Deno.test("startHost: the reducer learns the outcome of each snapshot within an election timeout", async () => {
  const statuses: unknown[] = [];
  await using cluster = await withFollowerBehind([], {
    machine: { ...TEXT_MACHINE, initial: "x".repeat(5_000) },
    step: (node, message) => (message.type === "SnapshotStatus" && statuses.push(message), step(node, message)),
  });
  cluster.crash(3);
  await cluster.clock.advance(1_000);
  assertEquals(statuses, [{ type: "SnapshotStatus", peer: 3, arrived: false }]);
});

Deno.test("startHost: a snapshot that never arrives causes one warning, and a slow one none", async () => {
  using warnings = captureWarnings();
  await using slow = await withFollowerBehind([10_000]);
  await slow.clock.advance(20_000);
  assertEquals([slow.host(3).state, warnings], ["abc", []]);
  await using lost = await withFollowerBehind([]);
  await lost.clock.advance(40_000);
  assertEquals(warnings.length, 1);
  assertMatch(warnings[0], /node 1 hears from node 3, but its InstallSnapshot of \d{3} bytes/);
});

Deno.test("startHost: a follower that was down for its large snapshot gets another in time for a transfer", async () => {
  for (const [downMs, readsPerTick] of [[1_050, 0], [3_010, 0], [1_590, 5]]) {
    await using cluster = await withFollowerBehind([1], { machine: { ...TEXT_MACHINE, initial: "x".repeat(20_000) } });
    cluster.isolated.add(3);
    for (let ms = 0; ms < downMs + 400; ms += 100 / readsPerTick) cluster.clock.after(ms, () => cluster.host(1).read());
    await cluster.clock.advance(downMs);
    cluster.isolated.clear();
    const transfer = cluster.host(1).transferLeadership(3);
    assert(await cluster.clock.runUntil(() => cluster.host(3).state.endsWith("abc"), 350), `after ${downMs} ms`);
    right(await cluster.until(transfer));
  }
});

Deno.test("startHost: a snapshot is not repeated while it is stored, although the link has dropped heartbeats", async () => {
  const machine = { ...TEXT_MACHINE, initial: "x".repeat(5_000) };
  await using cluster = await withFollowerBehind([3_000], { machine });
  const arrival = cluster.clock.now() + 3_000;
  cluster.delaysOf = ({ to }) => to === 3 && cluster.clock.now() < arrival ? [] : [1];
  cluster.writeMs = (id) => id === 3 ? 1_500 : 1;
  await cluster.clock.advance(7_000);
  assertEquals([cluster.host(3).state.slice(5_000), snapshotsSent(cluster)], ["abc", 1]);
});

Deno.test("startHost: a slow snapshot causes no warning if its follower misses a few heartbeats", async () => {
  using warnings = captureWarnings();
  await using cluster = await withFollowerBehind([10_000], {
    machine: { ...TEXT_MACHINE, initial: "x".repeat(5_000) },
  });
  cluster.isolated.add(3);
  await cluster.clock.advance(300);
  cluster.isolated.clear();
  right(await cluster.until(cluster.host(1).propose("d")));
  await cluster.clock.advance(11_000);
  assertEquals([cluster.host(3).state.slice(5_000), warnings], ["abcd", []]);
});
