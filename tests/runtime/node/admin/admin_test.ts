// Transfers and demotions while other members are silent or apply slowly.
import { assertEquals, assertLess, assertObjectMatch } from "@std/assert";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { left, right } from "../../../support/either.ts";
import { landingTest } from "../../../support/tiers.ts";
import { type Cluster, type Wishes, withCluster } from "../cluster.ts";

const LONG = { electionMs: 30_000, heartbeatMs: 1_000 };
const DEMOTION = { learners: new Map([[1, "node-1"]]) };

/** Node 1 leads. */
function clusterTest(name: string, wishes: Wishes, test: (cluster: Cluster) => Promise<void>): void {
  landingTest(name, () =>
    withCluster(3, wishes, async (cluster) => {
      right(await cluster.waitFor(cluster.node(1).transferLeadership(1, { timeoutMs: 200_000 })));
      await cluster.clock.advance(1_500);
      await test(cluster);
    }));
}

async function assertServes(cluster: Cluster, id: number): Promise<void> {
  const startedAt = cluster.clock.now();
  right(await cluster.waitFor(cluster.node(id).propose(1)));
  assertLess(cluster.clock.now() - startedAt, 100);
}

for (const asked of [1, 2]) {
  clusterTest(`the leader works until its target returns, if node ${asked} is asked`, LONG, async (cluster) => {
    let isWorking = false;
    void cluster.node(1).whileLeader(async (signal) => {
      isWorking = true;
      await wait(100_000, cluster.clock, signal);
      isWorking = false;
    });
    await cluster.stop(3);
    const outcome = cluster.node(asked).transferLeadership(3, { timeoutMs: 20_000 });
    await cluster.clock.advance(12_000);
    await assertServes(cluster, 2);
    assertEquals(isWorking, true);
    await cluster.start(3, LONG);
    assertEquals(right(await cluster.waitFor(outcome)), 3);
  });
}

clusterTest(
  "a transfer to a silent voter never starts after an election timeout, or once it was replaced",
  LONG,
  async (cluster) => {
    const leader = cluster.node(1);
    for (const end of ["timeout", "replacement"]) {
      cluster.isolate(3);
      const outcome = leader.transferLeadership(3);
      assertObjectMatch(left(await cluster.waitFor(leader.transferLeadership(3))), { reason: "AlreadyTransferring" });
      if (end === "replacement") void leader.transferLeadership(1);
      const error = left(await cluster.waitFor(outcome));
      assertObjectMatch(error, end === "replacement" ? { reason: "TransferReplaced" } : { type: "Timeout" });
      if (end === "timeout") await cluster.clock.advance(25_000);
      cluster.network.healAll();
      await cluster.clock.advance(3_000);
      assertEquals(leader.status().role, "leader", end);
    }
  },
);

for (
  const [what, options] of [["an abort", { signal: AbortSignal.abort() }], ["a timeout", { timeoutMs: 10 }]] as const
) {
  clusterTest(`${what} ends only the wait for a transfer`, {}, async (cluster) => {
    cluster.network.set({ minDelayMs: 90, maxDelayMs: 90 });
    assertEquals(left(await cluster.waitFor(cluster.node(1).transferLeadership(3, options))).type, "Timeout");
    await cluster.clock.advance(2_000);
    assertEquals(cluster.node(3).status().role, "leader");
  });
}

clusterTest("a transfer starts although its caller keeps giving up and asking again", {}, async (cluster) => {
  cluster.network.set({ minDelayMs: 40, maxDelayMs: 40 });
  for (let attempt = 0; attempt < 10; attempt++) {
    void cluster.node(1).transferLeadership(3, { signal: AbortSignal.abort() });
    await cluster.clock.advance(60);
  }
  assertEquals(cluster.node(3).status().role, "leader");
});

for (const isSilent of [false, true]) {
  const name = `a leader that closes during a poll ${isSilent ? "avoids a silent" : "keeps its"} target`;
  clusterTest(name, LONG, async (cluster) => {
    cluster.network.set({ minDelayMs: 10, maxDelayMs: 10 });
    if (isSilent) cluster.isolate(3);
    await cluster.clock.advance(5_000);
    const outcome = cluster.node(1).transferLeadership(3);
    await cluster.clock.advance(5);
    await cluster.waitFor(cluster.node(1).close());
    await cluster.clock.advance(1_000);
    assertEquals(cluster.node(isSilent ? 2 : 3).status().role, "leader");
    if (isSilent) assertObjectMatch(left(await outcome), { reason: "TransferReplaced" });
    else assertEquals(right(await outcome), 3);
  });
}

