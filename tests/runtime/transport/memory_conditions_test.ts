/** Overriding the link conditions of an in-memory network. */
import { assertEquals } from "@std/assert";
import { Conditions, GOOD_CONDITIONS } from "../../../effects/runtime/transport/memory/network_conditions.ts";

Deno.test("a fully overridden rule is discarded", () => {
  const conditions = new Conditions(GOOD_CONDITIONS);
  for (let i = 1; i <= 100; i++) {
    conditions.set({ maxDelayMs: i }, { from: 1 });
    conditions.set({ maxDelayMs: i }, { to: 1 });
  }
  assertEquals([conditions.size, conditions.of(1, 2).maxDelayMs, conditions.of(2, 1).maxDelayMs], [2, 100, 100]);
  conditions.set({ maxDelayMs: 7, loss: 0.5 }, {});
  assertEquals([conditions.size, conditions.of(1, 2).maxDelayMs], [1, 7]);
});

Deno.test("a partly overridden rule keeps its other settings and links", () => {
  const conditions = new Conditions(GOOD_CONDITIONS);
  conditions.set({ loss: 0.1, maxDelayMs: 5 }, { from: 1 });
  conditions.set({ loss: 0.2 }, { from: 1 });
  conditions.set({ loss: 0.3 }, { from: 1, to: 2 });
  conditions.set({ loss: 0.4 }, { to: 3 });
  const of = (from: number, to: number): readonly number[] => {
    const { loss, maxDelayMs } = conditions.of(from, to);
    return [loss, maxDelayMs];
  };
  assertEquals([of(1, 2), of(1, 3), of(1, 4), of(2, 3), of(2, 4)], [[0.3, 5], [0.4, 5], [0.2, 5], [0.4, 0], [0, 0]]);
  assertEquals(conditions.size, 4);
});
