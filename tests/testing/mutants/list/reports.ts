// Mutants that make a report say what its evidence does not show.
import type { Mutant } from "../mutant.ts";

function caughtBy(test: string, file = "planted_landing_test.ts"): Pick<Mutant, "area" | "detector" | "expected"> {
  return {
    area: "shell",
    detector: { by: "tests", file: `tests/logs/planted/${file}`, filter: test },
    expected: [test],
  };
}

export const REPORTS: readonly Mutant[] = [
  {
    name: "report-claims-lost-steps",
    description: "A message that nobody sent is blamed on missing lines, although the numbers show no gap.",
    file: "effects/logs/check/unsent_messages.ts",
    find: "!isNumbered || hasLostNumbers",
    replace: "isNumbered || hasLostNumbers",
    ...caughtBy("an altered message is named"),
  },
  {
    name: "report-separates-one-test",
    description: "Two recorders of one test pass as two parallel tests, which hides a lost storage.",
    file: "effects/logs/runs/parallel_tests.ts",
    find: "hasTestForEach && ",
    replace: "",
    ...caughtBy("parallel tests do not pass if", "examples_landing_test.ts"),
  },
  {
    name: "report-loses-withheld-probes",
    description: "A repeated append that a node has withheld counts as lost by the network.",
    file: "effects/debugger/timeline/withheld.ts",
    find: "return term === message.term && prev === message.prev.index;",
    replace: "return false;",
    ...caughtBy("startNode: a lossless network"),
  },
  {
    name: "report-ignores-its-shell",
    description: "A log does not name its shell, so a size limit of the network is blamed on the leader.",
    file: "effects/recorder/log_writer.ts",
    find: "...first, host: shellOf(node),",
    replace: "...first,",
    ...caughtBy("startHost: a network that drops"),
  },
];