// Without a target, node 1 chooses node 2.
for (
  const [first, second, outcomes] of [
    [undefined, 2, [2, 2]],
    [2, undefined, [2, 2]],
    [undefined, 3, ["TransferReplaced", 3]],
    [3, undefined, ["TransferReplaced", 2]],
    [undefined, 1, ["TransferReplaced", 1]],
  ] as const
) {
  const name = `a transfer to ${first ?? "any voter"} that is followed by one to ${second ?? "any voter"}`;
  clusterTest(`${name} gives ${outcomes[0]}`, {}, async (cluster) => {
    cluster.network.set({ minDelayMs: 10, maxDelayMs: 10 });
    const results = await cluster.waitFor(
      Promise.all([first, second].map((to) => cluster.node(1).transferLeadership(to))),
    );
    assertEquals(results.map((result) => result._tag === "Right" ? result.right : Object(result.left).reason), [
      ...outcomes,
    ]);
  });
}

clusterTest("two requests for the same successor fail together", {}, async (cluster) => {
  cluster.isolate(2);
  const outcomes = [undefined, 2].map((to) => cluster.node(1).transferLeadership(to, { timeoutMs: 60_000 }));
  for (const outcome of outcomes) {
    assertObjectMatch(left(await cluster.waitFor(outcome)), { reason: "TransferTimedOut" });
  }
});

// In 0.11.0, a transfer lasted for an election timeout, whatever the timeouts of its callers were.
for (const [asked, repeats] of [[1, 0], [1, 1], [2, 0], [2, 1]]) {
  const name = `a transfer outlasts its timeout, if node ${asked} is asked ${repeats === 0 ? "once" : "twice"}`;
  clusterTest(name, LONG, async (cluster) => {
    const transfer = async () => left(await cluster.waitFor(cluster.node(asked).transferLeadership(3)));
    await cluster.stop(3);
    assertEquals((await transfer()).type, asked === 1 ? "Timeout" : "Unknown");
    if (repeats > 0) assertObjectMatch(await transfer(), { reason: "AlreadyTransferring" });
    await cluster.clock.advance(11_000);
    await assertServes(cluster, 2);
    await cluster.start(3, LONG);
    await cluster.clock.advance(5_000);
    assertEquals(cluster.node(3).status().role, "leader");
  });
}

// Each timeout is enough for the transfer, as it was in 0.11.0, but not for a poll as well.
for (const [asked, timeoutMs] of [[1, 500], [2, 700]]) {
  clusterTest(`node ${asked} transfers within ${timeoutMs} ms on slow links`, {}, async (cluster) => {
    cluster.network.set({ minDelayMs: 100, maxDelayMs: 100 });
    assertEquals(right(await cluster.waitFor(cluster.node(asked).transferLeadership(3, { timeoutMs }))), 3);
  });
}

clusterTest(
  "a higher priority attracts leadership only while its voter is heard",
  { ...LONG, leaderPriority: 1 },
  async (cluster) => {
    await cluster.clock.advance(160_000);
    cluster.isolate(2);
    await cluster.clock.advance(5_000);
    cluster.node(1).setLeaderPriority(0);
    await cluster.clock.advance(3_000);
    await assertServes(cluster, 1);
    assertEquals(cluster.node(3).status().role, "leader");
  },
);

for (const applyMs of [500, 4_000, 20_000]) {
  clusterTest(`a leader is demoted while its followers take ${applyMs} ms to apply`, {}, async (cluster) => {
    for (const counter of [cluster.counter(2), cluster.counter(3)]) {
      const apply = counter.apply.bind(counter);
      counter.apply = (batch) => wait(batch.commands.length * applyMs, cluster.clock).then(() => apply(batch));
    }
    right(await cluster.waitFor(cluster.node(1).propose(1)));
    assertEquals(right(await cluster.waitFor(cluster.node(1).changeMembers(DEMOTION))).learners, [1]);
  });
}

clusterTest("a leader finds its successor if the follower that was asked cannot", LONG, async (cluster) => {
  cluster.network.setFilter((from, to, { type }) => type === "Message" || from === 1 || to === 1);
  assertEquals(right(await cluster.waitFor(cluster.node(2).changeMembers(DEMOTION, { timeoutMs: 10_000 }))).learners, [
    1,
  ]);
  await assertServes(cluster, 1);
});

clusterTest("a demotion whose new voter never starts does not move leadership", {}, async (cluster) => {
  const { term } = cluster.node(1).status();
  for (const asked of [2, 1]) {
    left(await cluster.waitFor(cluster.node(asked).changeMembers({ ...DEMOTION, add: new Map([[4, "node-4"]]) })));
    assertEquals(cluster.node(1).status().term, term);
  }
});

clusterTest("overlapping attempts propose a change once", {}, async (cluster) => {
  const leader = cluster.node(1);
  const events = Array.fromAsync(leader.events());
  const attempts = [1, 2].map(() => leader.changeMembers({ add: new Map([[4, "node-4"]]) }));
  await cluster.start(4, { join: true });
  (await cluster.waitFor(Promise.all(attempts))).forEach((outcome) => right(outcome));
  await cluster.stop(1);
  const learners = (await events).flatMap((event) =>
    event.type === "MembershipChanged" ? [event.configuration.learners] : []
  );
  assertEquals(learners, [[4], []]);
});
