// Nodes that change other rows than their peers, and the steps of "Results differ" in docs/guides/troubleshooting.md.
import { assertEquals, assertGreater, assertMatch, assertNotEquals, assertStringIncludes } from "@std/assert";
import { wait } from "../../../../../effects/base/clock/clock.ts";
import * as raft from "../../../../../effects/mod.ts";
import { left, right } from "../../../../support/either.ts";
import { EDITED, ledger, RIGHT, Shop } from "./ledger.ts";

const SHORT_LOG = { compaction: { entries: 20, keep: 2 } };

function isBallot(parcel: object): boolean {
  return Object(parcel).message?.type === "ForwardedReadIndex";
}

Deno.test("an edited leader or follower answers nothing wrong, halts the deploy, and serves after a rollback", async () => {
  for (const leader of [3, 1]) {
    await using shop = await Shop.open();
    await shop.deploy(3, ledger((order) => order > 10 ? -order : order));
    await shop.lead(leader);
    const first = shop.node(leader).status().commit + 1 + 10 - shop.written;
    const outcomes = await shop.wait(Promise.all(Array.from({ length: 20 }, () => shop.order(3))));
    assertEquals(outcomes.slice(7).map((one) => Object(one).left?.type), new Array(13).fill("Unknown"));
    await shop.clock.advance(3_000);
    assertEquals(shop.halting, [3]);
    assertMatch(
      shop.alarm(3),
      new RegExp(`at entry ${first}, .*majority.*the previous release`),
    );
    assertStringIncludes(shop.errors.map(({ message }) => message).join(), `node 3: at entry ${first},`);
    assertEquals(await shop.outcome(shop.read(3)), "ok");

    await shop.assertServes(1, 2);
    await shop.clock.advance(leader === 3 ? 6 * 60_000 : 3_000);
    assertStringIncludes(shop.alarm(3), "only keeps the log");
    assertEquals([await shop.outcome(shop.read(3)), shop.stopped], ["Aborted", []]);

    await shop.deploy(3, RIGHT);
    await shop.assertServes(3, 1, 2);
    assertEquals([shop.halting, shop.alarmed], [[], []]);
  }
});

Deno.test("no read, barrier, report, watch event or backup leaves a node before its result is confirmed", async () => {
  await using shop = await Shop.open();
  const node = shop.node(1);
  await shop.clock.advance(500);
  const events = node.watch({ snapshot: false })[Symbol.asyncIterator]();
  shop.network.setFilter((_from, _to, parcel) => !isBallot(parcel));
  const requests: Promise<unknown>[] = [shop.order(1, 10_000), events.next()];
  await shop.clock.advance(100);
  const passing = { barrier: () => Promise.resolve({ _tag: "Right", right: 0 } as const) };
  requests.push(shop.read(1), node.barrier(), node.backup(), shop.machine(1).report(passing, "select * from orders"));
  const answered: number[] = [];
  requests.forEach((request, i) => request.then(() => answered.push(i)));
  await shop.clock.advance(1_000);
  assertEquals(answered, []);
  assertEquals(right(await node.read({ name: "rows" } as never, { consistency: "stale" })) as unknown, [
    [1, 1],
    [2, 2],
    [3, 3],
    [4, 4],
  ]);

  shop.network.setFilter(() => true);
  const results = (await shop.wait(Promise.all(requests))).map(Object);
  assertEquals(results.map(({ _tag, value }) => _tag ?? value.type), [
    "Right",
    "Applied",
    ...new Array(4).fill("Right"),
  ]);
  results[4].right.close();
  await events.return?.();
});

Deno.test("random and reworded replies stop nothing", async () => {
  await using shop = await Shop.open();
  for (const id of [1, 2, 3]) await shop.deploy(id, ledger(undefined, ` on node ${id}`));
  await shop.assertServes(1, 2, 3);
  await shop.settle();
  assertEquals(shop.errors, []);
});

Deno.test("two voters that differ refuse requests, until one is repaired from the other", async () => {
  await using shop = await Shop.open(2);
  await shop.deploy(2, ledger((order) => order > 2 ? -order : order));
  await shop.lead(1);
  assertEquals(await shop.outcome(shop.order(1)), "Timeout");
  assertEquals([await shop.outcome(shop.order(1)), await shop.outcome(shop.read(2))], ["Aborted", "Aborted"]);
  assertMatch(shop.alarm(1), /at entry \d+, it has changed other rows than node 2, and no majority has decided/);
  await shop.deploy(2, RIGHT);
  await shop.clock.advance(5_000);
  assertNotEquals(await shop.outcome(shop.read(1)), "ok");
  await shop.repair(2, 1);
  await shop.clock.advance(500);
  await shop.assertServes(1, 2);
});

