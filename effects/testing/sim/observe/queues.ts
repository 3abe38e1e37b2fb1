// Checks that the queues and logs of simulated nodes stay bounded, which catches leaks that no safety check would see. The
// bounds are generous multiples of what the plan's clients and compaction settings can explain.
import type { Bounds } from "../../invariants/mod.ts";
import { judgeStatus } from "../../../checks/invariants/mod.ts";
import type { Status } from "../../../runtime/node/contract/raft_node.ts";
import type { Plan } from "../plan/plan.ts";

interface QueueSource {
  readonly plan: Plan;
  readonly failed: boolean;
  readonly running: readonly { status(): Status }[];
  sleep(ms: number): Promise<void>;
}

/** The extra log length allowed, in compaction intervals, because compaction waits while a snapshot is being sent. */
const COMPACTION_SLACK = 10;

/**
 * Each client has at most two requests in flight. The bounds allow twice that, plus the clients of the recovery check.
 */
export function boundsOf({ clients, compaction: { entries, keep }, lasting }: Plan): Bounds {
  const requests = 4 * clients + 20;
  // A node that stays slow falls behind by any number of entries. Only their size is limited.
  if (lasting === true) return { reads: requests, waiting: requests };
  // Abandoned requests may still be waiting to be committed or applied.
  const uncommitted = 5 * requests;
  // A restarted node reapplies its whole log.
  const logLength = (1 + COMPACTION_SLACK) * entries + keep + uncommitted;
  return { logLength, unapplied: logLength, uncommitted, reads: requests, waiting: requests };
}

/** Checks the status of each node once per heartbeat interval until the run fails; throws a `Violation`. */
export async function watchQueues(cluster: QueueSource): Promise<void> {
  const bounds = boundsOf(cluster.plan);
  while (!cluster.failed) {
    await cluster.sleep(cluster.plan.heartbeatMs);
    for (const node of cluster.running) judgeStatus(node.status(), bounds);
  }
}
