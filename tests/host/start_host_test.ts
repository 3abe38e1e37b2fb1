// The rules of the contract, and the requests of `startHost`. Each rule has a mutant in tests/testing/mutants/list/host.ts.
import {
  assertEquals,
  assertInstanceOf,
  assertLess,
  assertRejects,
  assertStrictEquals,
  assertStringIncludes,
} from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Message, step } from "../../core/mod.ts";
import { type HostLeader, memoryHostStorage } from "../../effects/host/mod.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { left, right, some } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { DISK_ERROR, HostCluster, TEXT_MACHINE } from "./host_cluster.ts";
import { alone, captureWarnings, failureOf, soleLeader } from "./sole_host.ts";

const VOTE_REQUEST = { type: "RequestVote", from: 2, to: 1, term: 1, last: { index: 0, term: 0 }, transfer: false };

/** Node 3 misses entries that the leader has compacted. */
async function leaveBehind(cluster: HostCluster) {
  cluster.isolated.add(3);
  for (const command of "abc") {
    right(await cluster.until(cluster.host(1).propose(command)));
    right(await cluster.until(cluster.host(1).takeSnapshot()));
  }
  cluster.isolated.clear();
}

Deno.test("startHost, rule 1: a message that arrives inside send waits until the outbox is carried out", async () => {
  const events: string[] = [];
  await using cluster = await HostCluster.ledBy1([1, 2, 3], {
    step(node, message) {
      if (node.id === 1) events.push(message.type);
      return step(node, message);
    },
  });
  cluster.delaysOf = ({ from, to }) => {
    if (from === 1) events.push(`send to ${to}`);
    return [null];
  };
  events.length = 0;
  await cluster.host(1).read();
  assertEquals(events, ["ReadIndex", "send to 2", "send to 3", "HeartbeatResponse", "HeartbeatResponse"]);
});

Deno.test("startHost, rule 2: a vote, and its repetition, leave only after the write", async () => {
  const write = Promise.withResolvers<void>();
  const { clock, host, sent } = await alone({ storage: { read: () => [], write: () => write.promise } });
  host.receive(VOTE_REQUEST);
  host.receive(VOTE_REQUEST);
  await clock.advance(500);
  assertEquals(sent, []);
  write.resolve();
  await clock.advance(0);
  const { storageIds } = Object(sent[0]);
  assertEquals(
    sent,
    Array(2).fill({
      type: "RequestVoteResponse",
      from: 1,
      to: 2,
      term: 1,
      granted: true,
      storageIds,
      keepsFields: true,
    }),
  );
});

Deno.test("startHost, rule 3: a lost snapshot is repeated, but not while the peer writes it", async () => {
  await using cluster = await HostCluster.ledBy1();
  await leaveBehind(cluster);
  const snapshots = () => cluster.sent.filter(({ type }) => type === "InstallSnapshot").length;
  cluster.delaysOf = ({ type }) => type === "InstallSnapshot" && snapshots() === 1 ? [] : [1];
  cluster.writeMs = () => snapshots() === 2 ? 1_600 : 1;
  await cluster.clock.advance(4_000);
  assertEquals([cluster.host(3).state, snapshots()], ["abc", 2]);
});

Deno.test("startHost, rule 4: every node applies a membership change, and a learner joins", async () => {
  await using cluster = await HostCluster.ledBy1();
  await cluster.start(4);
  assertEquals(right(await cluster.until(cluster.host(1).changeMembers({ addLearners: [4] }))).learners, [4]);
  const replaced = right(await cluster.until(cluster.host(1).changeMembers({ addVoters: [4], remove: [3] })));
  assertEquals([replaced.voters, replaced.votersOutgoing], [[1, 2, 4], []]);
  await cluster.clock.advance(200);
  for (const id of [1, 2, 4]) assertEquals(cluster.host(id).node.configuration.voters, [1, 2, 4]);
});

Deno.test("startHost, rule 5: a received snapshot replaces the state", async () => {
  await using cluster = await HostCluster.ledBy1();
  await leaveBehind(cluster);
  right(await cluster.until(cluster.host(1).transferLeadership(3)));
  assertEquals(await cluster.until(cluster.host(3).read()), E.right("abc"));
});

