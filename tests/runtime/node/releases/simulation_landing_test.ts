// `simulate` rolls a machine's versions out under its usual faults. The mutants of `tests/testing/mutants/` rely on this.
import { assertEquals, assertGreater, assertMatch, assertRejects } from "@std/assert";
import { defineMachine, type Random, stateMachineOf } from "../../../../effects/mod.ts";
import { simulate, SimulationFailure } from "../../../../effects/testing/sim/simulate.ts";
import { times } from "../../../support/times.ts";
import { CHARGE, FIRST_ALONE, migrate, PLAIN, RULES, SECOND } from "./billing.ts";

function command(random: Random) {
  const price = Math.ceil(50 * random.next());
  return price < 40 ? CHARGE : price < 45 ? { ...CHARGE, discount: 1 } : { type: "setPrice", price } as const;
}

Deno.test("rollouts with rollbacks keep every guarantee under faults", async () => {
  const migrated = new Set<number>();
  const later = defineMachine({
    ...RULES,
    version: 5,
    previous: FIRST_ALONE,
    migrate: (state, time) => (migrated.add(time), { ...state, price: 1 + time % 7 }),
  });
  const seeds = times(150, 2);
  for (const machine of [SECOND, later]) {
    await simulate({ machine: () => stateMachineOf(machine), command, query: () => null }, {
      seeds,
      seconds: 20,
      shrinkRuns: 0,
    });
  }
  assertGreater(migrated.size, seeds);
});

Deno.test("a snapshot that is requested while its node closes fails no run", async () => {
  const app = { machine: () => stateMachineOf(SECOND), command, query: () => null };
  const { faults } = await simulate(app, { seeds: [77], seconds: 20, shrinkRuns: 0 });
  assertGreater(faults.snapshots, 0);
});

Deno.test("simulate fails a migrate that is not deterministic", async () => {
  const machine = defineMachine({
    ...RULES,
    version: 1,
    previous: PLAIN,
    migrate: (old) => ({ ...migrate(old), price: Math.random() }),
  });
  const failure = await assertRejects(
    () => simulate({ machine: () => stateMachineOf(machine), command }, { seeds: [1], seconds: 10, shrinkRuns: 0 }),
    SimulationFailure,
  );
  assertMatch(failure.message, /The machine switches.*Math\.random/s);
  assertEquals(failure.message.includes("stopped"), false);
});
