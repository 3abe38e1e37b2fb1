/**
 * Classifies the errors that stop a node.
 *
 * @module
 */
import { StorageFailure } from "../storage/storage.ts";
import type { StopReason } from "./raft_node.ts";
import { reasonOf } from "../problem.ts";

/** Returns `StorageFailed` for a storage error, wherever it surfaced, and `fallback` for any other error. */
export function stopReason(error: unknown, fallback: "StateMachineFailed" | "Failed"): StopReason {
  const message = reasonOf(error);
  return { type: error instanceof StorageFailure ? "StorageFailed" : fallback, message };
}
