// What the rules of forming may know about a running node: its identity, its log and its cluster's members. The shell
// derives this view from the node, so the rules need no access to Raft's state.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import type { Address, Incarnation } from "./addresses.ts";
import type { Presence } from "./handshake.ts";
import type { Declaration, Roster } from "./probe.ts";
import type { Place } from "./config.ts";

/** A snapshot of the running node. The shell passes a current one with every event. */
export interface View extends Place, IdentityView, LogView, MembershipView {}

/** Who this node and its cluster are. */
interface IdentityView {
  readonly incarnation: Incarnation;
  /** A random string that is new at each start. It distinguishes two processes that run on copies of one directory. */
  readonly startToken: string;
  /** An unused incarnation, in case this node is removed and joins again with a new directory. */
  readonly successor: Incarnation;
  /** The cluster name, which is a hash of the founders. */
  readonly cluster: string;
  /** The cluster's random id. None until the first leader has assigned it. */
  readonly clusterId: Option<string>;
  /** The earliest first start of any member, in Unix milliseconds, or 0 if it is unknown. */
  readonly foundedAt: number;
  /** When the cluster was last restored or recovered, in Unix milliseconds, or 0. */
  readonly restoredAt: number;
  /** The address on which the transport listens. */
  readonly boundAddress: Address;
  /** Whether the transport can resolve a DNS name to all its addresses. */
  readonly canResolve: boolean;
  /** The time since this node started. */
  readonly uptimeMs: number;
}

/** What this node's data directory holds. */
interface LogView {
  /** Whether the node has never had a log entry or a snapshot. */
  readonly isEmpty: boolean;
  /** Whether the node has met an existing cluster while it was empty. It then never founds one. */
  readonly sawCluster: boolean;
  /** Whether a peer has found that this directory is an outdated copy of the member's real one. */
  readonly isOldCopy: boolean;
  /** Whether this cluster has held an election. It may then have given a fencing token to a job. */
  readonly hadTerms: boolean;
  /** The node's term, and the term that its cluster must reach or 0 (`fences.ts`). If absent, no term is ever required. */
  readonly terms?: { readonly current: number; readonly min: number };
  /** Whether the node has a leader, and has applied its whole log. */
  readonly isCurrent: boolean;
  /** Whether this node has received the state as of its own addition, and its release can read that state. */
  readonly canReadState: boolean;
  /** Whether the log, committed or not, changes the program's state. A snapshot counts as a change. */
  readonly content: "Changed" | "Unchanged" | "Unknown";
  /** The number of requests in a log whose `content` is unchanged. They are lost if the cluster gives way to another. */
  readonly requestCount: number;
}

/** The members, and this node's role among them. */
interface MembershipView {
  readonly leader: Option<NodeId>;
  readonly members: readonly MemberView[];
  /** Whether this node has been removed from the cluster. */
  readonly isRemoved: boolean;
  /** Whether this node is a learner that a leader will promote. */
  readonly awaitsPromotion: boolean;
  /** Whether this ephemeral member has run for long enough that the majority may depend on it. */
  readonly isEstablished: boolean;
  /** Whether this leader has a change of members that is not applied yet. */
  readonly isChangingMembers: boolean;
  /** Whether the configuration is joint, which it is in the middle of a change of several voters. */
  readonly isJoint: boolean;
  /** The data directory of each member that this node has met, or that the log names. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** What the ephemeral founders reported about themselves before the cluster was founded. Only a founder knows it. */
  readonly declarations: readonly Declaration[];
  readonly removed: Removed;
  /** The highest id of any member, past or present. */
  readonly highestId: NodeId;
  /** The members as this node has stored them durably, which may lag behind `members`. */
  readonly roster: Roster;
  /** The application version and the cluster version that a peer must have. */
  readonly minAppVersion: number;
  readonly minVersion: number;
  /** The features that the cluster version allows. */
  readonly supports: { readonly ephemeralMembers: boolean; readonly presence: boolean };
}

/** The former members. Ephemeral ones are not listed, because every deploy adds more. */
export interface Removed {
  /** The former members that were not ephemeral. */
  readonly ids: ReadonlySet<NodeId>;
  /** The highest id of a former ephemeral member, or 0. */
  readonly upTo: NodeId;
}

/** One member, as this node sees it. */
export interface MemberView {
  readonly id: NodeId;
  readonly address: Address;
  readonly isVoter: boolean;
  /** True for the node itself. */
  readonly isConnected: boolean;
  /** The time since the member's last message: 0 for the node itself, and `Infinity` if it was never heard. */
  readonly silentMs: number;
  /** Whether this node leads, and the member is a learner that awaits its promotion and has caught up. */
  readonly isPromotable: boolean;
  /** Whether the member has last reported that it waits for an absent founder. */
  readonly missesFounders: boolean;
  /** What an ephemeral member has last reported about itself. None for the node itself. */
  readonly presence: Option<Presence>;
  /** For a member that the log records as ephemeral, the cluster size that it expects. For any other member, 0. */
  readonly ephemeralExpect: number;
}
