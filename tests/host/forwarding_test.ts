// The option `forward` of `startHost`. core/host/forwarding/protocol.ts has the rules that these tests cite.
import { assertEquals, assertGreater, assertLess, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type Message, step } from "../../core/mod.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { left, right } from "../support/either.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { type Envelope, HostCluster, type TextOptions } from "./host_cluster.ts";
import { captureWarnings, failureOf } from "./sole_host.ts";

/** Node 1 leads. */
function forwardingCluster(options: TextOptions = {}, voters = [1, 2, 3]) {
  return HostCluster.ledBy1(voters, { forward: true, ...options });
}

/** Loses the messages of these types, and delivers the others after 1 ms. */
function losing(...types: string[]) {
  return ({ type }: Envelope) => types.includes(type) ? [] : [1];
}

/** The delays of a link that carries one batch of proposals at a time, each in `copyMs`. */
function slowLink(cluster: HostCluster, copyMs: number) {
  let freeAt = 0;
  return ({ type }: { type: string }) => {
    if (type !== "ProposeBatch") return [1];
    freeAt = Math.max(freeAt, cluster.clock.now()) + copyMs;
    return [freeAt - cluster.clock.now()];
  };
}

function sentOf(cluster: HostCluster, type: string) {
  return cluster.sent.filter((message) => message.type === type);
}

async function textAfterAll(cluster: HostCluster) {
  cluster.delaysOf = () => [1];
  await cluster.clock.advance(4_000);
  return right(await cluster.until(cluster.leader()!.read()));
}

Deno.test("forward: a follower and a learner propose and read, and reply from their own state", async () => {
  await using cluster = await forwardingCluster();
  await cluster.start(4);
  right(await cluster.until(cluster.host(1).changeMembers({ addLearners: [4] })));
  for (const id of [1, 2, 3, 4]) {
    const host = cluster.host(id);
    assertEquals(await cluster.until(host.propose(`${id}`).then((reply) => [reply, host.state.length])), [
      E.right(id),
      id,
    ]);
    assertEquals(await cluster.until(cluster.host(id % 4 + 1).read()), E.right("1234".slice(0, id)));
  }
  for (const request of [cluster.host(2).changeMembers({ remove: [4] }), cluster.host(2).transferLeadership(2)]) {
    assertEquals(failureOf(await request), ["NotLeader", false]);
  }
});

Deno.test("forward: a request waits for a leader until its deadline", async () => {
  await using cluster = new HostCluster([1, 2, 3], () => ({ forward: true }));
  const host = await cluster.start(1);
  assertEquals(failureOf(await cluster.until(host.propose("a"))), ["Timeout", false]);
  const requests = Promise.all([host.propose("b"), host.read()]);
  for (const id of [2, 3]) await cluster.start(id);
  assertEquals((await cluster.until(requests)).map(({ _tag }) => _tag), ["Right", "Right"]);
  assertEquals(host.state, "b");
});

Deno.test("forward: its messages keep their format, and a host without the option sends none of it", async () => {
  await using cluster = await forwardingCluster();
  await cluster.until(Promise.all([cluster.host(2).propose("a"), cluster.host(2).read()]));
  const { term } = cluster.host(2).node;
  const index = cluster.host(2).node.applied;
  const batches = cluster.sent.filter(({ type }) => type.includes("Batch")).sort((a, b) => a.type < b.type ? -1 : 1);
  const sender = Reflect.get(batches[0], "sender");
  const header = { term, sender, storageIds: cluster.writes.at(-1)?.write.hardState.storageIds };
  const [there, back] = [{ from: 2, to: 1, ...header }, { from: 1, to: 2, ...header }];
  assertEquals<unknown>(batches, [
    { type: "ProposeBatch", ...there, number: 1, commands: ['"a"'] },
    { type: "ProposeBatchResponse", ...back, number: 1, answer: index },
    { type: "ReadBatch", ...there, number: 2 },
    { type: "ReadBatchResponse", ...back, number: 2, index: index - 1 },
  ]);
  const offering = cluster.sent.filter((message) => Reflect.get(message, "forward") === true);
  assertEquals(new Set(offering.map(({ type }) => type)), new Set(["Append", "Heartbeat"]));

  await using plain = await HostCluster.ledBy1();
  for (const { storageIds: _, ...message } of batches) assertEquals(plain.host(message.to).receive(message), true);
  await plain.clock.advance(500);
  assertEquals([plain.host(1).state, JSON.stringify(plain.sent).match(/forward|Batch/)], ["", null]);
});

