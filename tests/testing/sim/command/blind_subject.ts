// Empty runs, which `simulate` must reject for lack of coverage.
import type { Subject } from "../../../../effects/testing/sim/batch/subject.ts";
import { emptyTally } from "../../../../effects/testing/sim/observe/tally.ts";

export const subject: Subject = {
  run: (plan) =>
    Promise.resolve({
      outcome: { plan, failure: null, hash: "0".repeat(16), tally: { ...emptyTally(), runs: 1 } },
      history: () => "",
    }),
};
