/** Each simulated fault has its intended effect and is healed. */
import { assert, assertEquals, assertExists, assertGreater, assertGreaterOrEqual, assertLess } from "@std/assert";
import type { Check } from "../../../../effects/checks/invariants/check.ts";
import { FAULT_NAMES, type FaultName } from "../../../../effects/testing/trials/faults.ts";
import { makePlan } from "../../../../effects/testing/sim/plan/make_plan.ts";
import type { RunOutcome, Tally } from "../../../../effects/testing/sim/observe/outcome.ts";
import type { PlannedEvent } from "../../../../effects/testing/trials/events.ts";
import { PROFILES } from "../../../../effects/testing/sim/plan/profiles.ts";
import { addTallies, emptyTally } from "../../../../effects/testing/sim/observe/tally.ts";
import type { SimWorld } from "../../../../effects/testing/sim/workload.ts";
import { counterApp, planOf, proposals } from "../setup.ts";
import { releaseTest } from "../../../support/tiers.ts";
import { runPlan } from "../strict_changes.ts";

/** Observations from a run. */
interface Seen {
  readonly outcome: RunOutcome;
  readonly world: SimWorld<number, number, null, number>;
  /** The time, node and type of each handled message. */
  readonly steps: readonly { readonly at: number; readonly id: number; readonly type: string }[];
  /** The time, sender and receiver of each sent message. */
  readonly sent: readonly { readonly at: number; readonly from: number; readonly to: number }[];
  /** The time, node and last log index of each start. */
  readonly starts: readonly { readonly at: number; readonly id: number; readonly last: number }[];
  readonly crashes: readonly { readonly at: number; readonly id: number }[];
}

async function see(events: readonly PlannedEvent[], options: Parameters<typeof planOf>[1] = {}): Promise<Seen> {
  const [steps, sent, starts, crashes]: [
    Seen["steps"][number][],
    Seen["sent"][number][],
    Seen["starts"][number][],
    Seen["crashes"][number][],
  ] = [[], [], [], []];
  let seen: SimWorld<number, number, null, number> | null = null;
  const now = (): number => seen?.clock.now() ?? 0;
  const check: Check = {
    name: "watch",
    stepped: ({ host: { id }, message: { type } }) => void steps.push({ at: now(), id, type }),
    released: ({ from, to }) => void sent.push({ at: now(), from, to }),
    started: ({ id }, node) => void starts.push({ at: now(), id, last: node.log.last.index }),
    crashed: ({ id }) => void crashes.push({ at: now(), id }),
  };
  const workload = (world: SimWorld<number, number, null, number>) => proposals(seen = world);
  const outcome = await runPlan(counterApp, planOf(events, options), { workload, checks: [check] });
  assertEquals(outcome.failure, null);
  assertExists(seen);
  return { outcome, world: seen, steps, sent, starts, crashes };
}

function counted({ outcome: { tally } }: Seen, name: FaultName): number {
  return tally.faults[name];
}

releaseTest("the chaos profile injects every fault, and the cluster recovers", async () => {
  let tally: Tally = emptyTally();
  for (let seed = 1; seed <= 60 && (seed <= 12 || FAULT_NAMES.some((name) => tally.faults[name] === 0)); seed++) {
    const plan = makePlan(seed, { faults: PROFILES.chaos, seconds: 30 });
    const { failure, tally: more } = await runPlan(counterApp, plan);
    assertEquals(failure, null, `seed ${seed}`);
    tally = addTallies(tally, more);
  }
  for (const name of FAULT_NAMES) assert(tally.faults[name] > 0, `${name} did not occur`);
  assertGreater(tally.snapshotsRestored, 0);
  assertGreater(tally.elections, 12);
});

Deno.test("a paused node handles nothing, then catches up", async () => {
  const seen = await see([{ type: "freezes", at: 3_000, node: 2, forMs: 1_600 }]);
  assertEquals(counted(seen, "freezes"), 1);
  const during = ({ at }: { readonly at: number }): boolean => at > 3_000 && at < 4_600;
  assertEquals(seen.steps.filter((step) => step.id === 2 && during(step)), []);
  assertEquals(seen.sent.filter((message) => message.from === 2 && during(message)), []);
  assertExists(seen.sent.find((message) => message.to === 2 && during(message)));
  const afterwards = seen.steps.filter(({ at, id }) => id === 2 && at >= 4_600 && at < 4_601);
  assertGreater(afterwards.length, 10);
  assertExists(afterwards.find(({ type }) => type === "Tick"));
});

Deno.test("a paused leader is deposed", async () => {
  const seen = await see([{ type: "freezes", at: 3_000, node: "leader", forMs: 2_500 }]);
  assertEquals(seen.outcome.tally.elections, 2);
});

