// A release that `release: "manual"` holds back until `node.release()`.
import { assertEquals, assertMatch } from "@std/assert";
import * as raft from "../../../../effects/mod.ts";
import { IDS } from "../replica/marks/service.ts";
import { Billing, FIRST, migrate, PLAIN, RULES, SECOND, SET_PRICE } from "./billing.ts";

const MANUAL = { release: "manual" } as const;

/** A cluster that has applied a command with the plain machine, and whose members all have `machine`. */
async function holding(machine: object = FIRST): Promise<Billing> {
  const billing = await Billing.running(PLAIN);
  await billing.send();
  await billing.deploy(machine, IDS, MANUAL);
  return billing;
}

/** The version, or the reason and the message of a failure. */
async function release(billing: Billing, at: number, options?: raft.RequestOptions): Promise<number | string> {
  const result = await billing.wait(billing.node(at).release(options));
  if (result._tag === "Right") return result.right;
  return `${"reason" in result.left ? result.left.reason : result.left.type}: ${result.left.message}`;
}

const leaderOf = (billing: Billing): number => billing.node(1).status().leader?.id ?? 0;

Deno.test("a held release keeps the old rules, can be rolled back, and switches at a call on any node", async () => {
  for (const isLeader of [true, false]) {
    await using billing = await holding();
    await billing.clock.advance(30_000);
    assertEquals(billing.machineAt(1), { version: 0, oldestNeeded: 0, waitsFor: [], held: true });
    assertMatch(billing.lines.join("\n"), /The release is held/);
    const before = billing.clock.now();
    assertMatch(`${await billing.send(SET_PRICE)}`, /^NotReleased: .*is held.*node\.release\(\)/);
    assertEquals([await billing.send(), billing.clock.now() - before < 1_000], [10, true]);
    await billing.deploy(PLAIN);
    assertEquals(await billing.send(), 10);
    await billing.deploy(FIRST, IDS, MANUAL);
    const at = IDS.find((id) => (id === leaderOf(billing)) === isLeader) ?? 0;
    assertEquals([await release(billing, at), await billing.send(), await release(billing, at)], [1, 20, 1]);
    assertEquals([billing.machineAt(at)?.held, billing.stopped], [undefined, []]);
    await billing.deploy(SECOND, IDS, MANUAL);
    assertEquals([await billing.send(), await release(billing, at), await billing.send()], [20, 2, 40]);
  }
});

Deno.test("a new cluster needs no call, but one that has a version does, even without a command", async () => {
  await using billing = new Billing();
  await billing.deploy(FIRST, IDS, MANUAL);
  await billing.settle();
  assertEquals(billing.machineAt(1)?.version, 1);
  await billing.deploy(SECOND, IDS, MANUAL);
  assertEquals(await billing.send(), 20);
});

Deno.test("one member with the option holds the release, whichever node leads", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.send();
  await billing.deploy(FIRST, [1], MANUAL);
  await billing.deploy(FIRST, [2, 3], { leaderPriority: 1 });
  await billing.clock.advance(60_000);
  assertEquals([leaderOf(billing) === 1, await billing.send()], [false, 10]);
  await billing.deploy(FIRST, [1]);
  assertEquals(await billing.send(), 20);
});

Deno.test("a call that is refused or aborted lets no later deploy switch", async () => {
  await using billing = await Billing.running(FIRST);
  await billing.deploy(SECOND, [1, 2], MANUAL);
  for (const at of [1, 3]) {
    assertMatch(`${await release(billing, at)}`, /^NotReleased: Cannot switch to version 2.*until node 3 runs/);
  }
  await billing.deploy(SECOND, [3], MANUAL);
  assertMatch(`${await release(billing, 1, { signal: AbortSignal.abort() })}`, /^Timeout/);
  await billing.settle();
  assertEquals(await billing.send(), 20);
});

Deno.test("a call names a final trial that fails, and the fix is held again", async () => {
  const picky = (old: { balance: number }) => {
    if (old.balance < 9_990) throw new Error("late data");
    return migrate(old);
  };
  const query = (state: unknown): unknown => state;
  await using billing = await holding(
    raft.defineMachine({ ...RULES, version: 1, previous: { ...PLAIN, query }, migrate: picky }),
  );
  await billing.send();
  assertMatch(`${await release(billing, 2)}`, /^NotReleased: .*`migrate` has failed/);
  await billing.deploy(FIRST, IDS, MANUAL);
  await billing.settle();
  assertEquals([await billing.send(), await release(billing, 2), await billing.send()], [10, 1, 20]);
});

Deno.test("a call survives the loss of the leader", async () => {
  await using billing = await holding();
  const leader = leaderOf(billing);
  const at = leader === 1 ? 2 : 1;
  const released = billing.node(at).release({ timeoutMs: 20_000 });
  await billing.clock.advance(20);
  await billing.close(leader);
  assertEquals(await billing.wait(released), { _tag: "Right", right: 1 });
});

Deno.test("a machine without versions has nothing to release", async () => {
  await using billing = await Billing.running(PLAIN, 1);
  assertMatch(`${await release(billing, 1)}`, /^InvalidRequest: .*no versions/);
});