Deno.test("a random value splits three voters, until they have one code and one state", async () => {
  const random = raft.seededRandom(7);
  await using shop = await Shop.open(3, {}, ledger((order) => order > 3 ? random.next() : order));
  await shop.wait(shop.node(1).compact());
  assertEquals([await shop.outcome(shop.order(1)), await shop.outcome(shop.order(2))], ["Timeout", "Aborted"]);
  // A database in a file keeps its rows. One in memory needs a snapshot for that.
  for (const id of [1, 2, 3]) await shop.wait(shop.node(id).compact());
  for (const id of [1, 2, 3]) await shop.deploy(id, RIGHT);
  for (const id of [2, 3]) await shop.repair(id, 1);
  await shop.clock.advance(500);
  await shop.assertServes(1, 2, 3);
});

/** The message with which `repairFrom` is refused. */
async function refusedRepair(shop: Shop, id: number, donor: number): Promise<string> {
  return left(await shop.wait(shop.node(id).repairFrom!(donor))).message ?? "";
}

/** Only node 1 learns that order 4 is confirmed, and node 2 has other rows from there on. At order 5, all three differ. */
async function splitAfterConfirming(): Promise<Shop> {
  const shop = await Shop.open();
  await shop.deploy(2, ledger((order) => order > 3 ? -order : order));
  await shop.deploy(3, ledger((order) => order > 4 ? 2 * order : order));
  await shop.lead(1);
  await shop.clock.advance(1_000);
  shop.network.setFilter((from, to, parcel) => to === 1 || from === 2 || !isBallot(parcel));
  assertEquals([await shop.outcome(shop.order(1)), await shop.outcome(shop.order(1))], ["ok", "Timeout"]);
  return shop;
}

Deno.test("repairFrom refuses a donor that lacks an acknowledged result, and names a safe one", async () => {
  await using shop = await splitAfterConfirming();
  for (const id of [1, 3]) {
    assertMatch(await refusedRepair(shop, id, 2), /^Node 1 has confirmed results that node 2 may lack.*from node 1/);
  }
  await shop.close(1);
  assertMatch(await refusedRepair(shop, 3, 2), /^Node 1 does not answer/);
  for (const id of [1, 2, 3]) await shop.deploy(id, RIGHT);
  shop.network.setFilter(() => true);
  await shop.clock.advance(5_000);
  await shop.repair(3, 1);
  await shop.clock.advance(3_000);
  await shop.assertServes(1, 2, 3);
  assertEquals(shop.seen.get(4), 4);
});

Deno.test("a kill right after a reply does not make a node forget that it was confirmed", async () => {
  await using shop = await Shop.open();
  await shop.deploy(2, ledger((order) => order > 3 ? -order : order));
  await shop.lead(1);
  await shop.clock.advance(1_000);
  shop.network.setFilter((_from, to, parcel) => to === 1 || !isBallot(parcel));
  await shop.wait(shop.order(1).then(() => shop.killProcess(1, 3)));
  await shop.deploy(1, EDITED);
  await shop.clock.advance(1_000);
  shop.network.setFilter(() => true);
  await shop.clock.advance(3_000);
  assertMatch(shop.alarm(2), /other rows than a majority/);
});

Deno.test("repairFrom refuses a donor that awaits a repair itself", async () => {
  await using shop = await Shop.open();
  await shop.deploy(3, ledger((order) => order > 3 ? -order : order));
  for (let mistake = 0; mistake < 2; mistake++) {
    await shop.assertServes(1);
    await shop.clock.advance(3_000);
  }
  assertStringIncludes(shop.alarm(3), "only keeps the log");
  assertMatch(await refusedRepair(shop, 1, 3), /^Node 3 has no valid state/);
  await shop.assertServes(1, 2);
});

