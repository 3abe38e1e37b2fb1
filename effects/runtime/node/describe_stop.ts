/**
 * Operator-facing messages for the reasons why a node stops.
 *
 * @module
 */
import type { FaultReason } from "../../../core/outbox.ts";
import type { StopReason } from "./raft_node.ts";

/** The advice for a node whose data is unusable. */
export const REPLACE_NODE_ADVICE =
  "remove the node from the cluster, and add it under a new id with an empty data directory.";

/** Describes why a node stopped and what to do about it. */
export function describeStop(reason: StopReason): string {
  switch (reason.type) {
    case "Closed":
      return "it was closed.";
    case "Fault":
      return `${describeFault(reason.reason)} (${reason.type} ${JSON.stringify(reason.reason)})`;
    case "StorageFailed":
    case "StateMachineFailed":
    case "Failed":
      return `${reason.type}: ${reason.message}`;
  }
}

function describeFault(reason: FaultReason): string {
  switch (reason.type) {
    case "CommitBeyondLog":
      return `its data is older than it was: the log ends at ${reason.last}, but this node had acknowledged entries up to ` +
        `${reason.commit}. An old copy of the data directory was restored, or the disk lost synced writes. Do ` +
        `not start it with this data again: ${REPLACE_NODE_ADVICE}`;
    case "PersistedFromTheFuture":
    case "AppliedOutOfRange":
    case "CompactBeyondApplied":
    case "CompactBeyondSnapshot":
    case "ConfChangeNotApplicable":
      return `its stored state is inconsistent. Keep the data directory and the logs for a bug report, then ${REPLACE_NODE_ADVICE}`;
  }
}
