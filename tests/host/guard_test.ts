// A host never serves a state that it knows to be wrong.
import { assert, assertEquals, assertGreater, assertLessOrEqual, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { seededRandom } from "../../effects/base/random/random.ts";
import { KEEP_STATE } from "../../effects/machine/marks/keep_state.ts";
import { left, right } from "../support/either.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { landingTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { appending, CHANGED, encoded, GuardCluster, OLD, type Release } from "./guard_cluster.ts";

const testWithEnv = testsThatNeed("env");

/** Starts the nodes with the value of the variable that `error` prints after `phrase`. */
async function obey(cluster: GuardCluster, error: string | undefined, phrase: string, ids: number[], release: Release) {
  const [, value] = new RegExp(`${phrase} with ${KEEP_STATE}=(\\S+)`).exec(error ?? "") ?? [];
  for (const id of ids) {
    await cluster.stop(id);
    // Other test files run in this process, and a host reads the variable soon after its storage.
    Deno.env.set(KEEP_STATE, value);
    const isStarted = await cluster.deploy(id, release).finally(() => Deno.env.delete(KEEP_STATE));
    assert(isStarted, cluster.stops.get(id));
  }
}

/** Other first voters than in any other test, so that no other cluster obeys the variable. */
const IDS = [71, 72, 73];

Deno.test("guard: a changed rule stops the start, changes no data, and the old code undoes it", async () => {
  for (const wrap of [(release: Release) => release, encoded]) {
    await using cluster = await new GuardCluster().begin(wrap(OLD));
    await cluster.write();
    await cluster.clock.advance(200);
    await cluster.stop(1);
    const seen: string[] = [];
    const written = cluster.writes.filter(({ id }) => id === 1).length;
    for (const _ of [1, 2]) {
      assertEquals(await cluster.deploy(1, wrap(CHANGED), { onStateChange: (s) => seen.push(s) }), false);
    }
    assertMatch(cluster.stops.get(1)!, /node 1: replaying entries 1 to 2 gave another state.*checkMachine/s);
    await cluster.clock.advance(1_000);
    assertEquals([seen, cluster.writes.filter(({ id }) => id === 1).length], [[], written]);
    assert(await cluster.deploy(1, wrap(OLD)), "the old code starts");
    assertEquals(cluster.states, ["a.", "a.", "a."]);
  }
});

Deno.test("guard: a faulty decode is caught at the snapshot's own index", async () => {
  await using cluster = await new GuardCluster([1]).begin(encoded(OLD));
  await cluster.write();
  right(await cluster.until(cluster.host(1).takeSnapshot()));
  assertEquals(await cluster.deploy(1, encoded(OLD, "1", (text) => text.slice(1))), false);
  assertMatch(cluster.stops.get(1)!, /loading the snapshot at index 2/);
});

Deno.test("guard: a host without entries has no mark, so its initial state may change", async () => {
  await using cluster = new GuardCluster();
  await cluster.deploy(1, OLD);
  await cluster.clock.advance(10_000);
  assert(await cluster.deploy(1, { ...OLD, initial: "other" }), cluster.stops.get(1));
  assertEquals(cluster.writes.map(({ write }) => write.hardState.marks).join(""), "");
});

Deno.test("guard: a busy host marks common indexes, so a kill does not hide a changed rule", async () => {
  await using cluster = await new GuardCluster().begin();
  for (let i = 0; i < 100; i++) {
    await cluster.write();
    await cluster.clock.advance(100);
  }
  const marksIn = (text?: string) => JSON.stringify(JSON.parse(text || "[]").filter(Array.isArray));
  const marks = [1, 2, 3].map((id) => marksIn(cluster.writes.findLast((one) => one.id === id)?.write.hardState.marks));
  assertEquals(new Set(marks).size, 1);
  assertLessOrEqual(new Set(cluster.writes.map(({ write }) => marksIn(write.hardState.marks))).size, 6);
  cluster.crash(2);
  assertEquals(await cluster.deploy(2, CHANGED), false);
});

Deno.test("guard: an idle host writes nothing, also at a restart and a close", async () => {
  await using cluster = await new GuardCluster().begin();
  await cluster.write();
  const id = cluster.leader()!.id % 3 + 1;
  await cluster.clock.advance(10_000);
  await cluster.deploy(id, OLD);
  await cluster.clock.advance(10_000);
  const { length } = cluster.writes;
  await cluster.clock.advance(120_000);
  await cluster.stop(id);
  assertEquals([cluster.writes.length, cluster.warnings], [length, []]);
});

Deno.test("guard: strictReplay: false deletes the marks, and takes none", async () => {
  await using cluster = await new GuardCluster([1]).begin();
  await cluster.write();
  assert(await cluster.deploy(1, CHANGED, { strictReplay: false }), "it starts");
  await cluster.stop(1);
  assertEquals(cluster.writes.at(-1)?.write.hardState.marks, "");
  assert(await cluster.deploy(1, CHANGED), "it starts with the guard again");
});

testWithEnv(
  "guard: an outvoted follower or leader stops, stays stopped, and can copy the majority's state",
  async () => {
    for (const wrong of IDS) {
      await using cluster = await new GuardCluster(IDS, { maxMessageBytes: 1_024 })
        .begin((id) => id === wrong ? CHANGED : OLD);
      await cluster.write("a".repeat(5_000));
      await cluster.clock.advance(5_000);
      assertEquals([...cluster.stops.keys()], [wrong]);
      assertMatch(cluster.warnings.join(), /has found an integrity problem: at index 2/);
      assertEquals(await cluster.deploy(wrong, CHANGED), false);
      await obey(cluster, cluster.stops.get(wrong), "start this node", [wrong], OLD);
      assertEquals(left(await cluster.host(wrong).read()).type, "Suspended");
      for (let i = 0; i < 50; i++) await cluster.write();
      await cluster.clock.advance(20_000);
      assertEquals([cluster.stops.size, cluster.running.size, new Set(cluster.states).size], [0, 3, 1]);
      assertLessOrEqual(Math.max(...cluster.sent.map((message) => JSON.stringify(message).length)), 1_024);
    }
  },
);

testWithEnv(
  "guard: without a majority, all refuse and then stop, and the chosen state reaches every member",
  async () => {
    const random = seededRandom(1);
    await using cluster = await new GuardCluster(IDS).begin(appending(() => `${random.next()}`));
    await cluster.write();
    const chosen = cluster.leader()!;
    await cluster.clock.advance(4_000);
    const { state } = chosen;
    for (const host of cluster.running.values()) {
      const failures = [await host.read(), await host.propose("b"), await host.takeSnapshot()].map((one) =>
        left<unknown>(one)
      );
      for (const failure of failures) assertMatch(JSON.stringify(failure), /"Suspended","mayTakeEffect":false/);
    }
    await cluster.clock.advance(20_000);
    assertEquals(cluster.running.size, 0);
    assertEquals(await cluster.deploy(chosen.id, OLD), false);
    const error = cluster.stops.get(chosen.id);
    await obey(cluster, error, "restart all nodes", IDS.filter((id) => id !== chosen.id), OLD);
    await cluster.clock.advance(11_000);
    assertMatch(cluster.warnings.join(), new RegExp(`refuses requests until it has the state of node ${chosen.id}`));
    await obey(cluster, error, "restart all nodes", [chosen.id], OLD);
    await cluster.clock.advance(10_000);
    await cluster.deploy(74, OLD);
    right(await cluster.until(cluster.leader()!.changeMembers({ addLearners: [74] })));
    await cluster.write();
    await cluster.clock.advance(30_000);
    assertEquals(cluster.states, Array(4).fill(`${state}a.`));
  },
);

testWithEnv("guard: a chosen replay replaces the log, once, so new members get its state", async () => {
  await using cluster = await new GuardCluster(IDS).begin();
  await cluster.write();
  await cluster.clock.advance(200);
  assertEquals(await cluster.deploy(71, CHANGED), false);
  const error = cluster.stops.get(71);
  await obey(cluster, error, "restart all nodes", IDS, CHANGED);
  await cluster.clock.advance(5_000);
  assertEquals(cluster.states, ["a!", "a!", "a!"]);
  for (const { node } of cluster.running.values()) assertGreater(node.log.snapshot.index, 1);
  const asked = cluster.sent.filter(({ type }) => type === "StateRequest").length;
  await obey(cluster, error, "restart all nodes", IDS, CHANGED);
  await cluster.clock.advance(5_000);
  assertEquals([cluster.sent.filter(({ type }) => type === "StateRequest").length, cluster.stops.size], [asked, 0]);
});

landingTest("guard: two hosts that differ refuse requests, and wait for the third to decide", async () => {
  await using cluster = await new GuardCluster(IDS).begin((id) => id === IDS[0] ? CHANGED : OLD);
  await cluster.stop(IDS[1]);
  await cluster.write();
  await cluster.clock.advance(60_000);
  assertEquals(cluster.running.size, 2);
  for (const host of cluster.running.values()) assertMatch(JSON.stringify(left(await host.read())), /"Suspended"/);
  await cluster.deploy(IDS[1], OLD);
  await cluster.clock.advance(15_000);
  assertEquals([[...cluster.stops.keys()], await cluster.write(), cluster.leader()?.state], [[IDS[0]], true, "a.a."]);
});

Deno.test("guard: a reply that is ready only after the node was suspended is withheld", async () => {
  await using cluster = await new GuardCluster([1, 2]).begin((id) => id === 1 ? CHANGED : OLD);
  await cluster.write();
  cluster.writeMs = () => 4_000;
  const { mayTakeEffect, type } = left(await cluster.until(cluster.leader()!.propose("b", { timeoutMs: 9_000 })));
  assertEquals([type, mayTakeEffect], ["Suspended", true]);
});

Deno.test("guard: malformed marks in a storage or a message are ignored", async () => {
  for (const marks of [null, 5, "", "{", "[[]]", '[2,{"marks":[[2,1,"part",7]],"choice":""}]', "x".repeat(2_000)]) {
    await using cluster = new GuardCluster();
    cluster.carry = (message) => ({ ...message, marks });
    cluster.keep = (write) => ({ ...write, hardState: { ...write.hardState, marks: marks as string } });
    await (await cluster.begin()).write();
    await cluster.clock.advance(3_000);
    assert(await cluster.deploy(1, OLD), "it starts");
    assertEquals([cluster.stops.size, cluster.warnings], [0, []]);
  }
});

/** Random load, kills, restarts, snapshots, partitions and new members. `release` gives the machine for each start. */
async function disturb(cluster: GuardCluster, release: () => Release, steps: number): Promise<void> {
  const pick = (count: number): number => Math.floor(cluster.random.next() * count);
  const ids = [...cluster.voters];
  cluster.delaysOf = () => pick(20) === 0 ? [] : [1 + pick(30)];
  for (let step = 0; step < steps && cluster.stops.size === 0; step++) {
    const [id, kind] = [ids[pick(ids.length)], pick(10)];
    if (kind === 0) cluster.crash(id);
    if (kind <= 1) await cluster.deploy(id, release());
    if (kind === 2) cluster.running.get(id)?.takeSnapshot();
    if (kind === 3) cluster.isolated.add(id);
    if (kind === 4 && ids.length < 6) {
      await cluster.deploy(ids[ids.push(ids.length + 1) - 1], release());
      cluster.leader()?.changeMembers({ [pick(2) === 0 ? "addVoters" : "addLearners"]: [ids.length] });
    }
    for (let burst = pick(30); burst > 0; burst--) {
      for (let count = pick(4); count > 0; count--) cluster.leader()?.propose("c");
      await cluster.clock.advance(100);
    }
    await cluster.clock.advance(pick(2) * 2_000);
    cluster.isolated.clear();
  }
}

landingTest("guard: a healthy cluster never stops or warns", async () => {
  for (let seed = 1; seed <= times(200, 4); seed++) {
    const random = seededRandom(seed);
    // Each release writes other bytes for the same state.
    const release = (): Release => seed % 2 === 0 ? OLD : encoded(OLD, `${Math.floor(random.next() * 10)}`);
    await using cluster = await new GuardCluster([1, 2, 3], { snapshotEvery: 20 + seed % 5 * 100 }, seed).begin(
      release,
    );
    await disturb(cluster, release, 30);
    assertEquals(
      [[...cluster.stops], cluster.warnings.filter((text) => text.includes("integrity"))],
      [[], []],
      `seed ${seed}`,
    );
    assertGreater(new Set(cluster.writes.map(({ write }) => write.hardState.marks)).size, 5);
  }
});

landingTest("guard: under load, a rule that differs at its first use is not served for long", async () => {
  for (let seed = 1; seed <= times(200, 4); seed++) {
    const wrap = seed % 2 === 0 ? (release: Release) => release : encoded;
    const wrong = 1 + seed % 3;
    const flawed: Release = {
      ...OLD,
      apply: (text, command, index) => (command === "x" ? CHANGED : OLD).apply(text, command, index),
    };
    await using cluster = await new GuardCluster([1, 2, 3], { forward: true }, seed)
      .begin((id) => wrap(id === wrong ? flawed : OLD));
    cluster.delaysOf = () => [1 + cluster.random.next() * 30];
    const load = async (): Promise<void> => {
      for (let count = seed % 7; count >= 0; count--) cluster.leader()?.propose("c");
      await cluster.clock.advance(100);
    };
    for (let i = cluster.random.next() * 100; i > 0; i--) await load();
    assert(E.isRight(await cluster.until(cluster.leader()!.propose("x"))), `seed ${seed}`);
    for (let ms = 0; cluster.stops.size === 0; ms += 100) {
      assertLessOrEqual(ms, 10_000, `seed ${seed}`);
      await load();
    }
    assertEquals([...cluster.stops.keys()], [wrong]);
  }
});