Deno.test("startHost, rule 6: hosts elect a leader even if they start together with the same seed", async () => {
  await using cluster = new HostCluster([1, 2, 3], () => ({ random: seededRandom(1) }));
  for (const id of [1, 2, 3]) await cluster.start(id);
  assertEquals(right(await cluster.until(cluster.host(1).waitForLeader())).term, 1);
});

Deno.test("startHost, rule 7: a new member gets a snapshot that lists it", async () => {
  await using cluster = await HostCluster.ledBy1();
  await leaveBehind(cluster);
  await cluster.start(4);
  right(await cluster.until(cluster.host(1).changeMembers({ addLearners: [4] })));
  await cluster.clock.advance(500);
  assertEquals(cluster.host(4).state, "abc");
});

Deno.test("startHost, rule 8: each proposal of a batch is settled by its own index and term", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { raft: { maxSizePerMsg: 1 } });
  const outcomes = Promise.all([..."abc"].map((command) => cluster.host(1).propose(command)));
  await cluster.clock.advance(1); // only the first entry arrives
  cluster.isolated.add(1);
  await cluster.clock.advance(3_000);
  cluster.isolated.clear();
  const [kept, ...replaced] = await cluster.until(outcomes);
  assertEquals([kept, ...replaced.map(failureOf)], [E.right(1), ["Replaced", false], ["Replaced", false]]);
});

Deno.test("startHost, rule 9: a node that has lost acknowledged entries stops", async () => {
  const { clock, host } = await alone();
  host.receive({ type: "Heartbeat", from: 2, to: 1, term: 1, commit: 5, read: null });
  await assertRejects(() => clock.waitFor(host.stopped, 100), Error, "If its storage has lost data");
});

Deno.test("startHost, rule 10: a restart restores the snapshot, and applies the entries after it", async () => {
  const storage = memoryHostStorage();
  const host = await soleLeader({ storage });
  await host.propose("a");
  assertEquals(await host.takeSnapshot(), E.right(2));
  await host.propose("b");
  await assertRejects(() => alone({ storage }), Error, "Another host uses this storage");
  await host.close();
  assertEquals((await alone({ storage, voters: [1] })).host.state, "ab");
});

Deno.test("startHost, rule 11: a sole voter reads only after it knows the commit index", async () => {
  await using cluster = await HostCluster.ledBy1([1]);
  right(await cluster.until(cluster.host(1).propose("a")));
  cluster.crash(1);
  const host = await cluster.start(1);
  assertEquals(host.state, "");
  assertEquals(await cluster.until(host.waitForLeader().then(() => host.read())), E.right("a"));
});

Deno.test("startHost: a read does not share the confirmation of an earlier one", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { raft: { checkQuorum: false } });
  let isCut = false;
  cluster.delaysOf = ({ from, to }) => isCut && (from === 1 || to === 1) ? [] : [to === 1 ? 4_000 : 1];
  const early = cluster.host(1).read();
  await cluster.clock.advance(1);
  isCut = true;
  await cluster.clock.advance(3_500);
  right(await cluster.until(cluster.leader()!.propose("a")));
  assertEquals(failureOf(await cluster.until(cluster.host(1).read({ timeoutMs: 1_000 }))), ["Timeout", false]);
  assertEquals(await early, E.right(""));
});

Deno.test("startHost: a snapshot ends the reads and proposals that wait for its entries", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { snapshotEvery: 1 });
  cluster.writeMs = (id) => id === 1 ? 4_000 : 1;
  const proposal = cluster.host(1).propose("a", { timeoutMs: 20_000 });
  await cluster.clock.advance(10);
  const read = cluster.host(1).read({ timeoutMs: 20_000 });
  await cluster.clock.advance(10);
  cluster.isolated.add(1);
  await cluster.clock.advance(3_000);
  for (const command of "bc") right(await cluster.until(cluster.leader()!.propose(command)));
  cluster.isolated.clear();
  cluster.writeMs = () => 1;
  assertEquals(failureOf(await cluster.until(proposal)), ["Unknown", true]);
  assertEquals(await read, E.right("abc"));
});

Deno.test("startHost: a follower names the leader, and forwards nothing", async () => {
  await using cluster = await HostCluster.ledBy1();
  const host = cluster.host(2);
  cluster.sent.length = 0;
  for (
    const request of [host.propose("a"), host.read(), host.changeMembers({ remove: [3] }), host.transferLeadership(2)]
  ) {
    assertEquals(failureOf(await request), ["NotLeader", false]);
    assertEquals(left(await request).leader, O.some({ id: 1, term: host.node.term }));
  }
  assertEquals(cluster.sent, []);
});

