/** Diagnoses faults in a simulated cluster from its nodes' reports. */
import { assertEquals, assertMatch } from "@std/assert";
import { adviseCollected, diagnoseCollected } from "../../../effects/runtime/diagnosis/fetch_reports.ts";
import type { NoReportReason } from "../../../effects/runtime/diagnosis/node_observations.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { Observer } from "../../../effects/testing/sim/observe/observer.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { FaultyCluster } from "./faulty_cluster.ts";

/** Injects a fault and returns the members that send no report afterwards. */
type Incident = (
  world: FaultyCluster,
  nodes: { readonly leader: number; readonly follower: number },
) => Promise<Readonly<Record<number, NoReportReason>> | void>;

const TIME = String.raw`[\d:]+\.\d`;

/** Each incident with its expected findings: `L` is the leader, `F` the follower, `@` a time. */
const SHORT: Readonly<Record<string, readonly [Incident, ...expected: readonly string[]]>> = {
  "a paused leader": [
    async (world, { leader }) => {
      await world.pause(leader, 4_000);
      await world.pass(3_000);
    },
    `Writes waited .*\\. Leader L stalled from @ to @ \\(4.\\d s\\)\\. Node \\d was elected at @\\.`,
  ],
  "a power cut, whose start no node saw": [
    async (world) => {
      for (const id of [1, 2, 3]) world.kill(id);
      await world.pass(25_000);
      for (const id of [1, 2, 3]) await world.start(id).then(() => world.pass(200));
      await world.pass(4_000);
    },
    ".*Nodes 1, 2 and 3 crashed and were down for an unknown time, until @\\..*",
  ],
  "a node that was already down when its peers restarted": [
    async (world) => {
      for (const id of [1, 2, 3]) world.kill(id);
      await world.pass(25_000);
      for (const id of [1, 2]) await world.start(id);
      await world.pass(12_000);
      return { 3: "refused" };
    },
    ".*Nodes 1 and 2 crashed and were down for an unknown time, until @\\..*",
    ".*Node 3 has been down since an unknown time before @\\..*",
  ],
  "a lost majority": [
    async (world, { follower, leader }) => {
      world.kill(follower);
      await world.pass(3_000);
      world.kill(leader);
      await world.pass(9_000);
      return { [follower]: "refused", [leader]: "refused" };
    },
    "Node F has been down since @\\.",
    "No quorum: nodes \\d and \\d unavailable; writes waited .*; requests failed.* Leader L has been down since @\\.",
    "The cluster has had no leader since @\\.",
  ],
  "a lasting partition soon after a pause": [
    async (world, { follower }) => {
      await world.pause(follower, 1_500);
      await world.pass(6_000);
      world.cluster.isolate(follower);
      await world.pass(8_000);
    },
    ".*Node F stalled from @ to @ .*",
    ".*Connectivity between node F and .* has been lost since @\\.",
  ],
  "a restart, which is over as soon as the node is heard again": [
    async (world, { follower }) => {
      world.kill(follower);
      await world.pass(2_000);
      await world.start(follower);
      await world.pass(700);
      const open = world.reports().flatMap(({ observations }) => observations).filter(({ to }) => to === null);
      assertEquals(open.filter(({ type }) => type === "Unreachable"), []);
    },
    "Node F crashed and was down from @ to @ \\(2.\\d s\\)\\.",
  ],
  "a winner that transfers leadership at once, as a tie-breaker does": [
    async (world, { leader }) => {
      world.kill(leader);
      const winner = await world.cluster.leader();
      await world.cluster.waitFor(winner.transferLeadership(6 - leader - winner.id));
      await world.pass(4_000);
      return { [leader]: "refused" };
    },
    ".*Leader L has been down since @\\. Node \\d was elected at @; node \\d was elected at @\\. .*was requested.*",
  ],
  "a dead leader that a restarted node has never reached": [
    async (world, { follower, leader }) => {
      world.kill(follower);
      await world.pass(2_000);
      world.kill(leader);
      await world.start(follower);
      await world.pass(4_000);
      return { [leader]: "refused" };
    },
    "Node F crashed and was down from @ to @ .*",
    ".*Leader L has been down since @\\. Node \\d was elected at @\\.",
  ],
  "a former leader that fails some time after its transfer": [
    async (world, { follower, leader }) => {
      // The third node ticks between the last message of the old leader and the first one of the new leader.
      world.cluster.network.set({ minDelayMs: 90, maxDelayMs: 90 });
      await world.cluster.waitFor(world.cluster.node(leader).transferLeadership(follower));
      world.cluster.network.set({ minDelayMs: 1, maxDelayMs: 1 });
      await world.pass(6_000);
      world.kill(leader);
      await world.pass(2_000);
      await world.start(leader);
      await world.pass(2_000);
    },
    ".*Leader L transferred leadership to node F at @ for the recorded reason .*",
    "Node L crashed and was down from @ to @ \\([23].\\d s\\)\\.",
  ],
  "a throttled leader": [
    async (world, { leader }) => {
      for (let i = 0; i < 20; i++) {
        await world.pause(leader, 300);
        await world.pass(40);
      }
    },
    ".*Leader L has stalled \\d+ times since @: .*short of CPU\\.",
  ],
  "a quorum lost to a crash and a pause": [
    async (world, { follower, leader }) => {
      world.kill(6 - follower - leader);
      await world.pass(3_000);
      await world.pause(follower, 6_000);
      await world.pass(6_000);
      return { [6 - follower - leader]: "refused" };
    },
    "Node \\d has been down since @\\.",
    "No quorum: .* Node F stalled from @ to @ .*",
  ],
  "slow writes without blaming an unrelated dead follower": [
    async (world, { follower }) => {
      world.kill(follower);
      await world.pass(3_000);
      for (const id of [1, 2, 3]) world.machine(id).syncMs = [190, 190];
      world.cluster.network.set({ minDelayMs: 90, maxDelayMs: 90 });
      await world.pass(8_000);
      return { [follower]: "refused" };
    },
    "Node F has been down since @\\.",
    "Writes through node \\d have been slow since @: .* Cause unknown\\.",
    "Writes through node \\d have been slow since @: .* Cause unknown\\.",
  ],
};

