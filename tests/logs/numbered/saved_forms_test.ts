/** Numbered lines keep their findings in every form that loses no line, and no loss accuses a correct host. */
import { assert } from "@std/assert";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { checkAgainstUnnumbered, checkCommands, checkLoss, checkLosslessForm } from "./properties.ts";
import { checkMisplacedLine, checkSuite, checkSuiteWithLoss } from "./suites.ts";

function seeds(count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => i + 1);
}

/** Some seed must have each of the `expected` outcomes. */
async function sweep(
  check: (seed: number) => Promise<string>,
  some: readonly number[],
  ...expected: readonly string[]
): Promise<void> {
  const outcomes = new Set<string>();
  for (const seed of new Set(some)) outcomes.add(await check(seed));
  for (const one of expected) assert(outcomes.has(one), `no seed has the outcome "${one}"`);
}

landingTest("numbered lines have exactly the findings of the clean log in every form that loses none", async () => {
  await sweep(checkLosslessForm, seeds(times(200, 6)), "passed", "failed");
});

landingTest("numbering all or some processes changes no finding", async () => {
  for (const seed of seeds(times(60, 1))) await checkAgainstUnnumbered(seed);
});

landingTest("lost numbered lines make the check incomplete, and accuse no correct host", async () => {
  // A short run also has later seeds that have found a fault.
  await sweep(checkLoss, [...seeds(times(1_000, 12)), 211, 403, 635, 844], "incomplete");
});

landingTest("every command reads numbered lines, writes no numbers, and turns no gap into a restart", async () => {
  await sweep(checkCommands, seeds(times(22, 2)), "incomplete", "shrunk");
});

landingTest("a suite whose tests share an output has exactly the findings of its tests", async () => {
  await sweep(checkSuite, seeds(times(160, 7)), "passed", "failed");
});

landingTest("a test's line in the middle of a run changes no finding", async () => {
  await sweep(checkMisplacedLine, seeds(times(160, 7)), "passed", "failed");
});

landingTest("lost lines accuse no correct suite, even if a test's line is among them", async () => {
  await sweep(checkSuiteWithLoss, seeds(times(160, 4)), "incomplete");
});