Deno.test("forward: an invalid batch is refused, and so is every batch that lacks a field", async () => {
  await using cluster = await forwardingCluster();
  const leader = cluster.host(1);
  const batch = {
    type: "ProposeBatch",
    from: 2,
    to: 1,
    term: leader.node.term,
    sender: "s",
    number: 1,
    commands: ['"a"'],
  };
  const changes = [{ commands: [] }, { commands: [""] }, { sender: "s".repeat(65) }, { number: -1 }, { from: 1 }, {
    to: 3,
  }];
  using warnings = captureWarnings();
  for (const change of [...changes, ...Object.keys(batch).map((key) => ({ [key]: undefined }))]) {
    assertEquals(leader.receive({ ...batch, ...change }), false, JSON.stringify(change));
  }
  assertStringIncludes(warnings[0], '"ProposeBatch": "commands" is invalid');
  assertEquals(leader.receive(batch), true);
  assertEquals(await textAfterAll(cluster), "a");
});

Deno.test("forward, FWD-6: only the unanswered commands that have appeared are uncertain when the leader dies", async () => {
  await using cluster = await forwardingCluster({ raft: { maxSizePerMsg: 6 } }); // two commands, or one entry
  const host = cluster.host(2);
  let appends = 0;
  cluster.delaysOf = ({ type }) => type === "ProposeBatchResponse" || (type === "Append" && ++appends > 2) ? [] : [1];
  const sent = [..."ab"].map((command) => host.propose(command));
  await cluster.clock.advance(10);
  const unsent = host.propose("c");
  await cluster.clock.advance(10);
  cluster.crash(1);
  cluster.delaysOf = () => [1];
  const [a, b, c] = await cluster.until(Promise.all([...sent, unsent]));
  assertEquals([failureOf(a), b, c, host.state], [["Unknown", true], E.right(2), E.right(3), "abc"]);
});

Deno.test("forward, FWD-1: replaced commands go to the next leader before new ones", async () => {
  for (const id of [1, 2]) {
    await using cluster = await forwardingCluster();
    const host = cluster.host(id);
    cluster.delaysOf = ({ from, type }) => from === 1 && type !== "ProposeBatchResponse" ? [] : [1];
    const first = host.propose("a");
    await cluster.clock.runUntil(() => cluster.leader() !== undefined && cluster.leader()?.id !== 1, 4_000);
    const second = host.propose("b");
    cluster.delaysOf = () => [1];
    assertEquals(await cluster.until(Promise.all([first, second])), [E.right(1), E.right(2)]);
  }
});

Deno.test("forward, FWD-6: an unanswered command that a snapshot may contain is not sent again", async () => {
  await using cluster = await forwardingCluster({ snapshotEvery: 1 });
  cluster.delaysOf = ({ to }) => to === 2 ? [] : [1];
  const proposal = cluster.host(2).propose("a");
  await cluster.clock.advance(10);
  for (const command of "bc") right(await cluster.until(cluster.host(1).propose(command)));
  right(await cluster.until(cluster.host(1).transferLeadership(3)));
  cluster.delaysOf = losing("ProposeBatchResponse");
  assertEquals([failureOf(await cluster.until(proposal)), await textAfterAll(cluster)], [["Unknown", true], "abc"]);
});

Deno.test("forward, FWD-3: no copy of a batch is appended again, also after its sender has restarted", async () => {
  await using cluster = await forwardingCluster();
  for (const command of "ab") right(await cluster.until(cluster.host(2).propose(command)));
  cluster.crash(2);
  right(await cluster.until((await cluster.start(2)).propose("c")));
  for (const copy of sentOf(cluster, "ProposeBatch")) {
    cluster.host(1).receive(copy);
    await cluster.clock.advance(10);
  }
  assertEquals(await textAfterAll(cluster), "abc");
});