const LONG: typeof SHORT = {
  "nothing": [(world) => world.pass(60_000)],
  "a paused follower": [
    async (world, { follower }) => {
      await world.pause(follower, 4_000);
      await world.pass(20_000);
    },
    "(Writes waited up to 4.0 s\\. )?Node F stalled from @ to @ \\(4.0 s\\)\\.",
  ],
  "a slow disk of the leader": [
    async (world, { leader }) => {
      world.machine(leader).syncMs = [3_000, 3_000];
      await world.pass(20_000);
      world.machine(leader).syncMs = [0, 0];
      await world.pass(20_000);
    },
    "Writes waited .* The disk of leader L was slow from @ to @ \\(.*\\): an fsync took up to 3.0 s\\..*",
  ],
  "a leader that is cut off": [
    async (world, { leader }) => {
      world.cluster.isolate(leader);
      await world.pass(8_000);
      world.cluster.network.healAll();
      await world.pass(20_000);
    },
    "Writes waited .* Connectivity between node L and nodes \\d and \\d was lost from @ to @ \\([78].\\d s\\)\\. Node \\d was elected at @\\.",
  ],
  "a crash of the leader": [
    async (world, { leader }) => {
      world.kill(leader);
      await world.pass(3_000);
      await world.start(leader);
      await world.pass(20_000);
    },
    "Writes waited .* Leader L crashed and was down from @ to @ \\(3.\\d s\\)\\. Node \\d was elected at @\\.",
  ],
  "crashes again and again": [
    async (world, { follower }) => {
      for (let i = 0; i < 6; i++) {
        world.kill(follower);
        await world.pass(3_000);
        await world.start(follower);
        await world.pass(2_000);
      }
    },
    "Node F crashed 6 times from @ to @ \\(28.0 s\\), and was started again each time\\.",
  ],
  "a quorum that has returned while a node is still down": [
    async (world, { follower, leader }) => {
      const other = 6 - follower - leader;
      world.kill(other);
      await world.pass(500);
      world.kill(follower);
      await world.pass(6_000);
      await world.start(other);
      await world.pass(6_000);
      return { [follower]: "refused" };
    },
    "(?!.*No quorum).*Node \\d crashed and was down from @ to @.*",
    "The quorum was lost until @, with nodes . and . unavailable.*Node F has been down since @.*",
  ],
  "a rolling restart": [
    async (world) => {
      for (const id of [1, 2, 3]) {
        await world.stop(id);
        await world.pass(1_000);
        await world.start(id);
        await world.pass(5_000);
      }
    },
    "In a rolling restart, nodes 1, 2 and 3 were each shut down gracefully and started again from @ to @ \\(1\\d.\\d s\\)\\. Node \\d was elected at @.*\\.",
  ],
  "a leadership transfer": [
    async (world, { follower, leader }) => {
      await world.cluster.waitFor(world.cluster.node(leader).transferLeadership(follower));
      await world.pass(20_000);
    },
    "Leader L transferred leadership to node F at @ for the recorded reason .a transfer was requested.*",
  ],
  "a leader that is still paused": [
    async (world, { leader }) => {
      world.machine(leader).gate.freeze();
      await world.pass(8_000);
      world.cluster.nodes.delete(leader);
      return { [leader]: "mute" };
    },
    "Writes waited .* Leader L has stalled since @\\. Node \\d was elected at @\\.",
  ],
  "a slow link": [
    async (world, { follower, leader }) => {
      for (const [from, to] of [[follower, leader], [leader, follower]]) {
        world.cluster.network.set({ minDelayMs: 400, maxDelayMs: 400 }, { from, to });
      }
      await world.pass(40_000);
    },
    ".*Messages between node \\d and node \\d have been slow since @: up to 4\\d\\d ms\\..*",
  ],
  "repeated stalls": [
    async (world, { leader }) => {
      for (let i = 0; i < 5; i++) {
        await world.pause(leader, 700);
        await world.pass(500);
      }
      await world.pass(10_000);
    },
    ".*Leader L stalled 5 times from @ to @ \\(5.\\d s\\).*",
  ],
  "an old copy of data": [
    async (world, { follower }) => {
      const old = world.machine(follower).disk.crash(seededRandom(1));
      await world.pass(3_000);
      world.kill(follower);
      world.machine(follower).replaceDisk(old);
      // The invariants do not hold for a node that has forgotten its promises.
      world.machine(follower).observer = new Observer({ checks: [], cluster: { hosts: [] }, fail() {} });
      await world.start(follower);
      await world.pass(15_000);
    },
    ".*Node F has run on old data since @\\..*",
  ],
  "a wrong clock": [
    async (world, { follower }) => {
      world.machine(follower).clockErrorMs = 5_000;
      await world.pass(30_000);
    },
    "The clock of node F has been wrong since @: it is 5.0 s ahead\\.",
  ],
};

