// All checks: those of `effects/replay/checks/invariants/`, and those that need the disks and state machines of this simulation.
import { allChecks as checksOfNodes, oneLeaseAtATime } from "../../../../effects/testing/invariants/mod.ts";
import type { Check } from "../check.ts";
import { logWritesAreReported, wholeLogsMatch } from "../../../../effects/replay/checks/invariants/whole_logs.ts";
import { commitsAreDurable, electionsAreDurable, promisesAreDurable, stableIsDurable, writesAddUp } from "./disks.ts";
import { appliesAreContiguous, configurationsAgree, statesAgree } from "./state_machines.ts";

/** Fresh checks for one run. */
export function allChecks(): readonly Check[] {
  return [
    ...checksOfNodes(),
    oneLeaseAtATime(),
    wholeLogsMatch(),
    logWritesAreReported(),
    statesAgree(),
    electionsAreDurable(),
    commitsAreDurable(),
    promisesAreDurable(),
    stableIsDurable(),
    writesAddUp(),
    appliesAreContiguous(),
    configurationsAgree(),
  ];
}