Deno.test("a node with a fast clock ticks more often", async () => {
  const { steps } = await see([], { clockDrift: 0.3 });
  const ticks = [1, 2, 3].map((id) => steps.filter((step) => step.id === id && step.type === "Tick").length);
  assert(Math.max(...ticks) > 1.05 * Math.min(...ticks), `${ticks}`);
  const even = (await see([])).steps;
  assertEquals(
    new Set([1, 2, 3].map((id) => even.filter((step) => step.id === id && step.type === "Tick").length)).size,
    1,
  );
});

Deno.test("a crashed node restarts", async () => {
  const seen = await see([{ type: "crashes", at: 3_000, node: 2, forMs: 1_000 }]);
  const [crash] = seen.crashes;
  assertEquals([seen.crashes.length, crash.id, counted(seen, "crashes")], [1, 2, 1]);
  const again = seen.starts[seen.starts.length - 1];
  assertEquals(again.id, 2);
  assertGreater(again.last, 0);
  assertGreaterOrEqual(again.at - crash.at, 1_000);
  assertEquals(seen.steps.filter(({ at, id }) => id === 2 && at > crash.at && at < again.at), []);
  assertEquals(seen.world.hosts.map(({ incarnation }) => incarnation), [1, 2, 1]);
});

Deno.test("a blackout crashes all nodes at once", async () => {
  const seen = await see([{ type: "blackouts", at: 3_000, forMs: 500 }]);
  assertEquals(seen.crashes.map(({ at, id }) => [at, id]), [[3_000, 1], [3_000, 2], [3_000, 3]]);
  assertEquals(seen.starts.length, 6);
});

Deno.test("a node stops when an fsync fails, and starts again", async () => {
  const seen = await see([{ type: "failedSyncs", at: 3_000, node: 2, forMs: 3_000 }]);
  assertEquals([counted(seen, "failedSyncs"), seen.crashes.map(({ id }) => id)], [1, [2]]);
  assertEquals(seen.world.hosts[1].incarnation, 2);
});

Deno.test("a node whose disk fills up keeps running, and takes entries again once there is room", async () => {
  const seen = await see([{ type: "fullDisks", at: 3_000, node: 2, forMs: 3_000 }]);
  assertEquals([counted(seen, "fullDisks"), seen.crashes], [1, []]);
  const appends = (from: number, to: number) =>
    seen.steps.filter(({ at, id, type }) => id === 2 && type === "Append" && at > from && at < to).length;
  assertLess(appends(4_000, 6_000), appends(1_000, 3_000) / 4);
  assertEquals(seen.world.hosts[1].log().last, seen.world.hosts[0].log().last);
});

Deno.test("a wiped node is refused under its old ID and replaced", async () => {
  const seen = await see([{ type: "wipedDisks", at: 3_000, node: 2, forMs: 500 }]);
  assertEquals(counted(seen, "wipedDisks"), 1);
  const { hosts, leader } = seen.world;
  assertEquals(hosts.map(({ gone }) => gone), [false, true, false, false]);
  assertEquals(leader?.node?.configuration.voters, [1, 3, 4]);
  assertEquals(hosts[3].log().last, hosts[0].log().last);
  assert(!seen.steps.some(({ at, id }) => id === 2 && at > 3_000), "checks see nothing of a node without its memory");
});

releaseTest("after a bit flip the cluster has three voters again, by repair or replacement", async () => {
  for (const where of [0.001, 0.1, 0.5, 0.999]) {
    const seen = await see([{ type: "flippedBits", at: 3_000, node: 2, where, forMs: 300 }], { seconds: 12 });
    assertEquals(
      [counted(seen, "flippedBits"), seen.world.leader?.node?.configuration.voters.length],
      [1, 3],
      `at ${where}`,
    );
  }
});

releaseTest("no more than a minority of the voters loses its disk at the same time", async () => {
  const wipe = (node: number): PlannedEvent => ({ type: "wipedDisks", at: 3_000 + node, node, forMs: 1_000 });
  assertEquals(counted(await see([1, 2, 3].map(wipe)), "wipedDisks"), 1);
  assertEquals(counted(await see([1, 2, 3, 4, 5].map(wipe), { nodes: 5 }), "wipedDisks"), 2);
});

releaseTest("members are removed, demoted, added and replaced", async () => {
  const seen = await see([
    { type: "memberChanges", at: 3_000, node: 4, change: "demote" },
    { type: "memberChanges", at: 5_000, node: 4, change: "add" },
    { type: "memberChanges", at: 7_000, node: 5, change: "remove" },
    { type: "memberChanges", at: 9_000, node: 1, change: "add" },
    { type: "memberChanges", at: 11_000, node: "leader", change: "swap" },
  ], { nodes: 5, seconds: 14 });
  assertEquals(counted(seen, "memberChanges"), 5);
  assertEquals(seen.world.hosts.length, 7);
  assertEquals(seen.world.hosts.filter(({ gone }) => gone).length, 2);
});

