/** Simulates a user's state machine, and checks the report for a buggy one. */
import { assertEquals, assertGreater, assertLess, assertRejects, assertStringIncludes } from "@std/assert";
import * as t from "io-ts";
import { simulate, SimulationFailure } from "../../effects/testing/sim/simulate.ts";
import { jsonCodec, type StateMachine } from "../../mod.ts";
import { counter } from "./counter.ts";
import { releaseTest } from "../support/tiers.ts";

releaseTest("the counter stays linearizable under faults", async () => {
  const app = { machine: counter, command: () => 1, query: () => null };
  const { faults } = await simulate(app, { seeds: 5, faults: "chaos", seconds: 10 });
  assertGreater(faults.crashes, 0);
  assertGreater(faults.partitions, 0);
});

/** A buggy counter: `restore` adds to the current value instead of replacing it. */
function wrongCounter(): StateMachine<number, number, null, number> {
  let value = 0;
  return {
    codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
    apply: ({ commands }) => commands.map((by) => value += by),
    query: () => value,
    async *snapshot() {
      yield new TextEncoder().encode(`${value}`);
    },
    async restore(chunks) {
      for await (const chunk of chunks) value += Number(new TextDecoder().decode(chunk));
    },
  };
}

releaseTest("the simulator reports the bug as docs/reference/simulator.md shows", async () => {
  const app = { machine: wrongCounter, command: () => 1, query: () => null };
  const { message, outcome, plan } = await assertRejects(
    () => simulate(app, { seeds: 10, faults: "chaos", seconds: 20 }),
    SimulationFailure,
  );
  // The numbers and the schedule change with the runtime, so only the form of the first lines is compared.
  const masked = (text: string): string => text.replaceAll(/\d[\d.]*/g, "N");
  const head = message.split("\n").slice(0, 3).join("\n");
  assertStringIncludes(masked(await Deno.readTextFile("docs/reference/simulator.md")), masked(head));
  assertLess(plan.events.length, outcome.plan.events.length);
  const again = await assertRejects(
    () => simulate(app, { seeds: [outcome.plan.seed], faults: "chaos", seconds: 20, shrinkRuns: 0 }),
    SimulationFailure,
  );
  assertEquals(again.outcome.hash, outcome.hash);
});
