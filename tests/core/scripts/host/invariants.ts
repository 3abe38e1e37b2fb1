/**
 * What must hold in every transcript (Figure 3), so that none can record what Raft forbids.
 *
 * @module
 */
import { type Check, electionSafety, stateMachineSafety } from "../../../../effects/testing/invariants/mod.ts";
import { wholeLogsMatch } from "../../../../effects/replay/invariants/whole_logs.ts";

/** Fresh checks for one run. */
export function checksOfTranscripts(): readonly Check[] {
  return [electionSafety(), stateMachineSafety(), wholeLogsMatch()];
}