Deno.test("leadership is transferred and snapshots are taken", async () => {
  const seen = await see([
    { type: "transfers", at: 3_000, to: 1 },
    { type: "transfers", at: 4_000, to: 2 },
    { type: "snapshots", at: 5_000, node: "leader" },
  ]);
  assertGreaterOrEqual(counted(seen, "transfers"), 1);
  assertGreaterOrEqual(seen.outcome.tally.elections, 2);
  assertEquals(counted(seen, "snapshots"), 1);
  assertExists(seen.steps.find(({ type }) => type === "SnapshotAvailable"));
});

Deno.test("overlapping partitions each last for their duration", async () => {
  const seen = await see([
    { type: "partitions", at: 3_000, mask: 0b001, forMs: 2_000 },
    { type: "oneWayCuts", at: 3_500, from: 2, to: 3, forMs: 300 },
    { type: "partialCuts", at: 6_000, pairs: [[1, 2]], forMs: 500 },
    { type: "bridges", at: 7_000, bridge: 2, mask: 0b100, forMs: 500 },
    { type: "slowLinks", at: 8_000, node: 1, delayMs: 300, forMs: 500 },
    { type: "slowNodes", at: 8_000, node: 2, delayMs: 30, forMs: 500 },
  ]);
  for (const name of ["partitions", "oneWayCuts", "partialCuts", "bridges", "slowLinks", "slowNodes"] as const) {
    assertEquals(counted(seen, name), 1, name);
  }
  const fromPeers = ["Append", "AppendResponse", "Heartbeat", "HeartbeatResponse"];
  const heard = (from: number, to: number) =>
    seen.steps.filter(({ at, id, type }) => id === 1 && at > from && at < to && fromPeers.includes(type));
  assertEquals(heard(3_100, 5_000), [], "the end of the shorter fault must not heal the partition");
  assertGreater(heard(5_000, 6_000).length, 0, "the partition must end before the next fault");
});

Deno.test("an event for a removed node is redirected or skipped", async () => {
  const seen = await see([
    { type: "wipedDisks", at: 3_000, node: 2, forMs: 300 },
    { type: "crashes", at: 7_000, node: 2, forMs: 300 },
    { type: "crashes", at: 8_000, node: 77, forMs: 300 },
  ]);
  const crashed = seen.crashes.filter(({ at }) => at >= 7_000).map(({ id }) => id);
  assertEquals([crashed.length, crashed.includes(2)], [2, false]);
});

/** The longest interval between `from` and `to` in which node 2 handles no message of these types. */
async function silenceOf(
  types: readonly string[],
  { events, from, to }: { readonly events: readonly PlannedEvent[]; readonly from: number; readonly to: number },
): Promise<number> {
  const { steps } = await see(events);
  const at = steps.filter((step) => step.id === 2 && types.includes(step.type)).map((step) => step.at);
  const within = [from, ...at.filter((time) => time > from && time < to), to];
  return Math.max(...within.slice(1).map((next, i) => next - within[i]));
}

releaseTest("a node stays slow until its last slowdown ends or the cluster is healed", async () => {
  const slow = (at: number, delayMs: number, forMs: number): PlannedEvent => {
    return { type: "slowNodes", at, node: 2, delayMs, forMs };
  };
  const silence = (events: readonly PlannedEvent[], from: number, to: number): Promise<number> =>
    silenceOf(["Append", "Heartbeat", "Tick"], { events, from, to });
  const first = [slow(2_000, 900, 1_000), slow(2_500, 900, 3_000)];
  assert(await silence(first, 3_900, 5_500) > 200, "the end of the first has ended the second");
  assertLess(await silence(first, 7_000, 9_000), 200);
  const inner = [slow(2_000, 900, 3_500), slow(2_500, 20, 300)];
  assert(await silence(inner, 3_700, 5_500) > 200, "the end of the second has ended the first");
  const { outcome } = await see([slow(2_000, 900, 60_000), slow(2_500, 900, 7_510)]);
  assert(outcome.tally.simulatedMs < 12_000, "it is slow again after everything was made good");
  const again: PlannedEvent = { type: "crashes", at: 2_300, node: 2, forMs: 100 };
  assert(
    await silence([slow(2_000, 900, 2_000), again, slow(3_500, 900, 4_000)], 4_800, 7_500) > 200,
    "another process",
  );
});
