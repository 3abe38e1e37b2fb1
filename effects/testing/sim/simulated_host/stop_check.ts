// Decides whether a simulated node was right to stop by itself. Valid reasons are a failure of its storage that an injected fault
// has caused, and a release that is too old for its cluster.
import { isInstance } from "../../../base/realm.ts";
import { CAUSES, type StartFailure } from "../../../runtime/node/contract/failures.ts";
import type { StopReason } from "../../../runtime/node/contract/raft_node.ts";
import { type Plan, STRICT_CHANGES } from "../plan/plan.ts";
import { StorageFailure } from "../../../runtime/storage/storage.ts";
import { RollbackTooLate } from "../../../machine/versions/chain.ts";

/** An injected disk fault, which excuses a node for stopping or failing to start. */
export type DiskFault = "failedSyncs" | "fullDisks" | "flippedBits";

/** Which check a node breaks by stopping. Null if an injected disk fault excuses it. */
export function violationInStop(
  reason: Exclude<StopReason, { readonly type: "Closed" }>,
  diskFaults: ReadonlySet<DiskFault>,
  plan: Plan,
): { readonly check: string; readonly why: string } | null {
  const cause = CAUSES.get(reason);
  const error = cause instanceof StorageFailure ? cause.reason : undefined;
  if (error?.type === "DiskFull" && error.path.endsWith(".part")) {
    return { check: "A failed snapshot stops nothing", why: error.message };
  }
  // In raftfold's own runs, a full disk does not excuse any other error of the storage.
  const isOtherError = STRICT_CHANGES in plan && error !== undefined && error.type !== "DiskFull";
  const hasDiskFault = [...diskFaults].some((fault) => fault !== "fullDisks" || !isOtherError);
  if (reason.type === "StorageFailed" && hasDiskFault) return null;
  const details = reason.type === "Fault" ? reason.reason.type : reason.message;
  return { check: "Nodes do not stop by themselves", why: `${reason.type} (${details})` };
}

/** Whether a node has stopped, or failed to start, because its cluster has switched to a version that it lacks. */
export function isTooLateForRollback(failure: StopReason | StartFailure): boolean {
  let error = CAUSES.get(failure);
  while (isInstance(error, Error) && !(error instanceof RollbackTooLate)) error = error.cause;
  return error instanceof RollbackTooLate;
}
