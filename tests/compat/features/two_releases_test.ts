// Earlier releases from the Git history run beside the current code, with each of them leading.
import { assertEquals, assertLess, assertStringIncludes } from "@std/assert";
import {
  MIN_PEER_VERSION,
  MIN_RAISED_VERSION,
  SUPPORTED_VERSION,
  supports,
} from "../../../effects/runtime/node/state/cluster_versions.ts";
import type { ClusterMember } from "../../../effects/embedded/mod.ts";
import { startTieBreaker } from "../../../effects/embedded/replicate/tie_breaker.ts";
import { left, right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { freeAddresses } from "../../support/ports.ts";
import { Counter } from "../../runtime/node/counter.ts";
import { Pods } from "../../runtime/node/forming/pods.ts";
import { FOLDER } from "../../runtime/storage/opening.ts";
import { PREVIOUS_RELEASE, RELEASES } from "../releases.ts";
import { counter, service, startCounters, startRaftKv, versionAfterLostDisk } from "./members.ts";
import { IDS, MixedCluster, OLD, type StartMember } from "./mixed_cluster.ts";
import { CURRENT, loadRelease, type Release } from "./release.ts";
import { tempDirectory } from "../../support/directory.ts";

for (const { clusterVersion: version, commit } of Object.values(RELEASES)) {
  if (version < MIN_PEER_VERSION) continue;
  (commit === PREVIOUS_RELEASE ? landingTest : releaseTest)(
    `the release ${commit} shares a cluster with the current code`,
    async (t) => {
      const directory = tempDirectory();
      const old = await loadRelease(commit, version, directory);
      await t.step("RaftKV", () => shareRaftKv(old));
      await t.step("over TCP", () => shareOverTcp(old));
      await t.step("membership changes", () => changeMembers(old));
      if (version < SUPPORTED_VERSION) await t.step("the last old member is removed", () => removeOld(old));
      if (!supports(version, "erasure")) await t.step("no erasure", () => refuseErasure(old));
      await t.step("an upgraded member goes back", () => undoUpgrade(old));
      await t.step("a store gains a job", () => gainJob(old));
      await t.step("with a tie-breaker", () => rollOutBesideTieBreaker(old));
      await t.step("a deploy of ephemeral members", () => deployFrom(old));
      await t.step("the old member loses its disk", async () => {
        assertEquals(await versionAfterLostDisk(old), version);
      });
    },
  );
}

releaseTest("the newest release below the minimum is refused, and says why", async () => {
  const { clusterVersion, commit } = RELEASES["0.16.0"];
  const old = await loadRelease(commit, clusterVersion, tempDirectory());
  await using cluster = new MixedCluster(CURRENT, 1);
  const [leader] = await startCounters(cluster);
  const events = leader.events()[Symbol.asyncIterator]();
  await cluster.restart(OLD, counter, () => {
    cluster.disks.delete(OLD);
    cluster.old = old;
  });
  assertStringIncludes((await cluster.run(events.next())).value.message, "Upgrade every node to 0.17.0 first");
  await events.return?.();
});

/** The old member would stop at the entry. */
async function refuseErasure(old: Release): Promise<void> {
  await using cluster = new MixedCluster(old, 1);
  const [leader] = await startCounters(cluster);
  assertEquals(Object(left(await cluster.run(leader.erase()))).reason, "NotReleased");
  await cluster.assertHealthy();
}

async function shareRaftKv(old: Release): Promise<void> {
  for (const leader of [1, OLD]) {
    await using cluster = new MixedCluster(old, leader);
    const send = (await startRaftKv(cluster))();
    assertEquals([await send("SET a 1 EX 100"), await send("EVAL \"return redis.call('INCR','a')\" 0")], ["+OK", ":2"]);
    await cluster.assertHealthy();
  }
}

/** A leader of either release must neither fail the call nor delay it until its deadline. */
async function changeMembers(old: Release): Promise<void> {
  for (const leader of [1, OLD]) {
    await using cluster = new MixedCluster(old, leader);
    const nodes = await startCounters(cluster);
    const startedAt = cluster.clock.now();
    for (const node of nodes) {
      right(await cluster.run(node.changeMembers({ learners: new Map([[node.id + 3, `node-${node.id + 3}:1`]]) })));
    }
    assertEquals(right(await cluster.run(nodes[1].changeMembers({ remove: [2] }))).voters, [1, OLD]);
    assertLess(cluster.clock.now() - startedAt, 2_000);
    right(await cluster.run(nodes[0].propose(1)));
  }
}

/** The cluster version then rises, so the peers refuse the removed member if it still runs. */
async function removeOld(old: Release): Promise<void> {
  await using cluster = new MixedCluster(old, 1);
  const [leader] = await startCounters(cluster);
  const events = leader.events();
  const refusal = (async (): Promise<string> => {
    for await (const event of events) if (event.type === "PeerRefused") return event.message;
    return "";
  })();
  right(await cluster.run(leader.changeMembers({ remove: [OLD] })));
  assertStringIncludes(await cluster.run(refusal), "Node 3 was removed from the cluster");
}

/** While one member is old, the old release continues with the log and the snapshot that the current code has written. */
async function undoUpgrade(old: Release): Promise<void> {
  await using cluster = new MixedCluster(old, 1);
  const [upgraded] = await cluster.start(service);
  right(await cluster.run(upgraded.node.propose(1)));
  await cluster.run(upgraded.node.compact());
  right(await cluster.run(upgraded.node.propose(2)));
  const startOld: typeof service = (_, options) => {
    const storage = old.raft.fileStorage(FOLDER, { disk: cluster.disks.get(1), clock: cluster.clock });
    return service(old, { ...options, storage });
  };
  const { node } = await cluster.restart(1, startOld, () => {});
  assertEquals(right(await cluster.run(node.propose(4))), 7);
  await cluster.assertHealthy();
}

const sum = (total: number, by: number): number => total + by;

/** Neither a job nor a tie-breaker is gated, because an older leader must cooperate with them unknowingly. */
async function gainJob(old: Release): Promise<void> {
  await using cluster = new MixedCluster(old, OLD);
  const fences: number[] = [];
  const stores = await cluster.start(({ raft }, options) =>
    raft.replicate({ ...options, leaderPriority: options.id, integrityCheckMs: 1_000 }, sum, 0)
  );
  await cluster.restart(
    1,
    ({ raft }, options) =>
      raft.replicate({ ...options, integrityCheckMs: 1_000 }, sum, 0, (_signal, fence, store) => {
        fences.push(fence);
        return store.dispatch(5);
      }),
    () => {},
  );
  await cluster.clock.advance(15_000);
  assertEquals([fences.length, await cluster.run(stores[OLD - 1].dispatch(1))], [1, 6]);
  await cluster.assertHealthy(MIN_RAISED_VERSION);
}

/** Members of each release leave under a leader of the other, and as leaders. */
async function deployFrom(old: Release): Promise<void> {
  await using pods = new Pods();
  const former = await pods.add(3, old.raft);
  const added = await pods.add(5);
  for (
    const [leader, ...leavers] of [[former[0], added[0]], [added[1], added[1], former[0]], [added[2], former[1]], [
      former[2],
      former[2],
    ]]
  ) {
    await pods.lead(leader);
    assertLess(await pods.close(...leavers), 3_000);
    await pods.assertServes(added[4]);
  }
  await pods.assertVoters(added.slice(2));
}

async function rollOutBesideTieBreaker(old: Release): Promise<void> {
  await using cluster = new MixedCluster(old, OLD);
  const start = (appVersion: number): StartMember<ClusterMember> => ({ raft }, options) =>
    options.id === 1 ? startTieBreaker(options) : raft.replicate({ ...options, appVersion }, sum, 0);
  const [tieBreaker] = await cluster.start(start(0));
  await cluster.restart(OLD, start(1), () => {});
  await cluster.lead(OLD);
  await cluster.restart(2, start(1), () => {});
  await cluster.clock.advance(2_000);
  await cluster.assertHealthy(MIN_RAISED_VERSION);
  const { appVersion, leader } = tieBreaker.node.status();
  assertEquals([appVersion, leader?.id], [1, OLD]);
}

/** The scenarios share one simulated network. Here each release uses its own handshake, packets and snapshot streams. */
async function shareOverTcp(old: Release): Promise<void> {
  const addresses = freeAddresses(IDS.length);
  const cluster = Object.fromEntries(IDS.map((id, i) => [id, addresses[i]]));
  const releases = IDS.map((id) => id === OLD ? old : CURRENT);
  const storages = releases.map(({ raft }) => raft.memoryStorage());
  const patient = { timeoutMs: 60_000 };
  const start = (i: number) => {
    const { raft } = releases[i];
    return raft.startNode({
      ...{ id: IDS[i], cluster, storage: storages[i], stateMachine: new Counter(), logger: raft.silentLogger },
      transport: raft.tcpTransport({ listen: addresses[i] }),
      compaction: { entries: 10, keep: 0 },
      // A busy machine must not cause elections, which would leave the outcome of a write unknown.
      electionMs: 3_000,
    });
  };
  const nodes = await Promise.all(IDS.map((_, i) => start(i)));
  let total = 0;
  const add = async (i: number): Promise<void> => {
    assertEquals(right(await nodes[i].propose(1, { ...patient, idempotencyKey: `write ${total}` })), ++total);
  };
  try {
    for (const [leader, behind] of [[0, 2], [2, 0]]) {
      right(await nodes[leader].transferLeadership(IDS[leader], patient));
      for (const i of nodes.keys()) await add(i);
      await nodes[behind].close();
      for (let writes = 0; writes < 30; writes++) await add(1);
      await nodes[leader].compact();
      nodes[behind] = await start(behind);
      for (const node of nodes) assertEquals(right(await node.read(null, patient)), total);
    }
    assertEquals(nodes.map((node) => node.status().clusterVersion), IDS.map(() => old.version));
  } finally {
    await Promise.all(nodes.map((node) => node.close({ transferLeadership: false })));
  }
}