Deno.test("forward, FWD-2: a leader drops the batches of its earlier terms", async () => {
  await using cluster = await forwardingCluster();
  right(await cluster.until(cluster.host(2).propose("a")));
  right(await cluster.until(cluster.host(1).transferLeadership(3)));
  right(await cluster.until(cluster.host(3).transferLeadership(1)));
  cluster.host(1).receive(sentOf(cluster, "ProposeBatch")[0]);
  assertEquals(await textAfterAll(cluster), "a");
});

Deno.test("forward, FWD-3: a copy of a refused batch is refused too", async () => {
  await using cluster = await forwardingCluster({ raft: { maxUncommittedSize: 4 } });
  cluster.delaysOf = losing("AppendResponse");
  cluster.host(1).propose("a");
  assertEquals(failureOf(await cluster.until(cluster.host(2).propose("b"))), ["Overloaded", false]);
  assertEquals(await textAfterAll(cluster), "a");
  cluster.host(1).receive(sentOf(cluster, "ProposeBatch")[0]);
  assertEquals(await textAfterAll(cluster), "a");
});

Deno.test("forward, FWD-3: a node that is not a member gets no answer, and learns that its request has no effect", async () => {
  await using cluster = await forwardingCluster();
  cluster.delaysOf = losing("ProposeBatch", "ReadBatch");
  cluster.host(3).propose("a", { timeoutMs: 50 });
  cluster.host(3).read({ timeoutMs: 50 });
  right(await cluster.until(cluster.host(1).changeMembers({ remove: [3] })));
  for (const copy of [...sentOf(cluster, "ProposeBatch"), ...sentOf(cluster, "ReadBatch")]) {
    cluster.host(1).receive(copy);
  }
  await cluster.clock.advance(100);
  assertEquals(failureOf(await cluster.host(3).propose("b")), ["NotLeader", false]);
  assertEquals(failureOf(await cluster.until((await cluster.start(4)).propose("c"))), ["Timeout", false]);
  assertEquals([await textAfterAll(cluster), cluster.sent.filter(({ type }) => type.includes("BatchResponse"))], [
    "",
    [],
  ]);
});

Deno.test("forward, FWD-5: a reply is kept until the answer arrives", async () => {
  await using cluster = await forwardingCluster();
  cluster.delaysOf = losing("ProposeBatchResponse");
  const proposal = cluster.host(2).propose("a");
  await cluster.clock.advance(500);
  right(await cluster.until(cluster.host(3).read()));
  cluster.delaysOf = () => [1];
  assertEquals([await cluster.until(proposal), await textAfterAll(cluster)], [E.right(1), "a"]);
});

Deno.test("forward, FWD-4: a restarted node with the same seed does not get the answer to an earlier batch", async () => {
  await using cluster = new HostCluster([1, 2, 3], (id) => ({ forward: true, random: seededRandom(id) }));
  for (const id of [1, 2, 3]) await cluster.start(id);
  const id = right(await cluster.until(cluster.host(1).waitForLeader())).id % 3 + 1;
  assertEquals(await cluster.until(cluster.host(id).propose("a")), E.right(1));
  cluster.crash(id);
  assertEquals(await cluster.until((await cluster.start(id)).propose("b")), E.right(2));
});

Deno.test("forward, FWD-7: a restarted sole voter confirms a learner's read only after it knows the commit index", async () => {
  await using cluster = await forwardingCluster({}, [1]);
  await cluster.start(2);
  right(await cluster.until(cluster.host(1).changeMembers({ addLearners: [2] })));
  await cluster.clock.advance(500);
  cluster.isolated.add(2);
  right(await cluster.until(cluster.host(1).propose("a")));
  cluster.crash(1);
  const leader = await cluster.start(1);
  cluster.writeMs = () => leader.node.role === "leader" ? 500 : 1;
  cluster.isolated.clear();
  assertEquals(await cluster.until(cluster.host(2).read()), E.right("a"));
});