Deno.test("startHost: proposals of one turn share a step and one write on each node", async () => {
  const proposals: Message[] = [];
  await using cluster = await HostCluster.ledBy1([1, 2, 3], {
    step(node, message) {
      if (message.type === "Propose") proposals.push(message);
      return step(node, message);
    },
  });
  const proposeAll = (commands: string[]) =>
    cluster.until(Promise.all(commands.map((one) => cluster.host(1).propose(one))));
  cluster.writes.length = 0;
  assertEquals((await proposeAll([..."abc"])).map(right), [1, 2, 3]);
  await cluster.clock.advance(5);
  assertEquals([proposals.length, cluster.writes.length], [1, 3]);
  await proposeAll(Array(3).fill("x".repeat(40_000)));
  assertEquals(proposals.length, 3);
});

Deno.test("startHost: a rejected membership change fails alone", async () => {
  await using cluster = await HostCluster.ledBy1();
  const host = cluster.host(1);
  const all = Promise.all([
    host.changeMembers({ remove: [3] }),
    host.changeMembers({ remove: [2] }),
    host.propose("a"),
  ]);
  const [first, second, proposal] = await cluster.until(all);
  assertEquals([right(first).voters, failureOf(second), proposal], [[1, 2], ["ChangeInProgress", false], E.right(1)]);
});

Deno.test("startHost: a confirmed change survives the loss of the leader and of the removed node", async () => {
  await using cluster = await HostCluster.ledBy1([1, 2, 3, 4]);
  right(await cluster.until(cluster.host(1).changeMembers({ remove: [4] })));
  for (const id of [1, 2, 3, 4]) cluster.crash(id);
  await cluster.clock.advance(10);
  for (const id of [2, 3]) await cluster.start(id);
  right(await cluster.until(cluster.host(2).waitForLeader()));
});

Deno.test("startHost: the removal of the leader is confirmed by repeating it at the next one", async () => {
  await using cluster = await HostCluster.ledBy1();
  assertEquals(failureOf(await cluster.until(cluster.host(1).changeMembers({ remove: [1] }))), ["Unconfirmed", true]);
  await cluster.clock.runUntil(() => cluster.leader() !== undefined, 5_000);
  assertEquals(right(await cluster.until(cluster.leader()!.changeMembers({ remove: [1] }))).voters, [2, 3]);
});

Deno.test("startHost: a transfer reports its outcome, and each change of leader is reported once", async () => {
  const seen: (HostLeader | null)[] = [];
  await using cluster = await HostCluster.ledBy1([1, 2, 3], {
    onLeaderChange: (leader) => seen.push(O.toNullable(leader)),
  });
  const host = cluster.host(1);
  const next = { id: 2, term: some(host.leader).term + 1 };
  cluster.crash(3);
  assertEquals(seen.splice(0).at(-1), null);
  const toStopped = host.transferLeadership(3);
  assertEquals(failureOf(await host.propose("a")), ["TransferInProgress", false]);
  assertEquals(failureOf(await cluster.until(toStopped)), ["TransferFailed", true]);
  assertEquals(await cluster.clock.waitFor(host.transferLeadership(2), 50), E.right(next));
  assertEquals(seen, [null, null, next, next]);
});

Deno.test("startHost: a request that ends before it is submitted never takes effect", async () => {
  await using cluster = await HostCluster.ledBy1();
  const host = cluster.host(1);
  cluster.writeMs = () => 100;
  assertEquals(failureOf(await cluster.until(host.propose("a", { timeoutMs: 5 }))), ["Timeout", true]);
  assertEquals(failureOf(await cluster.until(host.propose("b", { timeoutMs: 5 }))), ["Timeout", false]);
  const controller = new AbortController();
  const aborted = host.propose("c", { signal: controller.signal });
  const last = host.propose("d");
  controller.abort();
  assertEquals(failureOf(await aborted), ["Aborted", false]);
  assertEquals(failureOf(await host.propose("e", { signal: controller.signal })), ["Aborted", false]);
  assertEquals([await cluster.until(last), host.state], [E.right(2), "ad"]);
});

