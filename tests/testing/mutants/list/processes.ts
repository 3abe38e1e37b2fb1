// Mutants that show that the simulation of whole processes can fail.
import type { Mutant } from "../mutant.ts";

function caughtBy(scenario: "incidents" | "deploys", test: string): Pick<Mutant, "detector" | "expected"> {
  return {
    detector: { by: "tests", file: `tests/testing/sim/processes/${scenario}_test.ts`, filter: test },
    expected: [test],
  };
}

export const PROCESSES: readonly Mutant[] = [
  {
    name: "sole-founder-does-not-listen",
    area: "shell",
    file: "core/forming/open_storage.ts",
    find: "if (mayWait) return LISTEN_MS;",
    replace: "if (mayWait) return 0;",
    description: "A sole founder that has lost its disk founds a second cluster at once.",
    ...caughtBy("incidents", "an emptied sole founder rejoins"),
  },
  {
    name: "interrupted-move-is-forgotten",
    area: "shell",
    file: "effects/runtime/storage/set_aside.ts",
    find: "if (step === MOVED) return plan.right;",
    replace: "if (step === MOVED || names.some((name) => name.endsWith(plan.right.suffix))) return plan.right;",
    description: "After a kill, a process that gives way keeps a part of its former log.",
    ...caughtBy("incidents", "a process that is killed while it gives way"),
  },
  {
    name: "silent-voters-are-always-removed",
    area: "shell",
    file: "core/forming/wanted_voters.ts",
    find: "length <= expect",
    replace: "length <= 1",
    description: "Voters that die one by one shrink the quorum, as in hashicorp/consul#5922.",
    ...caughtBy("deploys", "voters that die one by one"),
  },
];