Deno.test("forward, FWD-7: a former leader neither answers nor relays a read, which then goes to the next one", async () => {
  await using cluster = await forwardingCluster();
  cluster.delaysOf = losing("ReadBatch");
  const read = cluster.host(2).read();
  right(await cluster.until(cluster.host(1).transferLeadership(2)));
  assertEquals(await cluster.until(read), E.right(""));
  cluster.delaysOf = () => [1];
  const [copy] = sentOf(cluster, "ReadBatch");
  cluster.sent.length = 0;
  cluster.host(1).receive(copy);
  await cluster.clock.advance(300);
  assertEquals(cluster.sent.filter(({ type }) => type.includes("Read")), []);
});

Deno.test("forward: each repetition of a read has a ticket of its own", async () => {
  const reads: Message[] = [];
  await using cluster = await forwardingCluster({
    step(node, message) {
      if (node.id === 1 && message.type === "ReadIndex") reads.push(message);
      return step(node, message);
    },
  });
  cluster.delaysOf = losing("HeartbeatResponse", "ReadBatch");
  const read = cluster.host(1).read();
  right(await cluster.until(cluster.host(1).transferLeadership(2)));
  cluster.delaysOf = losing("ReadBatch");
  right(await cluster.until(cluster.host(2).transferLeadership(1)));
  assertEquals(await cluster.until(read), E.right(""));
  assertEquals(new Set(reads.map((message) => Reflect.get(message, "ticket"))).size, 2);
});

Deno.test("forward, FWD-8: under a leader without the option, requests fail at once, until an upgrade replaces it", async () => {
  let upgraded = [2, 3];
  await using cluster = new HostCluster([1, 2, 3], (id) => ({ forward: upgraded.includes(id) }));
  for (const id of [1, 2, 3]) await cluster.start(id);
  const { id } = right(await cluster.until(cluster.host(1).waitForLeader()));
  right(await cluster.until(cluster.host(id).transferLeadership(1)));
  await cluster.clock.advance(100);
  const requests = Promise.all([cluster.host(2).propose("a"), cluster.host(2).read()]);
  for (const result of await cluster.clock.waitFor(requests, 0)) {
    assertEquals(failureOf(result), ["NotLeader", false]);
    assertStringIncludes(left(result).message, "without the option forward, or the network drops that field");
  }
  assertEquals(cluster.sent.filter(({ type }) => type.includes("Batch")), []);
  upgraded = [1, 2, 3];
  cluster.crash(1);
  await cluster.start(1);
  assertEquals(await cluster.until(cluster.host(1).propose("b")), E.right(1));
});

Deno.test("forward: a read does not share a request that was sent before it", async () => {
  await using cluster = await forwardingCluster();
  cluster.delaysOf = ({ to, type }) =>
    type === "ReadBatchResponse" ? [100] : to === 2 && type === "Append" ? [300] : [1];
  cluster.host(2).read();
  await cluster.clock.advance(10);
  right(await cluster.until(cluster.host(1).propose("a")));
  assertEquals(await cluster.until(cluster.host(2).read()), E.right("a"));
});

Deno.test("forward: equal commands at every node all survive a transfer", async () => {
  await using cluster = await forwardingCluster();
  const proposals = [];
  for (let ms = 0; ms < 30; ms++) {
    if (ms === 10) cluster.host(1).transferLeadership(2);
    proposals.push(...[1, 2, 3].map((id) => cluster.host(id).propose("a")));
    await cluster.clock.advance(1);
  }
  const lengths = (await cluster.until(Promise.all(proposals))).map(right).sort((a, b) => a - b);
  assertEquals([lengths, cluster.leader()?.id], [proposals.map((_, i) => i + 1), 2]);
});

Deno.test("forward: a batch whose requests have ended is not repeated, and does not block the next", async () => {
  await using cluster = await forwardingCluster();
  cluster.delaysOf = losing("ProposeBatch");
  const sent = cluster.host(2).propose("a", { timeoutMs: 1_000 });
  await cluster.clock.advance(1);
  assertEquals(failureOf(await cluster.until(cluster.host(2).propose("b", { timeoutMs: 50 }))), ["Timeout", false]);
  assertEquals(failureOf(await cluster.until(sent)), ["Timeout", true]);
  cluster.delaysOf = () => [1];
  assertEquals([await cluster.until(cluster.host(2).propose("c")), await textAfterAll(cluster)], [E.right(1), "c"]);
});

