// The work of `startHost` grows linearly with its load. These tests count bytes and calls.
import { assertEquals, assertGreater, assertLess, assertMatch, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { getEventListeners } from "node:events";
import { step } from "../../core/mod.ts";
import { type HostWrite, memoryHostStorage } from "../../effects/host/mod.ts";
import { type Procedure, Requests } from "../../effects/host/shell/requests.ts";
import { settingsOf } from "../../effects/host/shell/settings.ts";
import { systemClock } from "../../effects/runtime/clock/clock.ts";
import { SimulatedClock } from "../../effects/runtime/clock/simulated_clock.ts";
import { right } from "../support/either.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { HostCluster, TEXT_MACHINE, type TextOptions } from "./host_cluster.ts";
import { alone, captureWarnings, failureOf, soleLeader } from "./sole_host.ts";

const COUNTER = { initial: "", apply: (count: string) => [`${Number(count) + 1}`, 0] as const };

/** Proposes `count` commands in groups of `atOnce`, and returns the snapshots that are written. */
async function snapshotsFor(count: number, atOnce: number, command: string, options: TextOptions) {
  const snapshots: { index: number; bytes: number }[] = [];
  const write = ({ snapshot }: HostWrite) => {
    if (snapshot !== null) snapshots.push({ index: snapshot.index, bytes: `${snapshot.data}`.length });
  };
  await using host = await soleLeader({ storage: { read: () => [], write }, ...options });
  for (let i = 0; i < count; i += atOnce) {
    await Promise.all(Array.from({ length: atOnce }, () => host.propose(command)));
  }
  return snapshots;
}

landingTest("startHost: a small state gets a snapshot after every 10,000 small commands", async () => {
  const snapshots = await snapshotsFor(21_000, 500, "a", { machine: COUNTER });
  assertEquals(snapshots.map(({ index }) => index), [10_001, 20_001]);
});

landingTest("startHost: large commands cause a snapshot after 32 MiB, unless snapshotEvery is given", async () => {
  const megabyte = "x".repeat(2 ** 20);
  assertEquals((await snapshotsFor(33, 1, megabyte, { machine: COUNTER })).map(({ index }) => index), [33]);
  assertEquals(await snapshotsFor(33, 1, megabyte, { machine: COUNTER, snapshotEvery: 10_000 }), []);
});

landingTest("startHost: the snapshots of a growing state write at most three times its size", async () => {
  const snapshots = await snapshotsFor(60_000, 500, "x".repeat(200), { machine: TEXT_MACHINE });
  assertGreater(snapshots.length, 1);
  assertLess(snapshots.reduce((sum, { bytes }) => sum + bytes, 0), 3 * 60_000 * 200);
});

Deno.test("startHost: a turn resumes one waiting batch, however many there are", () => {
  const settings = settingsOf({ id: 1, voters: [1], storage: memoryHostStorage(), send() {} });
  const requests = new Requests(settings, { leader: () => O.none, sendFailure: () => undefined, requestTurn() {} });
  let [applied, resumptions] = [0, 0];
  const submit = requests.submitter(function* (batch): Procedure<void> {
    batch.phase = "submitted";
    for (resumptions++; applied < batch.ticket; resumptions++) yield "entry applied";
    return E.right(undefined);
  });
  for (let i = 0; i < 1_000; i++) {
    submit({ timeoutMs: Infinity });
    requests.resume();
  }
  for (; applied <= 1_000; applied++) requests.resume();
  assertLess(resumptions, 5 * 1_000);
  assertGreater(resumptions, 2 * 1_000);
});

Deno.test("startHost: requests share their signal's listener, and those made together share a timer", async () => {
  const clock = new SimulatedClock();
  let timers = 0;
  using _after = stub(systemClock, "after", (ms, callback) => (timers++, clock.after(ms, callback)));
  using _date = stub(Date, "now", () => clock.now());
  const { host } = await alone({ clock: undefined });
  const controller = new AbortController();
  const { signal } = controller;
  const waiting = [];
  timers = 0;
  for (let group = 0; group < 20; group++) {
    waiting.push(...Array.from({ length: 50 }, () => host.waitForLeader({ signal })));
    await clock.advance(0);
  }
  assertEquals([timers, getEventListeners(signal, "abort").length], [20, 1]);
  controller.abort();
  assertEquals((await Promise.all(waiting)).map(failureOf), Array(1_000).fill(["Aborted", false]));
  assertEquals(getEventListeners(signal, "abort"), []);
});

Deno.test("startHost: a request that shares a timer waits for its whole timeout, and keeps its own limits", async () => {
  const clock = new SimulatedClock();
  let blockedMs = 0;
  using _after = stub(systemClock, "after", (ms, callback) => clock.after(ms + blockedMs, callback));
  using _date = stub(Date, "now", () => clock.now() + blockedMs);
  const { host } = await alone({ clock: undefined });
  const endOf = (timeoutMs: number) => host.waitForLeader({ timeoutMs }).then(() => clock.now());
  const first = endOf(100);
  blockedMs = 90; // the caller works between its requests, or advances fake timers
  assertEquals(await clock.waitFor(Promise.all([first, endOf(100), endOf(300)])), [100, 190, 390]);
});

Deno.test("startHost: with a clock of the user's, each request has its own timer", async () => {
  const timers: (() => void)[] = [];
  const { host } = await alone({ clock: { after: (_, callback) => (timers.push(callback), () => {}) } });
  const requests = [host.waitForLeader(), host.waitForLeader()];
  timers[1]();
  await host.close();
  assertEquals((await Promise.all(requests)).map(failureOf), [["Timeout", false], ["Stopped", false]]);
});

Deno.test("startHost: a proxy of a signal aborts a request", async () => {
  const controller = new AbortController();
  const signal = new Proxy(controller.signal, {
    get: (target, key) => Reflect.get(target, key)?.bind?.(target) ?? Reflect.get(target, key),
  });
  const request = (await alone()).host.waitForLeader({ signal });
  controller.abort();
  assertEquals(failureOf(await request), ["Aborted", false]);
});

landingTest("startHost: a state that cannot be saved stops the host only after 10,000 entries", async () => {
  using warnings = captureWarnings();
  const host = await soleLeader({ machine: { initial: "", apply: () => [new Date() as never, 0] } });
  for (let i = 0; i < 34; i++) right(await host.propose("x".repeat(2 ** 20)));
  assertEquals(warnings.map((text) => text.includes("JSON cannot hold an instance of Date")), [true]);
  for (let i = 0; i < 10_000; i++) host.propose("a");
  await assertRejects(() => host.stopped, Error, "JSON cannot hold an instance of Date");
});

landingTest("startHost: once the state can be saved again, large commands cause snapshots again", async () => {
  using _ = captureWarnings();
  const host = await soleLeader({
    machine: { initial: "", apply: (_, text) => [text[0] === "x" ? NaN as never : "", 0] },
  });
  for (let i = 0; i < 33; i++) right(await host.propose("x".repeat(2 ** 20)));
  right(await host.propose("a"));
  const index = right(await host.takeSnapshot());
  for (let i = 0; i < 33; i++) right(await host.propose("y".repeat(2 ** 20)));
  assertEquals(O.toUndefined(host.node.snapshot)?.index, index + 32);
  await host.close();
});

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
  assertEquals(copies, [6, 30]);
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
  assertMatch(warnings[0], /node 1 has sent node 3 a snapshot 4 times .* It has 5 bytes/);
});

Deno.test("startHost: the warning about an invalid message names its type and field, but no data", async () => {
  const append = { type: "Append", from: 2, to: 1, term: 1, prev: { index: 0, term: 0 }, entries: [], commit: 0 };
  const cases = [
    [{ ...append, prev: { term: 0 } }, /"Append": "prev.index" is missing/],
    [{ ...append, entries: [{ index: 1, term: 1, type: "normal", data: ["secret"] }] }, /"entries.0.data" is invalid/],
    [JSON.stringify("secret"), /must be an object, got a value of type string/],
  ] as const;
  for (const [json, expected] of cases) {
    using warnings = captureWarnings();
    (await alone()).host.receive(json);
    assertMatch(warnings[0], expected);
    assertEquals(warnings[0].includes("secret"), false);
  }
});
