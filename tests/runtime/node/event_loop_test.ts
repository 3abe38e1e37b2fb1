/** When a node schedules a turn. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type CounterNode, withCluster } from "./cluster.ts";

const turnsOf = (node: CounterNode) => node.status().counters.turns;

/** So long that no tick falls into a test. */
const SLOW_TICKS = { heartbeatMs: 1_000, electionMs: 2_000 };

Deno.test("a message delivered during a turn is stepped in that turn", () =>
  withCluster(1, SLOW_TICKS, async (cluster) => {
    const node = await cluster.leader();
    await cluster.clock.advance(100);
    const before = node.status().counters;
    // The turn that submits the read also delivers `ReadIndex`.
    assertEquals(await cluster.waitFor(node.read(null)), E.right(0));
    assertEquals([turnsOf(node) - before.turns, node.status().counters.messages - before.messages], [1, 1]);
  }));

Deno.test("requests made together share their turns", () =>
  withCluster(1, SLOW_TICKS, async (cluster) => {
    const node = await cluster.leader();
    const turnsFor = async (count: number) => {
      await cluster.clock.advance(100);
      const before = turnsOf(node);
      await cluster.waitFor(Promise.all(Array.from({ length: count }, () => node.propose(1))));
      return turnsOf(node) - before;
    };
    assertEquals(await turnsFor(50), await turnsFor(1));
  }));

Deno.test("a request made during a turn is submitted in the next, without waiting for a tick", () =>
  withCluster(1, SLOW_TICKS, async (cluster) => {
    const node = await cluster.leader();
    await cluster.clock.advance(100);
    const counter = cluster.counter(1);
    const apply = counter.apply.bind(counter);
    counter.apply = (batch) => {
      if (batch.commands.includes(1)) void node.propose(10);
      return apply(batch);
    };
    void node.propose(1);
    await cluster.clock.advance(50);
    assertEquals(counter.value, 11);
  }));