Deno.test("startHost: a failing send loses the message, and explains a timeout", async () => {
  for (const send of [() => Promise.reject(new TypeError()), () => null!["receive"]]) {
    const { clock, host } = await alone({ send });
    assertInstanceOf(left(await clock.waitFor(host.waitForLeader())).cause, TypeError);
    await host.close();
    await host.stopped;
  }
});

Deno.test("startHost: nothing is written or sent after a failed write", async () => {
  const calls: string[] = [];
  const write = () => (calls.push("write"), Promise.reject(DISK_ERROR));
  const { clock, host, sent } = await alone({ storage: { read: () => [], write, close: () => calls.push("close") } });
  const waiting = host.waitForLeader();
  for (const term of [1, 2]) host.receive({ ...VOTE_REQUEST, term });
  await assertRejects(
    () => host.stopped,
    Error,
    "Node 1 has stopped. A write to the storage failed: Error: the disk is full",
  );
  await clock.advance(3_000);
  assertEquals([calls, sent, failureOf(await waiting)], [["write", "close"], [], ["Stopped", false]]);
});

Deno.test("startHost: a machine that throws or is async stops the host", async () => {
  const machines = {
    "at entry 2: SyntaxError": () => JSON.parse("{"),
    "must not be async": () => Promise.resolve(["", 0]),
  };
  for (const [message, apply] of Object.entries(machines)) {
    const host = await soleLeader({ machine: { initial: "", apply: apply as never }, snapshotEvery: 1 });
    const proposal = host.propose("a");
    await assertRejects(() => host.stopped, Error, message);
    assertEquals(failureOf(await proposal), ["Stopped", true]);
    assertEquals([host.leader, failureOf(await host.propose("b"))], [O.none, ["Stopped", false]]);
  }
});

Deno.test("startHost: a failing onLeaderChange stops the host, and is reported once", async () => {
  for (const onLeaderChange of [() => JSON.parse("{"), () => Promise.reject(new Error("not JSON"))]) {
    const { clock, host } = await alone({ voters: [1], onLeaderChange });
    await assertRejects(() => clock.waitFor(host.stopped), Error, "JSON");
  }
});

Deno.test("startHost: a storage is refused with another id or other first voters", async () => {
  const storage = memoryHostStorage();
  const { host } = await alone({ storage });
  host.receive(VOTE_REQUEST);
  await host.close();
  for (const options of [{ id: 2 }, { voters: [1] }]) {
    await assertRejects(() => alone({ storage, ...options }), Error, 'written with "id 1, voters 1,2,3"');
  }
  assertEquals((await alone({ storage, voters: [3, 2, 1] })).host.node.vote, O.some(2));
});

Deno.test("startHost: close awaits the write in flight, and leaves no timer", async () => {
  const write = Promise.withResolvers<void>();
  const timers = new Set<unknown>();
  let isClosed = false;
  const { clock, host, sent } = await alone({
    storage: { read: () => [], write: () => write.promise, close: () => isClosed = true },
    clock: { after: (_, callback) => (timers.add(callback), () => timers.delete(callback)) },
  });
  host.receive(VOTE_REQUEST);
  host.waitForLeader();
  assertEquals(timers.size, 2);
  const closed = host[Symbol.asyncDispose]();
  await assertRejects(() => clock.waitFor(closed, 10), Error, "did not settle");
  assertEquals(isClosed, false);
  write.resolve();
  await closed;
  assertEquals([isClosed, timers.size, sent], [true, 0, []]);
});

Deno.test("startHost: a host without a machine compacts, and never discards commands", async () => {
  const storage = memoryHostStorage();
  const host = await soleLeader({ storage, machine: undefined, snapshotEvery: 1 });
  assertStringIncludes(left(await host.propose("a")).message, "Commands need a state machine");
  await host.close();
  assertEquals((await storage.read()).length, 1);
  const withMachine = await soleLeader({ storage });
  assertEquals(await withMachine.propose("a"), E.right(1));
  await withMachine.close();
  await assertRejects(() => soleLeader({ storage, machine: undefined }), Error, "Commands need a state machine");
});