for (const [what, [inject, ...expected]] of Object.entries(SHORT)) {
  landingTest(`diagnoses ${what}`, diagnoses(inject, expected));
}
for (const [what, [inject, ...expected]] of Object.entries(LONG)) {
  releaseTest(`diagnoses ${what}`, diagnoses(inject, expected));
}

function diagnoses(inject: Incident, expected: readonly string[]): () => Promise<void> {
  return async () => {
    const world = await FaultyCluster.started();
    const { id: leader } = await world.cluster.leader();
    const follower = leader === 1 ? 2 : 1;
    const silent = await inject(world, { leader, follower }) ?? {};
    const findings = world.findings(new Map(Object.entries(silent).map(([id, how]) => [Number(id), how])));
    assertEquals(findings.length, expected.length, findings.join("\n"));
    expected.forEach((pattern, i) => {
      const filled = pattern.replaceAll("@", TIME).replaceAll("L ", `${leader} `).replaceAll("F ", `${follower} `);
      assertMatch(findings[i], new RegExp(`^${filled}$`));
    });
    await world.close();
  };
}

landingTest("a node that restarts alone reports its missing peers at once, with a next step", async () => {
  const world = await FaultyCluster.started();
  for (const id of [1, 2, 3]) world.kill(id);
  await world.start(1);
  await world.pass(500);
  const adviceIf = (silence: NoReportReason): string => {
    const unanswered = [2, 3].map((id) => ({ id, address: `node-${id}`, why: "", silence, isRefused: false }));
    const answers = { reports: world.reports(), unanswered };
    return adviseCollected(diagnoseCollected(answers), answers).join("\n");
  };
  assertMatch(adviceIf("refused"), /^Start nodes 2 and 3\./);
  assertMatch(adviceIf("lost"), /^Check the process and the network of nodes 2 and 3/);
  await world.close();
});
