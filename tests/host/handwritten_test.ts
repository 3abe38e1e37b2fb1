// Tests the logic of the handwritten host under simulated faults.
import { assert, assertEquals, assertGreater, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import { createNode } from "./handwritten/fuzz.ts";
import { Host } from "./handwritten/logic.ts";
import { checkLog, recordLog } from "../../effects/logs/public.ts";
import { FuzzFailure, fuzzRaft, type RaftHost } from "../../effects/testing/sim/mod.ts";
import { right } from "../support/either.ts";
import { LANDING, landingTest, releaseTest } from "../support/tiers.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { times } from "../support/times.ts";
import { change, command, HandwrittenCluster } from "./handwritten_cluster.ts";
import { describe, it } from "../support/bdd.ts";

landingTest("the handwritten host passes the whole check of fuzzRaft, with restarts and snapshots", async () => {
  const { coverage, unchecked } = await fuzzRaft(createNode, { seeds: times(1_000, 4), exerciseSnapshots: true });
  assertEquals(unchecked, []);
  assertMatch(coverage ?? "", /restarts, snapshots \([1-9]/);
});

releaseTest("the adapter of the handwritten host fails if a write resolves before it is durable", async () => {
  const withLateWrites = (fuzzer: RaftHost) => {
    const set = (key: string, value: unknown) => fuzzer.clock.setTimeout(() => fuzzer.store.set(key, value), 10);
    return createNode({ ...fuzzer, store: { get: fuzzer.store.get, set } });
  };
  await assertRejects(() => fuzzRaft(withLateWrites), FuzzFailure, "rule 2 of the contract");
});

testsThatNeed("read")("the logic of the handwritten host uses no API of a runtime", async () => {
  for (const file of ["logic.ts", "requests.ts"]) {
    const source = await Deno.readTextFile(new URL(`./handwritten/${file}`, import.meta.url));
    assertNotMatch(source, /\bDeno\b|"node:|setTimeout|setInterval|Math\.random|Date\.now/);
  }
});

describe("the handwritten host", () => {
  it("reports each outcome", async () => {
    const cluster = new HandwrittenCluster([1, 2, 3], { snapshotEvery: 3 });
    const [leader, follower] = [await cluster.elect(1), cluster.host(2)];
    assertEquals(await cluster.until(leader.propose(command("a=1"))), "OK");
    assertEquals(await cluster.until(leader.read()), "OK");
    assertEquals([await follower.propose(command("a=2")), await follower.read()], ["ForwardingDisabled", "NoLeader"]);

    const both = Promise.all([leader.propose(change("removeNode", 3)), leader.propose(change("removeNode", 2))]);
    assertEquals(await cluster.until(both), ["OK", "ConfChangePending"]);
    assertEquals(await cluster.until(leader.propose(change("removeNode", 2))), "OK");
    assertEquals(await cluster.until(leader.read()), "OK");
    assertEquals(await cluster.until(leader.propose(change("removeNode", 1))), "Vetoed");

    leader.propose(change("addNode", 4));
    await cluster.settle();
    const withoutQuorum = leader.propose(command("a=3"));
    await cluster.tick(51);
    assertEquals(await withoutQuorum, "OutcomeUnknown");
  });

  it("neither writes nor sends what follows a failed write", async () => {
    const [writes, sent, errors]: unknown[][] = [[], [], []];
    const host = new Host({
      ...{ id: 1, voters: [1, 2, 3], stored: [], snapshotEvery: 10, apply() {}, save: () => "", restore() {} },
      write(json) {
        writes.push(json);
        return Promise.reject("the disk is full");
      },
      send: (_, json) => sent.push(json),
      stop: (error) => errors.push(error),
    });
    const request = { type: "RequestVote", from: 2, to: 1, last: { index: 0, term: 0 }, transfer: false };
    for (const term of [1, 2]) host.receive({ ...request, term });
    await new Promise((resolve) => setTimeout(resolve));
    for (let i = 0; i < 30; i++) host.tick(0);
    assertEquals([writes.length, sent, errors], [1, [], ["the disk is full"]]);
  });

  it(
    "keeps acknowledged writes and the contract through crashes, snapshots and membership changes",
    LANDING,
    async () => {
      for (let seed = 1; seed <= times(50, 1); seed++) {
        // As with --record, each process has its own log, and appends it to its node's file.
        const files: string[][] = [[], [], [], []];
        const stepFor = (id: number) => recordLog({ write: (line) => files[id - 1].push(line) }).step;
        const cluster = new HandwrittenCluster([1, 2, 3], { seed, snapshotEvery: 4, stepFor });
        const acknowledged = await runWithFaults(cluster);
        assertGreater(acknowledged.length, 0, `seed ${seed}`);
        const leader = cluster.leader();
        assert(leader !== undefined, `seed ${seed}`);
        const commands = cluster.commands.get(leader.node.id) ?? [];
        assertEquals(acknowledged.filter((one) => !commands.includes(one)), [], `seed ${seed}`);
        for (const id of leader.node.configuration.voters) assertEquals(cluster.commands.get(id), commands);
        const { hints, skippedRules, violations } = right(checkLog(files.flat()));
        const hostHints = hints.filter(({ kind }) => kind.startsWith("host-rule"));
        assertEquals([violations, hostHints, skippedRules], [[], [], []], `seed ${seed}`);
      }
    },
  );
});

/** Returns the commands that were acknowledged. */
async function runWithFaults(cluster: HandwrittenCluster): Promise<readonly string[]> {
  const below = (limit: number): number => Math.floor(cluster.random.next() * limit);
  const acknowledged: string[] = [];
  cluster.start(4);
  await cluster.elect(1);
  for (let round = 0; round < 100; round++) {
    const [id, action, text] = [1 + below(4), below(20), `round=${round}`];
    if (action === 0) {
      await cluster.crash(id);
      cluster.start(id);
    } else if (action === 1) cluster.unreachable.add(id);
    else if (action <= 3) cluster.unreachable.clear();
    else if (action <= 5) cluster.leader()?.propose(change(action === 4 ? "addNode" : "removeNode", 3 + below(2)));
    else cluster.leader()?.propose(command(text)).then((outcome) => outcome === "OK" && acknowledged.push(text));
    for (const host of cluster.running.values()) host.tick(cluster.random.next());
    for (let events = below(50); events > 0 && await cluster.next(); events--);
  }
  cluster.unreachable.clear();
  await cluster.tick(80);
  return acknowledged;
}

describe("a membership change in the handwritten host", () => {
  it("survives the loss of the leader and of the removed node at the moment of its confirmation", async () => {
    for (let seed = 1; seed <= times(100, 5); seed++) {
      const cluster = new HandwrittenCluster([1, 2, 3, 4], { seed });
      const leader = await cluster.elect(1);
      assertEquals(await cluster.until(leader.propose(change("removeNode", 4))), "OK");
      // The others restart too, so only what they have stored counts.
      for (const id of [1, 2, 3, 4]) await cluster.crash(id);
      for (const id of [2, 3]) cluster.start(id);
      await cluster.tick(100);
      assertEquals(cluster.leader()?.node.configuration.voters, [1, 2, 3], `seed ${seed}`);
    }
  });

  it("succeeds without waiting if the leader removes itself", async () => {
    const cluster = new HandwrittenCluster([1, 2, 3]);
    const leader = await cluster.elect(1);
    assertEquals(await cluster.until(leader.propose(change("removeNode", 1))), "OK");
  });

  it("succeeds as soon as the leader steps down, if the new members have no quorum", async () => {
    const cluster = new HandwrittenCluster([1]);
    const leader = await cluster.elect(1);
    const outcome = leader.propose(change("addNode", 2));
    assertEquals(await cluster.until(outcome), undefined);
    while (leader.node.role === "leader") await cluster.tick(1);
    assertEquals(await cluster.until(outcome), "OK");
  });

  it("succeeds at its first deadline, if the leader stays but commits nothing more", async () => {
    const cluster = new HandwrittenCluster([1]);
    const leader = await cluster.elect(1);
    const outcome = leader.propose(change("addNode", 2));
    for (let i = 0; i < 30; i++) leader.tick(0); // the write of the change is slow
    const heartbeatResponse = { type: "HeartbeatResponse", from: 2, to: 1, term: 1, read: null };
    for (let i = 30; i <= 50; i++) {
      assertEquals(await cluster.until(outcome), undefined);
      assertEquals(leader.receive(heartbeatResponse), true);
      leader.tick(0);
    }
    assertEquals([await cluster.until(outcome), leader.node.role], ["OK", "leader"]);
  });
});