Deno.test("startHost: invalid requests change nothing", async () => {
  const host = await soleLeader();
  const { node } = host;
  const changes = [{}, null, { add: [2] }, { remove: [1] }, { remove: ["2"] }, { addVoters: [2], remove: [2] }];
  const requests = [
    ...[undefined, Symbol(), { at: /a/ }, () => {}].map((command) => host.propose(command as never)),
    ...[{ timeoutMs: NaN }, { timeout: 5 }, { signal: 1 }, 5, AbortSignal.abort()].map((options) =>
      host.propose("a", options as never)
    ),
    ...changes.map((change) => host.changeMembers(change as never)),
    host.transferLeadership(2),
  ];
  const commandCodec = { encode: (text: string) => new TextEncoder().encode(text), decode: () => E.left("no") };
  const withCodec = await soleLeader({ machine: { ...TEXT_MACHINE, commandCodec } });
  assertStringIncludes(left(await withCodec.propose("")).message, "at least one byte");
  assertStringIncludes(left(await withCodec.propose("a")).message, "cannot be decoded");
  for (const request of requests) assertEquals(failureOf(await request), ["InvalidRequest", false]);
  assertStrictEquals(host.node, node);
});

Deno.test("startHost: invalid messages change nothing, and cause one warning", async () => {
  const { host } = await alone();
  const { node } = host;
  using warnings = captureWarnings();
  assertEquals([host.receive({ ...VOTE_REQUEST, to: 3 }), warnings], [false, []]);
  const throwing = new Proxy({}, { get: () => JSON.parse("{") });
  const entries = [{ index: 5, term: 1, type: "normal", data: "" }];
  const refused = { ...VOTE_REQUEST, type: "Append", prev: { index: 0, term: 0 }, entries, commit: 0 };
  const invalid = [null, JSON.stringify(VOTE_REQUEST), { type: "Campaign" }, { ...VOTE_REQUEST, from: 1 }];
  for (const json of [...invalid, throwing, refused]) assertEquals(host.receive(json), false);
  assertEquals([warnings.length, host.node === node], [1, true]);
});

Deno.test("startHost: a failed start names its cause, and closes the storage", async () => {
  const cases: Record<string, object> = {
    '`id` must be a positive integer, got "1"': { id: "1" },
    "got [1, 1]": { voters: [1, 1] },
    "Unknown option `stateMachine`": { stateMachine: TEXT_MACHINE },
    "`tickMs` must be": { tickMs: 0 },
    "raft.electionTick must be greater": { raft: { electionTick: 1 } },
    "`raft.preVote` must be true or false": { raft: { preVote: "false" } },
    "`raft.readOnlyOption` must be safe": { raft: { readOnlyOption: "leaseBased" } },
    "`raft.promiseMs` must be 0": { raft: { promiseMs: 900 } },
    "`raft.disableProposalForwarding` must be true": { raft: { disableProposalForwarding: false } },
    "give the machine a stateCodec": { machine: { ...TEXT_MACHINE, initial: new WeakSet() } },
    "Write 1 cannot be decoded": {},
  };
  for (const [message, options] of Object.entries(cases)) {
    let closes = 0;
    const storage = { read: () => [{ entries: [] }], write() {}, close: () => closes++ };
    await assertRejects(() => alone({ storage, ...options }), Error, message);
    assertEquals(closes, 1);
  }
});

landingTest("startHost: a stalled disk bounds the waiting proposals and messages, and loses no write", async () => {
  const megabyte = "x".repeat(2 ** 20);
  const leader = await soleLeader();
  const proposals = Array.from({ length: 64 }, () => leader.propose(megabyte));
  await leader.close();
  assertEquals((await Promise.all(proposals.slice(-2))).map(failureOf), [["Stopped", false], ["Overloaded", false]]);

  const disk = Promise.withResolvers<void>();
  let stored = 0;
  const { host } = await alone({
    storage: { read: () => [], write: ({ entries }) => disk.promise.then(() => stored += entries.length) },
  });
  for (let index = 1; index <= 70; index++) {
    const prev = { index: index - 1, term: Math.min(index - 1, 1) };
    const entries = [{ index, term: 1, type: "normal", data: megabyte }];
    host.receive({ type: "Append", from: 2, to: 1, term: 1, prev, entries, commit: 0 });
  }
  assertLess(host.node.log.lastIndex, 70);
  disk.resolve();
  await host.close();
  assertEquals([stored, host.node.log.lastIndex], [65, 65]);
});
