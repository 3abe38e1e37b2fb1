// Small parts of the exhaustive check, which its mutants must fail. `deno task explore:forming` runs all of it.
import { assertEquals, assertGreater, assertLessOrEqual } from "@std/assert";
import { landingTest } from "../../../support/tiers.ts";
import { explore, type Result } from "./explore.ts";
import type { Limit } from "./limits.ts";
import { findEndless, type Vertex } from "./recovery.ts";
import { SCENARIOS } from "./scenarios.ts";
import { INVARIANTS, type Schedule } from "./world.ts";

type Part = readonly [name: string, Schedule, maxFaults: number, maxExcused: Result["excused"]];

const PARTS: readonly Part[] = [
  ["one-address", "any", 1, {}],
  ["growth", "any", 0, {}],
  ["growth", "prompt", 1, { lostMajority: 280 }],
  ["stored-premature", "prompt", 0, {}],
  ["nodes", "any", 1, {}],
  ["ephemeral-surplus", "prompt", 2, { lostMajority: 380, blockedLeaver: 20 }],
  ["vacant-address", "any", 2, { lostMajority: 350 }],
  ["surge", "prompt", 1, {}],
];

let explored: readonly Result[] | undefined;

function results(): readonly Result[] {
  return explored ??= PARTS.map(([name, schedule, maxFaults]) =>
    explore(SCENARIOS.find((one) => one.name === name)!, schedule, maxFaults)
  );
}

// One test for each invariant, so that a mutant shows which of them has caught it.
for (const invariant of Object.values(INVARIANTS)) {
  landingTest(`${invariant}, while a cluster forms`, () => {
    assertEquals(results().find(({ violation }) => violation?.invariant === invariant)?.violation?.story, undefined);
  });
}

landingTest("the limits excuse a bounded number of states", () => {
  for (const [i, [name, , , maxExcused]] of PARTS.entries()) {
    const { excused, states } = results()[i];
    assertGreater(states, 20, name);
    for (const [limit, count] of Object.entries(excused)) {
      assertLessOrEqual(count, maxExcused[limit as Limit] ?? 0, `${name}: ${limit} excuses ${count} of ${states}`);
    }
  }
});

Deno.test("a cycle through an unrecovered state is endless, unless it neglects a step that stays possible", () => {
  /** State 0 has not recovered. Each row has the targets of a state's steps. */
  const isEndless = (...targets: number[][]): boolean => {
    const vertices = targets.map((_, i): Vertex => ({
      verdict: i === 0 ? "Pending" : "Recovered",
      isTransient: false,
      steps: new Map(),
    }));
    targets.forEach((row, i) => row.forEach((to, step) => vertices[i].steps.set(step, vertices[to])));
    return findEndless(vertices) === vertices[0];
  };
  assertEquals(isEndless([]), true, "a deadlock");
  assertEquals(isEndless([0, 1], [1]), false, "a recovery");
  assertEquals(isEndless([1], [2], [0]), true, "a recovery that does not last");
  assertEquals(isEndless([1, 2], [0], []), true, "an exit that can always be missed");
  assertEquals(isEndless([1, 2], [0, 2], []), false, "an exit that stays open");
});
