/** Options are validated before a simulation runs. */
import { assertEquals, assertRejects } from "@std/assert";
import { CALM, type Faults } from "../../../../effects/testing/trials/faults.ts";
import { makePlan, type PlanOptions } from "../../../../effects/testing/sim/plan/make_plan.ts";
import { checkedOptions } from "../../../../effects/testing/options.ts";
import { PLAN_OPTIONS } from "../../../../effects/testing/sim/plan/plan_options.ts";
import { PROFILES } from "../../../../effects/testing/sim/plan/profiles.ts";
import { simulate, type SimulateOptions } from "../../../../effects/testing/sim/simulate.ts";
import { counterApp } from "../setup.ts";

const SIZES: readonly (readonly [Partial<PlanOptions>, string])[] = [
  [{ seconds: -1 }, "`seconds` must be a number from 0.1 to 86400, got -1."],
  [{ seconds: NaN }, "`seconds` must be a number from 0.1 to 86400, got NaN."],
  [{ seconds: Infinity }, "`seconds` must be a number from 0.1 to 86400, got Infinity."],
  [{ nodes: 0 }, "`nodes` must be an integer from 1 to 9, got 0."],
  [{ nodes: 2.5 }, "`nodes` must be an integer from 1 to 9, got 2.5."],
  [{ nodes: NaN }, "`nodes` must be an integer from 1 to 9, got NaN."],
  [{ clients: 0 }, "`clients` must be an integer from 1 to 100, got 0."],
  [{ electionMs: 0 }, "`electionMs` must be a number from 10 to 600000, got 0."],
];

const FAULTS: readonly (readonly [Partial<Faults>, string])[] = [
  [{ loss: 7 }, "`faults.loss` must be a number from 0 to 1, got 7."],
  [{ loss: -1 }, "`faults.loss` must be a number from 0 to 1, got -1."],
  [{ clientRetries: NaN }, "`faults.clientRetries` must be a number from 0 to 1, got NaN."],
  [{ crashes: -1 }, "`faults.crashes` must be a number from 0 to 1000, got -1."],
  [{ crashes: Infinity }, "`faults.crashes` must be a number from 0 to 1000, got Infinity."],
  [{ clockDrift: 2 }, "`faults.clockDrift` must be a number from 0 to 0.2, got 2."],
  [{ delayMs: [9, 1] }, "`faults.delayMs` must be two numbers from 0 to 600000, the smaller one first, got [9, 1]."],
  [{ syncMs: [-1, 1] }, "`faults.syncMs` must be two numbers from 0 to 600000, the smaller one first, got [-1, 1]."],
];

for (const [options, message] of SIZES) {
  Deno.test(`rejects an invalid option: ${message}`, async () => {
    await assertRejects(() => simulate(counterApp, { seeds: 1, ...options }), RangeError, message);
  });
}

for (const [faults, message] of FAULTS) {
  Deno.test(`rejects an invalid option: ${message}`, async () => {
    await assertRejects(() => simulate(counterApp, { seeds: 1, faults }), RangeError, message);
  });
}

Deno.test("rejects an invalid seed", async () => {
  for (const seed of [-1, 1.5, NaN, 2 ** 32]) {
    await assertRejects(() => simulate(counterApp, { seeds: [seed] }), RangeError, "integers from 0 to 4294967295");
  }
});

Deno.test("rejects options of the wrong type", async () => {
  const untyped: readonly (readonly [string, string])[] = [
    [`{ "seeds": 1, "faults": "nope" }`, "`faults` must be an object or one of calm, network, disk, crash"],
    [`{ "seeds": 1, "faults": "toString" }`, "`faults` must be an object or one of calm"],
    [`{ "seeds": 1, "faults": null }`, "`faults` must be an object or one of calm"],
    [`{ "seeds": 1, "faults": { "crashs": 3 } }`, "Did you mean `faults.crashes`?"],
    [`{ "seeds": 1, "leaseReads": "yes" }`, '`leaseReads` must be true or false, got "yes".'],
    [`{ "seeds": 1, "shrinkRuns": -1 }`, "`shrinkRuns` must be an integer from 0 to 1000000, got -1."],
    [`{ "seeds": "3" }`, "`seeds` must be"],
    [`{ "seeds": null }`, "`seeds` must be"],
    [`{ "seeds": 1, "second": 5 }`, "Did you mean `seconds`?"],
    [`{ "seeds": 1, "lasting": "yes" }`, "`lasting` must be true or false"],
    [`{}`, "`seeds` must be"],
  ];
  for (const [text, message] of untyped) {
    const options: SimulateOptions = JSON.parse(text);
    await assertRejects(() => simulate(counterApp, options), RangeError, message);
  }
});

Deno.test("accepts every profile and the boundary values", () => {
  for (const faults of Object.values(PROFILES)) assertEquals(checkedOptions({ faults }, PLAN_OPTIONS), { faults });
  const faults = { ...CALM, loss: 1, clockDrift: 0.2, delayMs: [0, 0] as const };
  const plan = makePlan(
    0xffff_ffff,
    checkedOptions({ faults, nodes: 9, clients: 100, seconds: 0.1, electionMs: 10 }, PLAN_OPTIONS),
  );
  assertEquals([plan.ms, plan.nodes, plan.clients], [100, 9, 100]);
});
