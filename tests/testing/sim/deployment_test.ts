import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import { simulateCommand } from "../../../effects/cli/testing/testing_commands.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { subject } from "../../../effects/testing/sim/deployment/run_deployment.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import { CALM } from "../../../effects/testing/trials/faults.ts";
import { releaseTest } from "../../support/tiers.ts";

releaseTest("every style of deployment survives a lying resolver, and a seed repeats its run", async () => {
  const run = async (seed: number) => (await subject.run(makePlan(seed, { faults: CALM }))).outcome;
  const hashes: string[] = [];
  // Any five consecutive seeds cover the five styles.
  for (const seed of [2, 3, 4, 5, 6, 2]) {
    const { failure, hash, tally } = await run(seed);
    assertEquals(failure, null);
    assertGreater(tally.requests.answered, 0);
    hashes.push(hash);
  }
  assertEquals(hashes.at(-1), hashes[0]);
});

releaseTest("the deployments of seeds that once found bugs pass", async () => {
  for (const seed of [38, 65, 108, 901]) {
    assertEquals((await subject.run(makePlan(seed, { faults: CALM }))).outcome.failure, null, `seed ${seed}`);
  }
});

Deno.test("simulate --deployments rejects the options that it would ignore", async () => {
  const output = new CapturedOutput();
  assertEquals(await simulateCommand.run({ deployments: true, nodes: "5" }, output), 2);
  assertMatch(output.errors.join(), /accepts only --seeds/);
});
