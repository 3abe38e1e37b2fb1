// A cluster is founded only by all of its founders.
import { assertEquals, assertStringIncludes } from "@std/assert";
import type { LogLevel } from "../../../../effects/base/logging/logger.ts";
import { left } from "../../../support/either.ts";
import { Fleet } from "./fleet.ts";

Deno.test("two of three founders wait, say for whom after five seconds, and serve once it has started", async () => {
  await using fleet = new Fleet(3);
  const errors: string[] = [];
  const logger = { log: (level: LogLevel, message: string) => level === "error" && errors.push(message) };
  await fleet.start(1, { logger });
  await fleet.start(2);
  await fleet.clock.advance(4_500);
  assertEquals([errors, fleet.node(1).status().forming?.state], [[], "Founding"]);
  assertEquals(left(await fleet.waitFor(fleet.node(1).propose(1))).type, "Rejected");
  assertEquals([errors.length, fleet.node(1).status().term], [1, 0]);
  assertStringIncludes(errors[0], "waits for node 3 at node-3,");
  await fleet.start(3);
  assertEquals([await fleet.add(1, 1), fleet.node(1).status().forming], [1, undefined]);
});

Deno.test("founders that are emptied found no second cluster while the one with the data is down", async () => {
  await using fleet = await Fleet.running();
  await fleet.stop(3);
  await fleet.wipe(1, 2);
  for (const id of [1, 2]) await fleet.start(id);
  assertEquals(await fleet.leaders(), []);
  await fleet.start(3);
  assertEquals(await fleet.leaders(), []);
});

Deno.test("a founder may change its directory until all have met", async () => {
  await using fleet = new Fleet(3);
  for (const id of [1, 2]) await fleet.start(id);
  await fleet.clock.advance(2_000);
  await fleet.wipe(2);
  await fleet.start(3);
  await fleet.clock.advance(2_000);
  await fleet.start(2);
  assertEquals([await fleet.add(2, 1), fleet.refusals(1), fleet.refusals(3)], [1, 0, 0]);
});

Deno.test("founders that have met need only a majority, even if they restart before the first election", async () => {
  await using fleet = new Fleet(3);
  for (const id of [1, 2, 3]) await fleet.start(id);
  await fleet.met();
  assertEquals(fleet.node(1).status().last, 0);
  for (const id of [1, 2, 3]) await fleet.stop(id);
  for (const id of [1, 2]) await fleet.start(id);
  assertEquals(await fleet.add(1, 1), 1);
});

Deno.test("no founder campaigns while two of them cannot reach each other", async () => {
  await using fleet = new Fleet(3);
  fleet.network.cut(2, 3);
  fleet.network.cut(3, 2);
  for (const id of [1, 2, 3]) await fleet.start(id);
  assertEquals(await fleet.leaders(), []);
  assertStringIncludes(fleet.node(1).status().forming!.waitsFor, "node 2 at node-2 and node 3 at node-3");
  fleet.network.healAll();
  assertEquals(await fleet.add(1, 1), 1);
});
