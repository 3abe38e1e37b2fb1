// The inputs that the model checker applies to a host.
import type { ConfChange } from "../../../core/conf_change.ts";
import type { NodeId, Proposal } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { canonical } from "./canonical.ts";

export type Input =
  /** A message arrives. */
  | { readonly type: "deliver"; readonly message: PeerMessage }
  /** The node's election timeout fires. */
  | { readonly type: "timeout" }
  /** The minimum election timeout elapses without a campaign, so CheckQuorum no longer blocks votes. */
  | { readonly type: "idle" }
  /** The length of a promise passes on all nodes at once. Only the leaders' clocks run slow. */
  | { readonly type: "time" }
  /** The host finds its state machine corrupt. A restart repairs it. */
  | { readonly type: "corrupt" }
  /** The node restarts with a repaired log that lacks its last entry. */
  | { readonly type: "lose" }
  /** The node crashes and restarts from its durable state. */
  | { readonly type: "crash" }
  /** The oldest pending write becomes durable. */
  | { readonly type: "flush" }
  /** The state machine applies the oldest pending entry. */
  | { readonly type: "apply" }
  /** The leader sends heartbeats. */
  | { readonly type: "beat" }
  /** The leader checks its quorum. */
  | { readonly type: "checkQuorum" }
  /** An election timeout passes on the leader, whose transport has no message left. Only the recovery check uses it. */
  | { readonly type: "leaderTimeout" }
  /** A client proposes a command; the first has the number 1. */
  | { readonly type: "propose"; readonly number: number; readonly proposal: Proposal }
  /** A configuration change is proposed. */
  | { readonly type: "change"; readonly number: number; readonly change: ConfChange }
  /** The node takes a snapshot and compacts its log. */
  | { readonly type: "snapshot" }
  /** A client asks for a read. */
  | { readonly type: "read"; readonly number: number }
  /** A leadership transfer is requested. */
  | { readonly type: "transfer"; readonly to: NodeId }
  /** The transport reports that the node's leader has closed its connection. */
  | { readonly type: "closed" }
  /** The leader's host begins to use a lease, or ends its use. */
  | { readonly type: "leaseUse" }
  /** The host begins to ask for short promises, or returns to full ones. */
  | { readonly type: "promiseKind" }
  /** The connections between two nodes close and open again, and both nodes see that at once. */
  | { readonly type: "reset"; readonly leader: NodeId; readonly follower: NodeId }
  /** The transport reports an unreachable peer. */
  | { readonly type: "unreachable"; readonly peer: NodeId };

/** The key under which an input is interned. */
export function inputKey(input: Input): string {
  return canonical(input);
}
