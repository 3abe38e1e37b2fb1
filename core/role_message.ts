/**
 * The messages whose handling depends on the node's role.
 *
 * @module
 */
import type {
  Applied,
  ApplyConfChange,
  Compact,
  Message,
  Persisted,
  RequestPreVote,
  RequestVote,
  SnapshotAvailable,
  SnapshotUnavailable,
} from "./message.ts";

/** Messages that all roles handle in the same way. */
type SharedMessage =
  | RequestVote
  | RequestPreVote
  | Persisted
  | Applied
  | ApplyConfChange
  | SnapshotAvailable
  | SnapshotUnavailable
  | Compact;

/** Messages that are dispatched by role. */
export type RoleMessage = Exclude<Message, SharedMessage>;