Deno.test("a healthy node is repaired under load while a voter is down", async () => {
  await using shop = await Shop.open();
  await shop.close(3);
  await shop.lead(1);
  const orders = Array.from({ length: 20 }, (_, i) => wait(i * 200, shop.clock).then(() => shop.order(1, 30_000)));
  await shop.repair(2, 1);
  await shop.wait(Promise.all(orders));
  await shop.assertServes(1, 2);
  assertEquals(shop.halting, []);
});

Deno.test("two voters that differ are repaired after the third, which is gone for good, is removed", async () => {
  await using shop = await Shop.open();
  await shop.close(2);
  await shop.deploy(3, ledger((order) => order > 3 ? -order : order));
  await shop.lead(1);
  assertEquals(await shop.outcome(shop.order(1)), "Timeout");
  assertEquals(shop.halting, [1, 3]);
  await shop.deploy(3, RIGHT);
  await shop.clock.advance(3_000);
  assertMatch(await refusedRepair(shop, 3, 1), /^Node 2 does not answer.*remove it/);
  right(await shop.wait(shop.node(1).changeMembers({ remove: [2], force: true })));
  await shop.clock.advance(500);
  await shop.repair(3, 1);
  await shop.clock.advance(500);
  await shop.assertServes(1, 3);
});

Deno.test("skipEntries does not undo an acknowledged order", async () => {
  await using shop = await Shop.open();
  await shop.assertServes(1);
  const skipEntries = [shop.node(1).status().commit];
  await shop.killProcess(1, 2, 3);
  for (const id of [1, 2, 3]) await shop.deploy(id, RIGHT, { skipEntries });
  await shop.clock.advance(3_000);
  assertNotEquals(await shop.outcome(shop.read(1)), "ok");
  for (const id of [1, 2, 3]) await shop.deploy(id, RIGHT);
  await shop.assertServes(1, 2, 3);
});

Deno.test("after a deploy has edited every node, one more restart of each with that code ends the alarms", async () => {
  await using shop = await Shop.open();
  const edited = ledger((order) => order > 3 ? -order : order);
  for (const id of [3, 2, 1]) {
    await shop.deploy(id, edited);
    await shop.clock.advance(1_000);
    await shop.wait(shop.order(id));
    await shop.clock.advance(3_000);
  }
  assertGreater(shop.halting.length, 0);
  for (const id of shop.halting) await shop.deploy(id, edited).then(() => shop.assertServes(id));
  assertEquals([shop.halting, shop.alarmed], [[], []]);
});

Deno.test("the voter that was down decides between two that differ", async () => {
  await using shop = await Shop.open();
  await shop.close(2);
  await shop.deploy(3, ledger((order) => order > 3 ? -order : order));
  await shop.lead(3);
  assertEquals([await shop.outcome(shop.order(3)), await shop.outcome(shop.order(1))], ["Timeout", "Aborted"]);
  await shop.deploy(2, RIGHT);
  await shop.clock.advance(3_000);
  await shop.assertServes(1, 2);
  assertEquals(shop.halting, [3]);
});

Deno.test("a killed sole voter stops with edited code, and starts with the old code or without the check", async () => {
  await using shop = await Shop.open(1);
  await shop.killProcess(1);
  await shop.deploy(1, EDITED);
  assertMatch(await shop.refusal(1), /replay up to entry \d+ has changed other rows.*previous release.*strictReplay/);
  await shop.deploy(1, RIGHT);
  await shop.assertServes(1);
  await shop.deploy(1, EDITED, { strictReplay: false });
  shop.seen.clear();
  await shop.assertServes(1);
  await shop.deploy(1, EDITED);
  await shop.assertServes(1);
});

Deno.test("a majority that returns from a kill with edited code cannot outvote an acknowledged result", async () => {
  await using shop = await Shop.open();
  const edited = ledger((order) => order === 4 ? -order : order);
  await shop.deploy(3, edited);
  await shop.clock.advance(1_000);
  // Only node 1 learns that the order is confirmed.
  shop.network.setFilter((_from, to, parcel) => to === 1 || !isBallot(parcel));
  assertEquals(await shop.outcome(shop.order(1)), "ok");
  await shop.clock.advance(50);
  await shop.killProcess(1, 2);
  shop.network.setFilter(() => true);
  await shop.deploy(2, edited);
  await shop.clock.advance(10_000);
  for (const id of [2, 3]) assertNotEquals(await shop.outcome(shop.read(id)), "ok");
  assertMatch(shop.alarm(2), /its replay up to entry \d+ has changed other rows than before its restart/);
  await shop.deploy(1, RIGHT);
  await shop.clock.advance(5_000);
  await shop.assertServes(1, 2, 3);
  assertEquals(shop.halting, [2, 3]);
});

