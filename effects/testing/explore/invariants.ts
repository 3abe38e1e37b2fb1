/**
 * The invariants that the model checker verifies.
 *
 * @module
 */
import { DISK_INVARIANTS } from "../../replay/invariants/disks.ts";
import { ELECTION_SAFETY } from "../../replay/invariants/elections.ts";
import { ONE_LEASE } from "../../replay/invariants/fitness.ts";
import { LEADER_COMPLETENESS } from "../../replay/invariants/leaders.ts";
import { LINEARIZABLE_READS } from "../../replay/invariants/reads.ts";
import { STEP_CHECKS } from "../../replay/invariants/step_checks.ts";
import { WHOLE_LOGS_MATCH } from "../../replay/invariants/whole_logs.ts";

/** The names of all invariants that every exploration checks. */
export const EXPLORED_INVARIANTS: readonly string[] = [
  ELECTION_SAFETY,
  LEADER_COMPLETENESS,
  WHOLE_LOGS_MATCH,
  LINEARIZABLE_READS,
  ONE_LEASE,
  DISK_INVARIANTS.start,
  DISK_INVARIANTS.writes,
  DISK_INVARIANTS.promises,
  DISK_INVARIANTS.stable,
  DISK_INVARIANTS.commits,
  ...STEP_CHECKS.map(({ name }) => name),
];