Deno.test("forward: under a lasting overload, a follower serves what it can, and refuses the rest without effect", async () => {
  await using cluster = await forwardingCluster({ raft: { maxSizePerMsg: 6 } });
  cluster.delaysOf = () => [25]; // 40 commands a second
  const proposals = [];
  for (let i = 0; i < 240; i++) {
    proposals.push(cluster.host(2).propose("a", { timeoutMs: 1_500 }));
    await cluster.clock.advance(12.5);
  }
  const outcomes = (await cluster.until(Promise.all(proposals))).map((result) =>
    E.isRight(result) ? "ok" : `${failureOf(result)}`
  );
  assertEquals(new Set(outcomes), new Set(["ok", "Overloaded,false"]));
  // In the last second, a batch may have lost one of its two commands.
  assertGreater(outcomes.slice(-80).filter((outcome) => outcome === "ok").length, 20);
});

Deno.test("forward: a request that has waited for a leader is sent, however little time it has left", async () => {
  await using cluster = await forwardingCluster();
  cluster.isolated.add(2);
  await cluster.clock.advance(2_000);
  const proposal = cluster.host(2).propose("a");
  await cluster.clock.advance(4_800);
  cluster.isolated.clear();
  assertEquals(await cluster.until(proposal), E.right(1));
});

Deno.test("forward: requests that have waited through an outage are not refused as an overload", async () => {
  await using cluster = await forwardingCluster({ raft: { maxSizePerMsg: 1 } });
  cluster.isolated.add(2);
  await cluster.clock.advance(2_000);
  const proposals = Promise.all([..."abc"].map((command) => cluster.host(2).propose(command)));
  await cluster.clock.advance(4_500);
  cluster.isolated.clear();
  assertEquals((await cluster.until(proposals)).map(right), [1, 2, 3]);
});

Deno.test("forward: copies of large batches do not congest a link that is faster than the load", async () => {
  await using cluster = await forwardingCluster({ machine: { initial: "", apply: () => ["", 0] } });
  cluster.delaysOf = slowLink(cluster, 1_500);
  for (let i = 0; i < 4; i++) right(await cluster.until(cluster.host(2).propose("x".repeat(5_000))));
  assertEquals(sentOf(cluster, "ProposeBatch").length, 4 + 2); // the second batch waits behind the copy of the first
});

Deno.test("forward: a slow link recovers from a lost answer", async () => {
  using _ = captureWarnings(); // an answer takes over 4 s
  await using cluster = await forwardingCluster({ machine: { initial: "", apply: () => ["", 0] } });
  const link = slowLink(cluster, 2_600);
  cluster.delaysOf = ({ type }) => {
    if (type === "ProposeBatchResponse" && sentOf(cluster, type).length === 2) return [];
    return link({ type });
  };
  const outcomes = [];
  for (let i = 0; i < 8; i++) outcomes.push(await cluster.until(cluster.host(2).propose("x".repeat(5_000))));
  outcomes.slice(4).forEach(right);
});

landingTest("forward: pauses between large batches do not let their copies congest a slow link", async () => {
  for (const [copyMs, periodMs] of [[3_000, 6_500], [3_500, 8_000], [4_000, 10_000]]) {
    await using cluster = await forwardingCluster({ machine: { initial: "", apply: () => ["", 0] } });
    cluster.delaysOf = slowLink(cluster, copyMs);
    const outcomes = [];
    for (let i = 0; i < 8; i++) {
      outcomes.push(cluster.host(2).propose("x".repeat(5_000)));
      await cluster.clock.advance(periodMs);
    }
    (await Promise.all(outcomes)).slice(4).forEach(right);
  }
});

