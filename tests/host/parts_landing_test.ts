// The option `maxMessageBytes` on slow and faulty links. core/host/parts/protocol.ts has the rules that these tests cite.
import { assert, assertEquals, assertGreater, assertLess, assertLessOrEqual } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { checkLog, recordLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { COUNTER, HostCluster, TEXT_MACHINE, type TextOptions } from "./host_cluster.ts";
import { connect, type LinkOptions } from "./links.ts";

/** Any warning stops the host, and so fails the test. */
const HEALTHY: TextOptions = { maxMessageBytes: 100_000, onWarning: (message) => Promise.reject(new Error(message)) };

/** The only other voter is down, so the leader depends on the heartbeats that share the link with the snapshot. */
async function sendSnapshot(bytes: number, link: LinkOptions, seed = 1) {
  const machine = {
    initial: "",
    apply: (text: string, command: string) => [command === "grow" ? "x".repeat(bytes) : text, 0] as const,
  };
  await using cluster = new HostCluster([1, 2, 3], () => ({ ...HEALTHY, machine }), seed);
  await cluster.foundWithout(3);
  const { id, term } = right(await cluster.until(cluster.host(1).waitForLeader()));
  for (const command of ["small", "grow"]) {
    right(await cluster.until(cluster.host(id).propose(command)));
    right(await cluster.until(cluster.host(id).takeSnapshot()));
  }
  cluster.crash(3 - id);
  const traffic = connect(cluster, link);
  const start = cluster.clock.now();
  const follower = await cluster.start(3);
  assert(await cluster.clock.runUntil(() => follower.state.length === bytes, 120_000), "the snapshot did not arrive");
  const time = (cluster.clock.now() - start) / (bytes / (125 * link.megabits));
  await cluster.clock.advance(2_000);
  assertEquals([cluster.leader()?.id, follower.node.term], [id, term]);
  return { ms: time * bytes / (125 * link.megabits), time, traffic: traffic.bytes / bytes };
}

releaseTest("parts: a snapshot of 50 MB takes at most 1.5 times the link's minimum with 10 % loss", async () => {
  for (let seed = 1; seed <= times(10, 1); seed++) {
    assertLess((await sendSnapshot(50e6, { megabits: 100, loss: 0.1 }, seed)).time, 1.5, `seed ${seed}`);
  }
});

landingTest("parts, PART-3 and PART-4: a slow or reordering link gets no copies, and causes no election", async () => {
  for (
    const link of [{ megabits: 0.6 }, { megabits: 1 }, { megabits: 3 }, { megabits: 10, latencyMs: [1, 60] as const }]
  ) {
    const { time, traffic } = await sendSnapshot(2e6, link);
    assertLess(time, 1.3, `${time} at ${link.megabits} Mbit/s`);
    assertLess(traffic, 1.1, `${traffic} at ${link.megabits} Mbit/s`);
  }
});

landingTest(
  "parts, PART-3: a snapshot of 5 MB takes at most 5 s on a fast link with a round trip of 400 ms",
  async () => {
    assertLess((await sendSnapshot(5e6, { megabits: 100, latencyMs: [200, 200] })).ms, 5_000);
  },
);

landingTest("parts, PART-3: transfers to four peers over one slow uplink cause no election", async () => {
  for (const latency of [10, 200]) {
    await using cluster = await HostCluster.ledBy1([1, 2, 3, 4, 5], { ...HEALTHY, machine: COUNTER });
    const { term } = cluster.host(1).node;
    connect(cluster, { megabits: 1.5, latencyMs: [latency, latency], isUplinkShared: true });
    right(await cluster.until(cluster.host(1).propose("x".repeat(300_000), { timeoutMs: 30_000 })));
    assertEquals([...cluster.running.values()].map(({ node }) => node.term), Array(5).fill(term));
  }
});

landingTest("parts: a snapshot arrives behind a short queue", async () => {
  assertLess((await sendSnapshot(5e6, { megabits: 10, queueBytes: 100_000 })).time, 2);
});

landingTest("parts, PART-7: a command of 5 MB crosses each link of 10 Mbit/s once, without an election", async () => {
  for (const [id, crossings] of [[1, 2], [2, 3]]) {
    await using cluster = await HostCluster.ledBy1([1, 2, 3], { ...HEALTHY, forward: true, machine: COUNTER });
    const { term } = cluster.host(1).node;
    const traffic = connect(cluster, { megabits: 10 });
    cluster.writeMs = () => 300;
    right(await cluster.until(cluster.host(id).propose("x".repeat(5e6), { timeoutMs: 5_000 * id })));
    await cluster.clock.advance(1_000);
    assertEquals(
      [...cluster.running.values()].map(({ node, state }) => [node.term, state]),
      Array(3).fill([term, "1"]),
    );
    assertLess(traffic.bytes, 1.05 * crossings * 5e6);
  }
});

landingTest("parts, PART-5 and PART-7: a large probe is sent once, although its link pauses for 4 s", async () => {
  await using cluster = await HostCluster.ledBy1([1], {
    ...HEALTHY,
    machine: COUNTER,
    raft: { maxSizePerMsg: Infinity },
  });
  right(await cluster.until(cluster.host(1).propose("x".repeat(3e6))));
  const traffic = connect(cluster, { megabits: 10 });
  cluster.writeMs = (id) => id === 2 ? 300 : 1;
  const learner = await cluster.start(2);
  cluster.host(1).changeMembers({ addLearners: [2] });
  await cluster.clock.advance(1_500);
  traffic.pausedUntil = cluster.clock.now() + 4_000;
  await cluster.clock.advance(7_000);
  assertEquals(learner.state, "1");
  assertLess(traffic.bytes, 1.15 * 3e6);
});

releaseTest("parts: a command of the largest permitted size arrives", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2], { ...HEALTHY, forward: true, machine: COUNTER });
  connect(cluster, { megabits: 1_000 });
  right(await cluster.until(cluster.host(2).propose("\x7f".repeat(2 ** 26 - 2), { timeoutMs: 30_000 })));
});

