// Small parts of the exhaustive check, which its mutants must fail. `deno task explore:forming` runs all of it.
import { assertEquals } from "@std/assert";
import { longTest } from "../../../long.ts";
import { explore } from "./explore.ts";
import { SCENARIOS } from "./scenarios.ts";
import { INVARIANTS } from "./world.ts";

const PARTS = [["one-address", 1], ["growth", 0], ["ephemeral-surplus", 1]] as const;

let violations: readonly ReturnType<typeof explore>["violation"][] | undefined;

// One test for each invariant, so that a mutant shows which of them has caught it.
for (const invariant of Object.values(INVARIANTS)) {
  longTest(`${invariant}, while a cluster forms`, () => {
    violations ??= PARTS.map(([name, maxFaults]) =>
      explore(SCENARIOS.find((one) => one.name === name)!, "any", maxFaults).violation
    );
    assertEquals(violations.find((one) => one?.invariant === invariant)?.story, undefined);
  });
}
