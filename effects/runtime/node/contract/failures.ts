// Why a node did not start or has stopped, and what its operator should do about it.
import type { FaultReason } from "../../../../core/outbox.ts";
import type { StartError } from "../../../../core/start.ts";
import { Problem, reasonOf, recognizeAcrossCopies } from "../../../base/problem.ts";
import { type StorageError, StorageFailure } from "../../storage/storage.ts";
import type { StopReason } from "./raft_node.ts";

/** The error that has stopped a node or failed its start, for the simulator. It is kept outside those public objects. */
export const CAUSES: WeakMap<StopReason | StartFailure, unknown> = new WeakMap();

export function withCause<Failure extends StopReason | StartFailure>(failure: Failure, cause: unknown): Failure {
  CAUSES.set(failure, cause);
  return failure;
}

/** Returns `StorageFailed` for a storage error, wherever it surfaced, and `fallback` for any other error. */
export function stopReason(error: unknown, fallback: "StateMachineFailed" | "Failed"): StopReason {
  const message = reasonOf(error);
  const reason: StopReason = error instanceof StorageFailure
    ? { type: "StorageFailed", message, code: error.reason.type }
    : { type: fallback, message };
  return withCause(reason, error);
}

/** The cause of a {@linkcode StartFailure}. */
export type WhyNotStarted =
  | { readonly type: "Settings"; readonly message: string }
  | { readonly type: "Storage"; readonly error: StorageError; readonly message: string }
  | { readonly type: "Identity"; readonly message: string }
  | { readonly type: "Contradiction"; readonly error: StartError; readonly message: string }
  | { readonly type: "StateMachine"; readonly message: string }
  | { readonly type: "Transport"; readonly message: string };

/**
 * A node failed to start. Everything that it opened has been closed.
 *
 * @category Running a node
 */
export class StartFailure extends Problem {
  /** The error name. */
  override name = "StartFailure";
  /** The cause, for programmatic handling. */
  readonly reason: WhyNotStarted;

  /** Creates the error with the message of `reason`. */
  constructor(reason: WhyNotStarted) {
    super(reason.message);
    this.reason = reason;
  }
}
recognizeAcrossCopies(StartFailure, "StartFailure");

/** The remedy for a node whose data is lost or unusable. */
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