/** Escapes, characters of two to four bytes, and a character that makes the data travel as base64. */
const FILLS = ["x", '"\\\n', "é€\u{1F600}", "\x7f"];

async function runUnderFaults(seed: number) {
  const maxMessageBytes = [1_024, 1_500, 4_000, 20_000, 100_000][seed % 5];
  const { step, text } = recordLog();
  const options = {
    maxMessageBytes,
    forward: true,
    machine: TEXT_MACHINE,
    snapshotEvery: [8, 1_000][seed % 2],
    step,
    onWarning() {},
  };
  await using cluster = new HostCluster([1, 2, 3], () => options, seed);
  const below = (limit: number) => Math.floor(cluster.random.next() * limit);
  const traffic = connect(cluster, {
    megabits: [1, 10, 100][below(3)],
    latencyMs: [1, 2 + below(80)],
    loss: below(16) / 100,
    copies: 0.05,
    queueBytes: [4 * maxMessageBytes, Infinity][below(2)],
  });
  const startAll = async () => {
    for (const id of [1, 2, 3]) if (!cluster.running.has(id)) await cluster.start(id);
  };
  await startAll();
  const proposals = [];
  for (let round = 0; round < 40; round++) {
    const id = 1 + below(3);
    if (below(10) === 0) cluster.crash(id);
    else if (below(3) === 0) await startAll();
    const command = `<${round}>${FILLS[below(4)].repeat(below(3) === 0 ? below(maxMessageBytes) : below(20))}`;
    proposals.push(
      cluster.running.get(id)?.propose(command, { timeoutMs: 30_000 }).then((result) => ({ command, result })),
    );
    await cluster.clock.advance(below(2) * below(800));
  }
  await startAll();
  const outcomes = (await cluster.until(Promise.all(proposals))).filter((outcome) => outcome !== undefined);

  // The links stay faulty.
  const hosts = [...cluster.running.values()];
  const last = "z".repeat(2 * maxMessageBytes);
  right(await cluster.clock.waitFor(hosts[0].propose(last, { timeoutMs: 200_000 }), 201_000));
  assert(
    await cluster.clock.runUntil(() => hosts.every(({ state }) => state === hosts[0].state), 200_000),
    "a node is behind",
  );
  for (const { command, result } of outcomes) {
    const allowed = E.isRight(result) ? [1] : result.left.mayTakeEffect ? [0, 1] : [0];
    assert(allowed.includes(hosts[0].state.split(command).length - 1), command.slice(0, 4));
  }
  assertLessOrEqual(traffic.largest, maxMessageBytes);
  assertGreater(traffic.parts, 0);
  assertEquals([right(checkLog(text())).verdict, text().includes('"Part')], ["passed", false]);
}

landingTest(
  "parts: under faults, no message exceeds the limit, all nodes converge, and logs have whole messages",
  async () => {
    for (let seed = 1; seed <= times(100, 3); seed++) {
      await runUnderFaults(seed).catch((cause) => Promise.reject(new Error(`seed ${seed}`, { cause })));
    }
  },
);
