// Derives a simulated node's timeouts and limits from the plan of its run.
import { scenarioOf } from "../lasting/scenario.ts";
import { DEFAULT_REQUEST_TIMEOUT, type Plan } from "../plan/plan.ts";

/**
 * A new member has to outrun the limits of the log and of its own backlog. With these, a few megabytes reach them.
 * `maxBacklogBytes` is an internal setting, which otherwise follows from the memory budget.
 */
const SMALL_LIMITS = { compaction: { entries: 100, keep: 5, bytes: 2 << 20 }, maxBacklogBytes: 2 << 20 };

interface PlannedOptions extends Pick<Plan, "compaction" | "electionMs" | "heartbeatMs" | "leaseReads"> {
  readonly integrityCheckMs: number;
  readonly requestTimeoutMs?: number;
}

/** `timeScale` stretches the timeouts of one node. */
export function plannedOptions(plan: Plan, timeScale: number): PlannedOptions {
  const options = {
    electionMs: timeScale * plan.electionMs,
    heartbeatMs: timeScale * plan.heartbeatMs,
    integrityCheckMs: 20 * plan.electionMs,
    leaseReads: plan.leaseReads,
    compaction: hasJoin(plan) ? SMALL_LIMITS.compaction : plan.compaction,
  };
  return DEFAULT_REQUEST_TIMEOUT in plan ? options : { ...options, requestTimeoutMs: 4 * timeScale * plan.electionMs };
}

/** The settings that users cannot give. */
export function internalOptions(plan: Plan): { readonly hasProgramQuery: true; readonly maxBacklogBytes?: number } {
  return hasJoin(plan)
    ? { hasProgramQuery: true, maxBacklogBytes: SMALL_LIMITS.maxBacklogBytes }
    : { hasProgramQuery: true };
}

/** Whether a new member joins in the lasting phase. */
function hasJoin(plan: Plan): boolean {
  return scenarioOf(plan)?.operation.type === "join";
}
