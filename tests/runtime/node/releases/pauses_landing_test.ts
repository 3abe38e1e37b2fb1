// Work on a large state pauses a node for seconds. Such a pause must be as short as possible, and must not cost the leader.
import { assertEquals, assertGreaterOrEqual, assertLess } from "@std/assert";
import { managedOf } from "../../../../effects/machine/abilities.ts";
import * as raft from "../../../../effects/mod.ts";
import { IDS } from "../replica/marks/service.ts";
import { Billing, CHARGE, migrate, PLAIN, RULES } from "./billing.ts";
import { releaseTest } from "../../../support/tiers.ts";

/** Each slice of work on the state takes this long. A migration has two. */
const SLICE_MS = 2_000;

/** Runs `machine` as if its state were large. */
async function deployLarge(billing: Billing, machine: object, id: number, options = {}): Promise<void> {
  // With `toWatchers`, a batch has one command, and so takes no slices.
  const stateMachine = { ...raft.stateMachineOf(machine as never), toWatchers: () => null };
  const managed = managedOf(stateMachine)!;
  const attach = managed.attach.bind(managed);
  const pause = () => new Promise<void>((resolve) => billing.clock.after(SLICE_MS, resolve));
  managed.attach = (node) => attach({ ...node, newSlice: () => ({ isOver: true, pause }) });
  await billing.deploy(machine, [id], { stateMachine: stateMachine as never, ...options });
}

const termsOf = (billing: Billing) => IDS.map((id) => billing.node(id).status().term);
const leaderOf = (billing: Billing) => IDS.find((id) => billing.node(id).status().role === "leader")!;

/** Deploys a release to all nodes, and returns when the leader begins its final trial. */
async function untilFinalTrial(billing: Billing, onMigrate: (id: number) => void = () => {}): Promise<void> {
  await billing.send();
  for (const id of IDS) {
    const convert = (old: typeof PLAIN.initial) => (onMigrate(id), migrate(old));
    await deployLarge(billing, raft.defineMachine({ ...RULES, version: 1, previous: PLAIN, migrate: convert }), id);
    if (id < 3) await billing.clock.advance(10 * SLICE_MS);
  }
  const isSwitching = () => IDS.some((id) => billing.machineAt(id)?.activity === "switch");
  assertEquals(await billing.clock.runUntil(isSwitching, 60_000), true);
}

Deno.test("followers migrate while the leader runs its final trial, and only once", async () => {
  await using billing = await Billing.running(PLAIN);
  const calls = IDS.map(() => 0);
  await untilFinalTrial(billing, (id) => calls[id - 1]++);
  const began = billing.clock.now();
  await billing.clock.runUntil(() => IDS.every((id) => billing.machineAt(id)?.version === 1), 60_000);
  assertLess(billing.clock.now() - began, 3 * SLICE_MS);
  assertEquals(calls, [3, 3, 3]);
});

Deno.test("a leader keeps its office while migrate blocks it for longer than an election timeout", async () => {
  await using billing = await Billing.running(PLAIN);
  await untilFinalTrial(billing);
  const before = termsOf(billing);
  const leader = leaderOf(billing);
  await billing.clock.advance(500);
  // A link keeps the order of its messages, so the followers hear nothing for this long, as from a leader that blocks.
  billing.network.set({ minDelayMs: 3_000, maxDelayMs: 3_000 }, { from: leader });
  await billing.clock.advance(200);
  billing.network.set({ minDelayMs: 1, maxDelayMs: 3 }, { from: leader });
  await billing.clock.advance(20_000);
  assertEquals([await billing.send(), termsOf(billing)], [20, before]);
});

Deno.test("a leader that dies in its final trial is replaced, and its successor switches", async () => {
  await using billing = await Billing.running(PLAIN);
  await untilFinalTrial(billing);
  const leader = leaderOf(billing);
  const others = IDS.filter((id) => id !== leader);
  await billing.clock.advance(500);
  billing.network.partition([[leader], others]);
  await billing.clock.advance(2 * SLICE_MS + 5_000);
  assertEquals(await billing.send(CHARGE, { at: others[0] }), 20);
  billing.network.healAll();
  await billing.clock.advance(20_000);
  assertEquals([await billing.credits(), billing.stopped], [Array(3).fill(9_970), []]);
});

/** Each walk of this state takes several slices. */
const LARGE = {
  ...PLAIN,
  initial: { balance: 10_000, rows: Array(12_000).fill(0) },
  apply: (state: { balance: number }) => [{ ...state, balance: state.balance - 1 }, 1],
};

/** Proposes a command at each node every 200 ms, and returns the longest time that a call has taken. */
async function longestCallMs(billing: Billing, durationMs: number, onStep = () => {}): Promise<number> {
  let longest = 0;
  for (const end = billing.clock.now() + durationMs; billing.clock.now() < end; onStep()) {
    const began = billing.clock.now();
    for (const id of IDS) {
      void billing.node(id).propose(CHARGE as never, { timeoutMs: 60_000 })
        .then(() => longest = Math.max(longest, billing.clock.now() - began));
    }
    await billing.clock.advance(200);
  }
  return longest;
}

releaseTest("nodes with a large state take their snapshots in turn, and the leader stays", async () => {
  await using billing = new Billing();
  for (const id of IDS) await deployLarge(billing, LARGE, id, { compaction: { entries: 2_000 } });
  for (const id of IDS) await billing.wait(billing.node(id).compact());
  const before = termsOf(billing);
  const snapshotOf = (id: number) => billing.node(id).status().snapshot;
  const first = IDS.map(snapshotOf);
  const takenAt = new Map<number, number>();
  await longestCallMs(billing, 200_000, () => {
    for (const id of IDS) if (snapshotOf(id) > first[id - 1] && !takenAt.has(id)) takenAt.set(id, billing.clock.now());
  });
  assertGreaterOrEqual(takenAt.get(2)! - takenAt.get(1)!, 4 * SLICE_MS);
  assertGreaterOrEqual(takenAt.get(3)! - takenAt.get(2)!, 4 * SLICE_MS);
  assertEquals(termsOf(billing), before);
});

Deno.test("a call that waits for the snapshot of a large state does not wait for a mark too", async () => {
  const longestWith = async (options: object) => {
    await using billing = new Billing();
    for (const id of IDS) await deployLarge(billing, LARGE, id, options);
    // After two slow marks, the third is due at 80 s.
    await longestCallMs(billing, 79_500 - billing.clock.now());
    for (const id of IDS) void billing.node(id).compact();
    return await longestCallMs(billing, 20_000);
  };
  const withoutMarks = await longestWith({ strictReplay: false });
  assertGreaterOrEqual(withoutMarks, SLICE_MS);
  assertLess(await longestWith({}), withoutMarks + SLICE_MS / 4);
});

Deno.test("a voter that has skipped a mark soon decides between two others that differ", async () => {
  await using billing = new Billing();
  let loss = 0;
  const apply = (state: { balance: number }) => [{ ...state, balance: state.balance - 1 - loss }, 1];
  for (const id of IDS) await deployLarge(billing, id === 2 ? { ...LARGE, apply } : LARGE, id);
  await longestCallMs(billing, 70_000 - billing.clock.now());
  loss = 1;
  await longestCallMs(billing, 79_500 - billing.clock.now());
  void billing.node(1).compact();
  await longestCallMs(billing, 15_000);
  assertEquals(billing.stopped, [2]);
  assertEquals(await billing.send(CHARGE, { at: 3 }), 1);
});
