// A member's trial of `migrate`: whatever that function does, no node that serves may stop.
import { assertEquals, assertLess, assertMatch, assertRejects } from "@std/assert";
import * as raft from "../../../../effects/mod.ts";
import { right } from "../../../support/either.ts";
import { IDS } from "../replica/marks/service.ts";
import { Billing, CHARGE, FIRST, migrate, PLAIN, RULES } from "./billing.ts";

type Old = typeof PLAIN.initial;

function release(convert: (old: Old) => ReturnType<typeof migrate>): object {
  return raft.defineMachine({ ...RULES, version: 1, previous: PLAIN, migrate: convert });
}

/** It fails only from the second charge on. */
const PICKY = release((old) => {
  if (old.balance < 9_990) throw new Error("no such row");
  return migrate(old);
});

Deno.test("a faulty release halts the deploy at its first node, which goes on serving", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.send().then(() => billing.send());
  await billing.deploy(PICKY, [1]);
  const { failure, haltsDeploy } = billing.machineAt(1)!;
  assertEquals([failure, haltsDeploy], ["The migration to version 1 fails: no such row.", true]);
  assertEquals(await billing.send(CHARGE, { at: 1 }), 10);
  await billing.deploy(FIRST, [1]);
  assertEquals(billing.machineAt(1), { version: 0, oldestNeeded: 0, waitsFor: [2, 3] });
  // Once no voter has the previous release, failing the probe would leave nobody ready.
  await billing.deploy(PICKY);
  assertEquals(IDS.map((id) => billing.machineAt(id)?.haltsDeploy), IDS.map(() => undefined));
});

Deno.test("a fix stops no node in any order of restarts, even if their rehearsals had passed", async () => {
  for (const order of [[1, 2, 3], [3, 1, 2], [2, 3, 1]]) {
    await using billing = await Billing.running(PLAIN);
    await billing.send();
    await billing.deploy(PICKY, [1, 2]);
    await billing.send();
    await billing.deploy(PICKY, [3]);
    for (const id of order) {
      assertEquals(billing.machineAt(id)?.version, 0);
      await billing.deploy(FIRST, [id]);
      right(await billing.wait(billing.node(id).transferLeadership(id)));
      await billing.clock.advance(5_000);
    }
    assertEquals([await billing.send(), billing.stopped], [20, []]);
  }
});

Deno.test("a member that is down holds the switch back if its last rehearsal has failed", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.send().then(() => billing.send());
  await billing.deploy(PICKY, [3]);
  await billing.close(3);
  await billing.deploy(FIRST, [1, 2]);
  await billing.settle();
  assertEquals([await billing.send(), billing.machineAt(1)?.waitsFor], [10, [3]]);
});

Deno.test("a migrate that has crashed its process is not tried again, until a restart or another build", async () => {
  for (const isFixed of [false, true]) {
    await using billing = await Billing.running(PLAIN);
    await billing.send();
    let calls = 0;
    const fatal = release((old) => (calls++, migrate(old)));
    await billing.start(1, fatal as never);
    assertEquals(await billing.clock.runUntil(() => calls > 0, 10_000), true);
    await billing.kill(1);
    await billing.clock.advance(100); // unlike a real process, this one finishes its trial
    const before = calls;
    await billing.deploy(isFixed ? FIRST : fatal, [1]);
    if (!isFixed) {
      assertMatch(`${billing.machineAt(1)?.failure}`, /ended while it tried `migrate`/);
      assertMatch(JSON.stringify(await billing.wait(billing.node(1).read(null))), /QueryFailed/);
      await billing.clock.advance(60_000);
      assertEquals([await billing.send(), calls], [10, before]);
      await billing.deploy(fatal, [1]);
    }
    assertEquals(billing.machineAt(1), { version: 0, oldestNeeded: 0, waitsFor: [2, 3] });
  }
});

Deno.test("the leader migrates once for its trial and its switch, and a follower once at the switch", async () => {
  await using billing = await Billing.running(PLAIN);
  await billing.send();
  const calls = IDS.map(() => 0);
  for (const id of IDS) await billing.deploy(release((old) => (calls[id - 1]++, migrate(old))), [id]);
  assertEquals([await billing.send(), calls], [20, [3, 3, 3]]);
});

Deno.test("reads that wait for a migrated view share it", async () => {
  await using billing = await Billing.running(PLAIN);
  let calls = 0;
  await billing.deploy(release((old) => (calls++, migrate(old))), [1]);
  const node = billing.node(1);
  calls = 0;
  const rounds = Array.from({ length: 50 }, async (_, i) => {
    await new Promise<void>((resolve) => billing.clock.after(i / 5, resolve));
    right(await node.propose(CHARGE as never));
    return Object(right(await node.read(null))).credit <= 10_000 - 10 * (i + 1);
  });
  assertEquals(await billing.wait(Promise.all(rounds)), Array(50).fill(true));
  assertLess(calls, 5);
});

Deno.test("status and the error of a request name a switch that it has waited for", async () => {
  await using billing = await Billing.running(PLAIN, 1);
  await billing.send();
  const node = await billing.start(1, FIRST as never);
  assertEquals(await billing.clock.runUntil(() => billing.machineAt(1)?.activity === "switch", 10_000), true);
  const result = await billing.wait(node.propose(CHARGE as never, { timeoutMs: 1 }));
  assertMatch(JSON.stringify(result), /waited for `migrate` to version 1/);
});

Deno.test("due is refused beside the apply of stateMachineOf", async () => {
  await using billing = new Billing({ size: 1 });
  const stateMachine = { ...raft.stateMachineOf(PLAIN), due: () => null } as never;
  await assertRejects(() => billing.start(1, PLAIN as never, { stateMachine }), raft.StartFailure, "`due` cannot");
});

Deno.test("a migrate whose result depends on the process stops no node, and a fix works in any order", async () => {
  const withPrice = (price: number) => release((old) => ({ ...migrate(old), price }));
  for (const order of [[1, 2, 3], [3, 1, 2], [2, 3, 1]]) {
    await using billing = await Billing.running(PLAIN);
    await billing.send();
    for (const id of IDS) await billing.deploy(withPrice(20 + id), [id]);
    assertMatch(billing.lines.join("\n"), /keeps version 0\. .*another state on nodes? [\d, ]+ than on the leader/);
    for (const id of order) {
      await billing.clock.advance(30_000);
      assertEquals([IDS.map((id) => billing.machineAt(id)?.version), billing.stopped], [[0, 0, 0], []]);
      await billing.deploy(FIRST, [id]);
    }
    await billing.clock.advance(30_000);
    assertEquals([await billing.send(), await billing.credits(), billing.stopped], [20, Array(3).fill(9_970), []]);
  }
});

Deno.test("without marks, or with a digest, the results of migrate may differ between the members", async () => {
  const withDigest = (machine: object) => ({
    stateMachine: { ...raft.stateMachineOf(machine as never), digest: () => "the same" } as never,
  });
  for (const optionsFor of [() => ({ strictReplay: false }), withDigest]) {
    await using billing = await Billing.running(PLAIN);
    await billing.send();
    for (const id of IDS) {
      const machine = release((old) => ({ ...migrate(old), cache: id }));
      await billing.deploy(machine, [id], optionsFor(machine));
    }
    await billing.clock.advance(30_000);
    assertEquals([await billing.send(), billing.stopped], [20, []]);
  }
});