Deno.test("two edited nodes of five are both outvoted", async () => {
  await using shop = await Shop.open(5);
  for (const id of [4, 5]) await shop.deploy(id, ledger((order) => order > 5 ? -order : order));
  await shop.lead(5);
  const outcomes = await shop.wait(Promise.all([4, 5, 2].map((id) => shop.order(id))));
  assertEquals(outcomes.map(({ _tag }) => _tag), ["Left", "Left", "Right"]);
  await shop.clock.advance(3_000);
  assertEquals(shop.halting, [4, 5]);
  await shop.assertServes(1, 2, 3);
});

Deno.test("the log is compacted only as far as it is confirmed", async () => {
  await using shop = await Shop.open(3, SHORT_LOG);
  await shop.clock.advance(500);
  const confirmed = shop.node(1).status().applied;
  shop.network.setFilter((_from, _to, parcel) => !isBallot(parcel));
  await shop.wait(Promise.all(Array.from({ length: 100 }, () => shop.order(1, 500))));
  await shop.wait(shop.node(1).compact());
  assertGreater(confirmed + 2, shop.node(1).status().first);
  shop.network.setFilter(() => true);
  await shop.clock.advance(1_000);
  assertGreater(shop.node(1).status().first, confirmed + 50);
});

Deno.test("a voter that needs a snapshot confirms a pending write, also after the leader has lost its power", async () => {
  for (const losesPower of [false, true]) {
    await using shop = await Shop.open(3, SHORT_LOG);
    await shop.close(3);
    for (let i = 0; i < 60; i++) await shop.wait(shop.order(1));
    await shop.wait(shop.node(1).compact());
    shop.network.setFilter((from, _to, parcel) => from !== 2 || !isBallot(parcel));
    const pending = shop.order(1, 60_000);
    await shop.clock.advance(300);
    await shop.kill(...losesPower ? [1, 2] : [2]);
    if (losesPower) await shop.deploy(1, RIGHT);
    await shop.deploy(3, RIGHT);
    assertEquals(await shop.outcome(pending), losesPower ? "Unknown" : "ok");
    await shop.assertServes(1, 3);
  }
});

Deno.test("a joint change waits until the new voters have the results, unless it is forced", async () => {
  await using shop = await Shop.open(1);
  const learners = new Map([[2, "n2"], [3, "n3"]]);
  for (const id of learners.keys()) await shop.deploy(id, RIGHT);
  right(await shop.wait(shop.node(1).changeMembers({ learners })));
  await shop.clock.advance(2_000);
  shop.network.setFilter((_from, _to, parcel) => !isBallot(parcel));
  assertEquals(await shop.outcome(shop.order(1)), "ok");
  assertEquals(await shop.outcome(shop.node(1).changeMembers({ promote: [2, 3] })), "Timeout");
  assertEquals(await shop.outcome(shop.node(1).changeMembers({ promote: [2, 3], force: true })), "ok");
  shop.network.setFilter(() => true);
  await shop.assertServes(1, 2, 3);
});

Deno.test("an idle cluster sends no ballots", async () => {
  await using shop = await Shop.open();
  await shop.clock.advance(2_000);
  let count = 0;
  shop.network.setFilter((_from, _to, parcel) => (count += Number(isBallot(parcel)), true));
  await shop.clock.advance(10_000);
  assertEquals(count, 0);
  await shop.wait(shop.order(1));
  assertGreater(count, 0);
});

Deno.test("a healthy node whose donor has died can be repaired from the third voter", async () => {
  await using shop = await Shop.open();
  await shop.clock.advance(1_000);
  right(await shop.wait(shop.node(2).repairFrom!(3)));
  await shop.killProcess(3);
  assertEquals(await shop.outcome(shop.order(1)), "Timeout");
  await shop.repair(2, 1);
  await shop.assertServes(1, 2);
});

Deno.test("a node that has withdrawn its vote needs every member's answer for another donor too", async () => {
  await using shop = await splitAfterConfirming();
  right(await shop.wait(shop.node(3).repairFrom!(1)));
  await shop.killProcess(1);
  assertMatch(await refusedRepair(shop, 3, 2), /^Node 1 does not answer/);
});
