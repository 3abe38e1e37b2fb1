// `simulate` rolls a machine's versions out under its usual faults. The mutants of `tests/testing/mutants/` rely on this.
import { assertEquals, assertGreater, assertMatch, assertRejects } from "@std/assert";
import { defineMachine, type Random, stateMachineOf } from "../../../../effects/mod.ts";
import { simulate, SimulationFailure } from "../../../../effects/testing/sim/simulate.ts";
import { RELEASE, tieredTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { CHARGE, FIRST_ALONE, migrate, PLAIN, RULES, SECOND } from "./billing.ts";

function command(random: Random) {
  const price = Math.ceil(50 * random.next());
  return price < 40 ? CHARGE : price < 45 ? { ...CHARGE, discount: 1 } : { type: "setPrice", price } as const;
}

const BATCH = times(30, 2);

// Each batch is a top-level test, so that it has its own timeout.
for (let from = 1; from <= times(150, 2); from += BATCH) {
  const seeds = { from, to: from + BATCH - 1 };
  Deno.test(`rollouts with rollbacks keep every guarantee under faults (seeds ${from} to ${seeds.to})`, async () => {
    const migrated = new Set<number>();
    const later = defineMachine({
      ...RULES,
      version: 5,
      previous: FIRST_ALONE,
      migrate: (state, time) => (migrated.add(time), { ...state, price: 1 + time % 7 }),
    });
    for (const machine of [SECOND, later]) {
      await simulate({ machine: () => stateMachineOf(machine), command, query: () => null }, {
        seeds,
        seconds: 20,
        shrinkRuns: 0,
      });
    }
    assertGreater(migrated.size, BATCH);
  });
}

Deno.test("a migrate may change a state that apply has frozen", async () => {
  const frozen = {
    ...PLAIN,
    apply: (state: { balance: number }) => [Object.freeze({ balance: state.balance - 10 }), 10] as const,
  };
  const machine = defineMachine({
    ...RULES,
    version: 1,
    previous: frozen,
    migrate: (old) => Object.assign(old, migrate(old)),
  });
  const app = { machine: () => stateMachineOf(machine), command };
  assertGreater((await simulate(app, { seeds: times(20, 1), seconds: 10, shrinkRuns: 0 })).requests.answered, 0);
});

const HARD_SEEDS: Readonly<Record<string, number>> = {
  "a faulty build fails its trial while it closes for the fix": 8,
  "a node closes before its demotion is confirmed": 110,
  "a node with the fix leads while others have a faulty build": 12,
  "a snapshot is requested while its node closes": 77,
  "a snapshot fails because its node has closed the storage": 253,
  "a removed member is refused for its old version": 97,
  "all nodes lose the entry of a switch": 111,
};

for (const [name, seed] of Object.entries(HARD_SEEDS)) {
  tieredTest(`a rollout passes if ${name}`, RELEASE, async () => {
    const app = { machine: () => stateMachineOf(SECOND), command, query: () => null };
    const { requests } = await simulate(app, { seeds: [seed], seconds: 20, shrinkRuns: 0 });
    assertGreater(requests.answered, 0);
  });
}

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