Deno.test("forward: lost copies and an earlier delay do not keep a batch from being repeated", async () => {
  using _ = captureWarnings(); // an answer takes over 4 s
  await using cluster = await forwardingCluster({ machine: { initial: "", apply: () => ["", 0] } });
  const propose = () => cluster.host(2).propose("x".repeat(5_000));
  cluster.delaysOf = ({ type }) => type === "ProposeBatch" ? [4_500] : [1];
  right(await cluster.until(propose()));
  await cluster.clock.advance(20_000);
  let toLose = 0;
  cluster.delaysOf = ({ type }) => type === "ProposeBatch" && toLose-- > 0 ? [] : [1];
  for (const limitMs of [1_100, 1_500, 1_900, 2_400]) {
    toLose = 1;
    right(await cluster.clock.waitFor(propose(), limitMs));
  }
});

landingTest("forward: a very large command is given the time to travel", async () => {
  await using cluster = await forwardingCluster({ machine: { initial: "", apply: () => ["", 0] } });
  cluster.delaysOf = ({ type }) => type === "ProposeBatch" ? [1_200] : [1];
  right(await cluster.until(cluster.host(2).propose("x".repeat(8_000_000))));
  assertEquals(sentOf(cluster, "ProposeBatch").length, 1);
});

Deno.test("forward: a request that follows an aborted one waits for no tick", async () => {
  await using cluster = await forwardingCluster();
  const host = cluster.host(2);
  for (const request of [(options?: object) => host.read(options), (options?: object) => host.propose("a", options)]) {
    cluster.delaysOf = ({ type }) => type === "ProposeBatch" && sentOf(cluster, type).length === 1 ? [] : [1];
    const controller = new AbortController();
    request({ signal: controller.signal });
    await cluster.clock.advance(0);
    const next: Promise<E.Either<unknown, unknown>> = request();
    await cluster.clock.advance(0);
    controller.abort();
    right(await cluster.clock.waitFor(next, 15));
  }
});

releaseTest("forward: a leader that cannot commit accepts a bounded number of commands, and of senders", async () => {
  await using cluster = await forwardingCluster({ machine: { initial: "", apply: () => ["", 0] } });
  const leader = cluster.host(1);
  const answerTo = async (sender: string, number: number, commands: string[], term = leader.node.term) => {
    cluster.sent.length = 0;
    leader.receive({ type: "ProposeBatch", from: 2, to: 1, term, sender, number, commands });
    await cluster.clock.advance(leader.node.stable < leader.node.log.lastIndex ? 2 : 0);
    return Reflect.get(sentOf(cluster, "ProposeBatchResponse")[0], "answer");
  };
  cluster.delaysOf = () => [];
  assertEquals(await answerTo("s", 1, ["1".repeat(2 ** 26 + 1)]), "Overloaded");
  assertEquals(typeof await answerTo("s", 2, Array(100_000).fill("1")), "number");
  assertEquals(await answerTo("s", 3, ["1"]), "Overloaded");
  for (let i = 1; i < 10_000; i++) {
    leader.receive({
      type: "ProposeBatch",
      from: 2,
      to: 1,
      term: leader.node.term,
      sender: `${i}`,
      number: 1,
      commands: ["1"],
    });
  }
  const { term } = leader.node;
  await cluster.clock.advance(2_500); // it steps down
  assertEquals([await answerTo("s", 4, ["1"], term), await answerTo("new", 1, ["1"], term)], [
    "NotLeader",
    "Overloaded",
  ]);
});

/** The two followers make 400 proposals a second. Returns the outcomes of those that were waiting during the outage. */
async function outcomesInOutage(seed: number, commandOf: (count: number) => string) {
  const machine = { initial: "", apply: () => ["", 0] as const };
  await using cluster = new HostCluster([1, 2, 3], () => ({ forward: true, machine }), seed);
  cluster.delaysOf = () => [1 + 4 * cluster.random.next()];
  cluster.writeMs = () => 1 + 4 * cluster.random.next();
  for (const id of [1, 2, 3]) await cluster.start(id);
  const { id } = right(await cluster.until(cluster.host(1).waitForLeader()));
  const killAt = cluster.clock.now() + 200 + 100 * cluster.random.next();
  cluster.clock.after(killAt - cluster.clock.now(), () => (cluster.crash(id), cluster.isolated.add(id)));
  const proposals = [];
  for (let count = 0; cluster.clock.now() < killAt + 10 || cluster.leader() === undefined; count++) {
    const proposal = cluster.host((id + count % 2) % 3 + 1).propose(commandOf(count));
    proposals.push(
      proposal.then((result) => cluster.clock.now() < killAt ? [] : [E.isRight(result) ? "ok" : result.left.type]),
    );
    await cluster.clock.advance(2.5);
  }
  return (await cluster.until(Promise.all(proposals))).flat();
}

