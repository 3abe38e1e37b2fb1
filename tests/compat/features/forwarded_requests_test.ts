// A follower retries administrative requests with a leader of this release, and with one of 0.17.0.
import { assertEquals } from "@std/assert";
import { isConfChange } from "../../../core/entry.ts";
import type { CounterNode } from "../../runtime/node/cluster.ts";
import { Counter } from "../../runtime/node/counter.ts";
import { tempDirectory } from "../../support/directory.ts";
import { left, right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { RELEASES } from "../releases.ts";
import { startCounters } from "./members.ts";
import { IDS, MixedCluster, OLD } from "./mixed_cluster.ts";
import { CURRENT, loadRelease, type Release } from "./release.ts";

const PATIENT = { timeoutMs: 60_000 };
const at = (id: number): Map<number, string> => new Map([[id, `node-${id}:1`]]);

/** For half a second, loses the requests of member 1 or the responses to them. */
function lose({ clock, network }: MixedCluster, type: "Request" | "Response"): void {
  network.setFilter((from, to, parcel) => parcel.type !== type || (type === "Request" ? from : to) !== 1);
  clock.after(500, () => network.setFilter(() => true));
}

function changesAfter(index: number, { entries }: MixedCluster): number {
  return new Set(entries.filter((entry) => isConfChange(entry) && entry.index > index).map(({ index }) => index)).size;
}

function join(cluster: MixedCluster): Promise<CounterNode> {
  const { raft } = CURRENT;
  return cluster.run(raft.startNode({
    ...{ id: 4, join: true, cluster: new Map(IDS.flatMap((id) => [...at(id)])), stateMachine: new Counter() },
    ...{ clock: cluster.clock, random: raft.seededRandom(4), logger: raft.silentLogger },
    ...{ storage: raft.memoryStorage(), transport: cluster.network.transport("node-4:1") },
  }));
}

const SCENARIOS: Record<string, (cluster: MixedCluster, nodes: readonly CounterNode[]) => Promise<void>> = {
  async "a replacement outlasts the leader's own timeout"(cluster, [asked, , leader]) {
    const { commit } = leader.status();
    const outcome = asked.changeMembers({ add: at(4), remove: [2] }, PATIENT);
    await cluster.clock.advance(12_000);
    assertEquals(changesAfter(commit, cluster), 1, "the learner is added once");
    const newcomer = await join(cluster);
    assertEquals(right(await cluster.run(outcome)).voters, [1, OLD, 4]);
    await cluster.run(newcomer.close());
  },
  async "a change is applied once if its request or its answer is lost"(cluster, [asked, , leader]) {
    for (const [id, type] of [[4, "Request"], [5, "Response"]] as const) {
      const { commit } = leader.status();
      lose(cluster, type);
      assertEquals(right(await cluster.run(asked.changeMembers({ learners: at(id) }, PATIENT))).learners.at(-1), id);
      assertEquals(changesAfter(commit, cluster), 1);
    }
  },
  async "a retry does not repeat a change that was undone meanwhile"(cluster, [asked, , leader]) {
    lose(cluster, "Response");
    const outcome = asked.changeMembers({ learners: at(2) }, PATIENT);
    await cluster.clock.advance(1_000);
    assertEquals(leader.status().configuration.learners, [2]);
    right(await cluster.run(leader.changeMembers({ promote: [2] })));
    assertEquals(left(await cluster.run(outcome)).type, "Unknown");
    assertEquals(leader.status().configuration.voters, IDS);
  },
  async "a lagging follower does not take an earlier change for its own"(cluster, [asked, , leader]) {
    const newcomer = await join(cluster);
    right(await cluster.run(leader.changeMembers({ add: at(4) }, PATIENT)));
    cluster.network.setFilter((_, to, parcel) =>
      to !== 1 || parcel.type !== "Message" || parcel.message.type !== "Append"
    );
    right(await cluster.run(leader.changeMembers({ learners: at(2) })));
    right(await cluster.run(leader.changeMembers({ promote: [2] })));
    lose(cluster, "Request");
    const outcome = await cluster.run(asked.changeMembers({ learners: at(2) }, PATIENT));
    await cluster.run(newcomer.close());
    assertEquals(leader.status().configuration.learners, []);
    assertEquals(left(outcome).type, "Unknown");
  },
  async "a rejection after an unanswered attempt is unknown"(cluster, [asked]) {
    assertEquals(left(await cluster.run(asked.changeMembers({ promote: [9] }, PATIENT))).type, "Rejected");
    lose(cluster, "Response");
    assertEquals(left(await cluster.run(asked.changeMembers({ promote: [9] }, PATIENT))).type, "Unknown");
  },
  async "a change reaches the successor of a silent leader"(cluster, [asked]) {
    cluster.network.partition([[1, 2]]);
    assertEquals(right(await cluster.run(asked.changeMembers({ learners: at(4) }, PATIENT))).learners, [4]);
  },
  async "leadership moves once if a request or its answer is lost"(cluster, [asked]) {
    for (const type of ["Request", "Response"] as const) {
      await cluster.lead(OLD);
      const { term } = asked.status();
      lose(cluster, type);
      const successor = right(await cluster.run(asked.transferLeadership(undefined, PATIENT)));
      assertEquals([asked.status().leader?.id, asked.status().term], [successor, term + 1]);
    }
  },
  async "a refused demotion does not move leadership"(cluster, [asked]) {
    const { term } = asked.status();
    cluster.network.partition([[1, OLD]]);
    assertEquals(left(await cluster.run(asked.changeMembers({ learners: at(OLD) }, PATIENT))).type, "Rejected");
    assertEquals(asked.status().term, term);
  },
};

async function runScenarios(t: Deno.TestContext, release: Release): Promise<void> {
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    await t.step(name, async () => {
      await using cluster = new MixedCluster(release, OLD);
      await scenario(cluster, await startCounters(cluster));
    });
  }
}

landingTest("a follower retries with a leader of this release", (t) => runScenarios(t, CURRENT));

releaseTest("a follower retries with a leader of 0.17.0", async (t) => {
  const { clusterVersion, commit } = RELEASES["0.17.0"];
  await runScenarios(t, await loadRelease(commit, clusterVersion, tempDirectory()));
});
