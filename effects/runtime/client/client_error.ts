// Client errors. As with a node's `propose` and `read`, the type says whether the request may have taken effect.
import type { Tagged } from "../../../core/message.ts";
import type { WhyRejected } from "../node/raft_node.ts";

/** The reason a request was rejected. */
export type WhyNotServed =
  | WhyRejected
  /** The client could not connect to any node. */
  | "Unreachable"
  /** The token is missing or wrong, or the client's address, Host or Origin is not allowed. */
  | "Unauthorized"
  /** The URL does not belong to a node, or the node does not support the request. */
  | "NotServed";

/** The request had no effect and never will. It is safe to retry. */
export interface ClientRejected extends Tagged<"Rejected"> {
  /** The machine-readable reason. */
  readonly reason: WhyNotServed;
  /** A description for people, including the node's URL. */
  readonly message: string;
}

/** The command may have been applied, but the client cannot find out. */
export interface ClientUnknown extends Tagged<"Unknown"> {
  /** Why the outcome is unknown. */
  readonly message: string;
}

/** The request timed out or was aborted in flight. The command may have been applied, or may still be. */
export interface ClientTimeout extends Tagged<"Timeout"> {
  /** The most informative failure before the deadline. */
  readonly message: string;
}

/** The error of a failed client request. */
export type ClientError = ClientRejected | ClientUnknown | ClientTimeout;