landingTest(
  "forward: when the leader is killed, under 1 % of the proposals that meet the outage are uncertain",
  async () => {
    for (const commandOf of [String, () => "equal"]) {
      const outcomes: string[] = [];
      for (let seed = 1; seed <= times(100, 3); seed++) outcomes.push(...await outcomesInOutage(seed, commandOf));
      const failures = outcomes.filter((outcome) => outcome !== "ok");
      assertGreater(outcomes.length, 1_000);
      assertLess(failures.length / outcomes.length, 0.01);
    }
  },
);

Deno.test("forward, FWD-6: a command that takes the place of a deposed leader's entry is not sent again", async () => {
  await using cluster = await forwardingCluster({}, [1, 2, 3, 4, 5]);
  // Node 2 alone gets three entries of node 1, so its log ends after the index that its own command will get.
  cluster.delaysOf = ({ from, to }) => from === 1 && to !== 2 ? [] : [1];
  for (const command of "xyz") cluster.host(1).propose(command);
  await cluster.clock.advance(10);
  cluster.crash(1);
  cluster.isolated.add(2);
  assertEquals(await cluster.clock.runUntil(() => cluster.leader() !== undefined, 10_000), true);
  const second = cluster.leader()!;
  await cluster.clock.advance(10);
  cluster.isolated.clear();
  cluster.delaysOf = ({ to, type }) => to === 2 && ["Append", "ProposeBatchResponse"].includes(type) ? [] : [1];
  await cluster.clock.advance(200);
  const proposal = cluster.host(2).propose("a", { timeoutMs: 30_000 });
  await cluster.clock.advance(200);
  cluster.crash(second.id);
  await cluster.start(1);
  cluster.delaysOf = () => [1];
  assertEquals(failureOf(await cluster.until(proposal)), ["Unknown", true]);
  assertEquals(await textAfterAll(cluster), "a");
});

Deno.test("forward: each caller gets its own reply, although an earlier one of its batch has left", async () => {
  await using cluster = await forwardingCluster();
  cluster.delaysOf = () => [10];
  cluster.host(2).propose("a", { timeoutMs: 5 });
  const later = [cluster.host(2).propose("bb"), cluster.host(2).propose("ccc")];
  assertEquals(await cluster.until(Promise.all(later)), [E.right(3), E.right(6)]);
});

Deno.test("forward, FWD-1: a small command does not overtake a large one to fill a batch", async () => {
  await using cluster = await forwardingCluster({ raft: { maxSizePerMsg: 20 } });
  const commands = ["in flight".padEnd(18), "a".repeat(8), "b".repeat(17), "c", "d"];
  await cluster.until(Promise.all(commands.map((command) => cluster.host(2).propose(command))));
  assertEquals(cluster.host(2).state, commands.join(""));
});

Deno.test("forward: batches that end in any order leave none behind that could block later ones", async () => {
  await using cluster = await forwardingCluster();
  cluster.delaysOf = losing("Append");
  const proposals = [];
  for (const timeoutMs of [30_000, 100, 300, 30_000, 200]) {
    proposals.push(cluster.host(2).propose(timeoutMs > 1_000 ? "a" : "x", { timeoutMs }));
    await cluster.clock.advance(10);
  }
  await cluster.clock.advance(400);
  cluster.crash(1);
  cluster.delaysOf = () => [1];
  await cluster.until(Promise.all([...proposals, cluster.host(2).propose("b")]));
  assertEquals(await textAfterAll(cluster), "aab");
});
