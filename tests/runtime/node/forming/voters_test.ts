// The facts that running nodes collect for `wantedVoters`, and the changes that follow.
import { assertEquals, assertLess, fail } from "@std/assert";
import { right } from "../../../support/either.ts";
import { landingTest } from "../../../support/tiers.ts";
import { isReady, Pods } from "./pods.ts";

landingTest("three new processes that crash do not stop three healthy ones, even if one of them led", async () => {
  await using pods = new Pods();
  const founders = await pods.add(3);
  const young = await pods.add(2);
  await pods.lead(young[1]);
  const [held] = await pods.add(1);
  await pods.assertVoters([...founders, ...young]);
  assertEquals(isReady(held), false);
  await pods.crash(...young, held);
  await pods.assertServes(founders[0]);
});

landingTest("a leader leaves beside a dead voter at once, without a new connection", async () => {
  await using pods = new Pods();
  const [leader, dead, survivor] = await pods.add(3);
  await pods.lead(leader);
  await pods.crash(dead);
  await pods.clock.advance(12_000);
  pods.isDraining = true;
  assertLess(await pods.close(leader), 1_500);
  await pods.assertVoters([survivor]);
  await pods.assertServes(survivor);
});

landingTest("a founder that is lost before its first connection is replaced", async () => {
  await using pods = new Pods();
  const starting = Promise.all([pods.start(), pods.start()]);
  void pods.start(undefined, true);
  const survivors = await pods.clock.waitFor(starting);
  await pods.assertServes(survivors[0]);
  await pods.assertVoters([...survivors, ...await pods.add(1)], 12_000);
});

landingTest("a full surge finishes, and young voters give their votes back when established ones leave", async () => {
  await using pods = new Pods();
  const founders = await pods.add(3);
  const surge = await pods.add(3);
  await pods.assertVoters([...founders, ...surge], 30_000);
  await pods.clock.advance(3_000);
  const young = await pods.add(4);
  await pods.assertVoters([...founders, ...surge, ...young]);
  await pods.lead(surge[0]);
  await pods.close(...founders);
  await pods.assertVoters([...surge, ...young.slice(0, 2)], 1_500);
  await pods.clock.advance(200);
  assertEquals(young.map(isReady), [true, true, false, false]);
  await pods.assertVoters([...surge, ...young], 30_000);
});

landingTest("a leader that has just joined knows who is dead", async () => {
  await using pods = new Pods();
  const [first, second, dead] = await pods.add(3);
  await pods.crash(dead);
  await pods.clock.advance(4_000);
  const [young] = await pods.add(1);
  assertEquals(isReady(young), false);
  right(await pods.clock.waitFor(first.node.changeMembers({ promote: [young.node.id] })));
  await pods.lead(young);
  await pods.assertVoters([first, second, young], 6_000);
});

landingTest("scaling from twelve to three takes no probe for each pair of members", async () => {
  await using pods = new Pods();
  const all = await pods.add(12);
  await pods.assertVoters(all, 35_000);
  await pods.lead(all[11]);
  pods.probeCount = 0;
  assertLess(await pods.close(...all.slice(3)), 1_500);
  assertLess(pods.probeCount, 4 * all.length);
  await pods.assertVoters(all.slice(0, 3));
});

landingTest(
  "a second bad release cannot outvote the long-running processes of one that cannot read the state",
  async () => {
    await using pods = new Pods();
    const founders = await pods.add(3);
    await pods.assertServes(founders[0]);
    pods.migration = { appVersion: 1, migrate: () => fail("a bug") };
    for (const founder of founders) {
      await pods.add(1);
      await pods.close(founder);
    }
    await pods.clock.advance(31_000);
    pods.migration = { appVersion: 1, migrate: Number };
    const crashing = await pods.add(3);
    await pods.clock.advance(5_000);
    assertEquals(crashing.map(isReady), [true, true, false]);
    await pods.crash(...crashing);
    await pods.clock.advance(12_000);
    await pods.assertServes((await pods.add(1))[0]);
  },
);
