// All checks: those of `effects/checks/invariants/`, and those that need the disks and state machines of this simulation.
import { allChecks as checksOfNodes, oneLeaseAtATime } from "../../../../effects/testing/invariants/mod.ts";
import type { Check } from "../check.ts";
import type { Check as LogCheck } from "../../../../effects/checks/invariants/check.ts";
import {
  assertLogsMatch,
  logWritesAreReported,
  WHOLE_LOGS_MATCH,
} from "../../../../effects/checks/invariants/whole_logs.ts";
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

/** If two logs have an entry with the same index and term, they are identical up to there (§5.3). */
export function wholeLogsMatch(): LogCheck {
  return {
    name: WHOLE_LOGS_MATCH,
    stepped({ host, before, after }, { hosts }) {
      if (before.log === after.log) return;
      for (const other of hosts) if (other !== host) assertLogsMatch(host.id, after.log, other.id, other.log());
    },
  };
}
