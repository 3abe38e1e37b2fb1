// The cluster version rises once every member supports it, and a member below the minimum is refused.
import { assertEquals, assertStringIncludes } from "@std/assert";
import {
  FEATURE_VERSIONS,
  MIN_PEER_VERSION,
  SUPPORTED_VERSION,
} from "../../../effects/runtime/node/state/cluster_versions.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { counter, service, startCounters, versionAfterLostDisk } from "./members.ts";
import { type Member, MixedCluster, OLD, type StartMember } from "./mixed_cluster.ts";
import { CURRENT, disguisedAs } from "./release.ts";

const store: StartMember<Member> = ({ raft }, options) => raft.replicate(options, (sum: number) => sum, 0);

landingTest("a store skips the version in which a job of 0.17.0 would double its fence", async () => {
  await using cluster = new MixedCluster(disguisedAs(FEATURE_VERSIONS.fenceBase), 1);
  const [{ node }] = await cluster.start<Member>(store);
  assertEquals(node.status().clusterVersion, FEATURE_VERSIONS.fenceBase - 1);
});

landingTest("a cluster of this release rises to its version", async () => {
  for (const start of [store, counter, service]) {
    await using cluster = new MixedCluster(CURRENT, 1);
    const members = await cluster.start<Member>(start);
    const expected = SUPPORTED_VERSION;
    assertEquals(members.map(({ node }) => node.status().clusterVersion), [expected, expected, expected]);
  }
});

landingTest("the cluster version waits for the last old member, whoever leads", async () => {
  for (const leader of [1, OLD]) {
    await using cluster = new MixedCluster(disguisedAs(SUPPORTED_VERSION - 1), leader);
    const [{ node }] = await cluster.start(service);
    right(await cluster.run(node.propose(1)));
    await cluster.clock.advance(15_000);
    assertEquals(node.status().clusterVersion, SUPPORTED_VERSION - 1);
  }
});

landingTest(
  "the last old member can rejoin after losing its disk, because the cluster version waits for it",
  async () => {
    assertEquals(await versionAfterLostDisk(disguisedAs(SUPPORTED_VERSION - 1)), SUPPORTED_VERSION - 1);
  },
);

landingTest("the cluster version rises at once if that member returns upgraded", async () => {
  assertEquals(await versionAfterLostDisk(disguisedAs(SUPPORTED_VERSION - 1), CURRENT), SUPPORTED_VERSION);
});

landingTest("a peer below the minimum, or without a profile, is refused with the release to upgrade to", async () => {
  for (const version of [MIN_PEER_VERSION - 1, 1]) {
    await using cluster = new MixedCluster(CURRENT, 1);
    const [leader] = await startCounters(cluster);
    const events = leader.events()[Symbol.asyncIterator]();
    const { node } = await cluster.restart(OLD, counter, () => cluster.old = disguisedAs(version));
    assertEquals(left(await cluster.run(node.propose(1))).type, "Rejected");
    right(await cluster.run(leader.propose(1)));
    const { value } = await cluster.run(events.next());
    assertStringIncludes(value.message, `Node ${OLD} runs a release before 0.17.0, with cluster version ${version}`);
    assertStringIncludes(value.message, "Upgrade every node to 0.17.0 first");
    await events.return?.();
  }
});
