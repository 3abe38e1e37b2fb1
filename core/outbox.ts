// The reducer's outputs: effects as data, which the host executes in order.
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, Entry, NodeId } from "./entry.ts";
import type { ConfChangeError } from "./conf_change.ts";
import type { MessageType, PeerMessage, Persisted, Tagged, Ticket } from "./message.ts";
import type { Snapshot } from "./snapshot.ts";

/**
 * Persistent state other than the log (Figure 2). Unlike in the paper, `commit` must be stored too: a membership change
 * takes effect when it is applied, so a node that forgets the commit of two changes can win among the former voters.
 */
export interface HardState {
  /** The latest term the node has seen. */
  readonly term: number;
  /** Its vote in `term`. */
  readonly vote: Option<NodeId>;
  /** The highest index that it knows to be committed. */
  readonly commit: number;
}

/** Send a message. It need not wait for any write. */
export interface Send extends Tagged<"Send"> {
  /** The message, addressed by its `to` field. */
  readonly message: PeerMessage;
}

/**
 * Write to disk, atomically and after all earlier writes. Deliver `then` once this and all earlier writes are durable.
 * Without data, it is a barrier.
 */
export interface Persist extends Tagged<"Persist"> {
  /** The new hard state, if it changed. */
  readonly hardState: Option<HardState>;
  /** Entries to append. They replace any stored entries from their first index on. */
  readonly entries: readonly Entry[];
  /** A received snapshot, which replaces the whole log. */
  readonly snapshot: Option<Snapshot>;
  /** Whether the write needs an fsync. False if only `commit` changed; such a write may wait for the next one. */
  readonly sync: boolean;
  /** Messages to deliver afterwards, to peers or to the node itself. */
  readonly then: readonly (PeerMessage | Persisted)[];
}

/** Apply these committed entries to the state machine, in order, once. */
export interface Apply extends Tagged<"Apply"> {
  /** The entries that follow those of the previous `Apply`. */
  readonly entries: readonly Entry[];
}

/** Replace the state machine's state with a snapshot that is now durable. */
export interface RestoreSnapshot extends Tagged<"RestoreSnapshot"> {
  /** The snapshot to restore. */
  readonly snapshot: Snapshot;
}

/** A peer needs a snapshot, and none that lists it is available. Create one, then send the node `SnapshotAvailable`. */
export interface SnapshotWanted extends Tagged<"SnapshotWanted"> {
  /** The peer that needs the snapshot. */
  readonly to: NodeId;
}

/** The read may be served once `index` is applied. */
export interface ReadReady extends Tagged<"ReadReady"> {
  /** The ticket of the `ReadIndex`. */
  readonly ticket: Ticket;
  /** The index to apply before serving the read. */
  readonly index: number;
}

/** The leader has answered a read that this node forwarded: it may be served once `index` is applied. */
export interface ForwardedReadReady extends Tagged<"ForwardedReadReady"> {
  /** The context of the `ReadIndex`. */
  readonly context: Bytes;
  /** The index to apply before serving the read. */
  readonly index: number;
}

/**
 * A proposal was appended to the leader's log. It is not committed yet, and may never be. A configuration change that
 * is not allowed yet is replaced by an empty entry, and a `Rejected` with the same ticket gives the reason.
 */
export interface Appended extends Tagged<"Appended"> {
  /** The ticket of the `Propose`. */
  readonly ticket: Ticket;
  /** The index of its first entry. */
  readonly first: number;
  /** The number of its entries. */
  readonly count: number;
}

/** Why a request was rejected. */
export type RejectReason =
  | "NoLeader"
  | "ForwardingDisabled"
  | "NotAMember"
  | "TransferInProgress"
  | "UncommittedSizeExceeded"
  | "ConfChangePending"
  | "ConfChangeWhileJoint"
  | "ConfChangeNotJoint"
  | "SteppedDown"
  | "AlreadyLeader"
  | "AlreadyTransferring"
  | "TransfereeIsLearner"
  | "TransfereeUnknown"
  | "TransferReplaced"
  | "TransferTimedOut";

/**
 * A request was rejected and has no effect. With a `ConfChange…` reason, only the configuration change was rejected,
 * and `Appended` reports the other entries.
 */
export interface Rejected extends Tagged<"Rejected"> {
  /** The request's ticket. None if a follower forwarded the request. */
  readonly ticket: Option<Ticket>;
  /** Why the request was rejected. */
  readonly reason: RejectReason;
}

/** A node's role (Figure 4). */
export type RoleName = "follower" | "preCandidate" | "candidate" | "leader";

/**
 * Why a node's role, term or leader changed. `Barred` means that a fact from the host rules out its campaign. A campaign
 * before the election timeout has the reason `LeaderForgotten` if the leader has closed its connection, and
 * `CampaignRequested` if the host has asked for it or has reported at the start that all members are connected.
 */
export type RoleChangeReason =
  | { readonly type: "ElectionTimeout" }
  | { readonly type: "CampaignRequested" }
  | { readonly type: "TransferRequested"; readonly by: NodeId }
  | { readonly type: "PreVoteWon" }
  | { readonly type: "ElectionWon" }
  | { readonly type: "ElectionLost" }
  | { readonly type: "HigherTerm"; readonly from: NodeId; readonly message: MessageType }
  | { readonly type: "LeaderFound"; readonly leader: NodeId }
  | { readonly type: "LeaderForgotten" }
  | { readonly type: "Barred" }
  | { readonly type: "QuorumInactive" }
  | { readonly type: "RemovedFromConfiguration" };

/** The node's role, term or known leader changed. */
export interface RoleChanged extends Tagged<"RoleChanged"> {
  /** The previous role. */
  readonly from: RoleName;
  /** The new role. */
  readonly to: RoleName;
  /** The current term. */
  readonly term: number;
  /** The current leader, if known. */
  readonly lead: Option<NodeId>;
  /** The cause of the change. */
  readonly reason: RoleChangeReason;
}

/**
 * Why no correct sender could have produced an input. `CommitBeyondLog` also reports an acknowledgement of an index
 * beyond the leader's log, with that index as `commit`.
 */
export type RefusedReason =
  | { readonly type: "CommitBeyondLog"; readonly commit: number; readonly last: number }
  | { readonly type: "ConflictWithCommitted"; readonly index: number }
  | { readonly type: "NotAWholeNumber" }
  | { readonly type: "RandomOutOfRange" }
  | { readonly type: "EntriesOutOfOrder" }
  | { readonly type: "EmptyProposal" }
  | { readonly type: "UnreadableConfChange" }
  | { readonly type: "TermMissing" }
  | { readonly type: "TermOnForwarded" }
  | { readonly type: "FromItself" }
  | { readonly type: "NotAMember" }
  | { readonly type: "ReadNeverAsked"; readonly position: number }
  | { readonly type: "NothingToSend"; readonly to: NodeId }
  | { readonly type: "PayloadNotBytes" }
  | { readonly type: "NotADuration" }
  | { readonly type: "UnknownMessage" }
  | { readonly type: "InvalidSnapshot"; readonly error: ConfChangeError };

/** No correct sender produces this input. The node is unchanged. Count the refusal and close the connection. */
export interface Refused extends Tagged<"Refused"> {
  /** What is wrong with the input. */
  readonly reason: RefusedReason;
}

/** The inconsistency behind a `Fault`. */
export type FaultReason =
  | { readonly type: "CommitBeyondLog"; readonly commit: number; readonly last: number }
  | { readonly type: "AppliedOutOfRange"; readonly index: number; readonly applied: number; readonly commit: number }
  | { readonly type: "PersistedFromTheFuture"; readonly term: number }
  | { readonly type: "CompactBeyondApplied"; readonly index: number; readonly applied: number }
  | { readonly type: "CompactBeyondSnapshot"; readonly index: number }
  | { readonly type: "ConfChangeNotApplicable"; readonly error: ConfChangeError };

/**
 * The input contradicts the node's durable state or applied configuration. The node is unchanged and must be stopped.
 */
export interface Fault extends Tagged<"Fault"> {
  /** The inconsistency that was found. */
  readonly reason: FaultReason;
}

/**
 * An action or notification for the host.
 *
 * @category Reducer effects
 */
export type Effect =
  | Persist
  | Send
  | Apply
  | RestoreSnapshot
  | SnapshotWanted
  | ReadReady
  | ForwardedReadReady
  | Appended
  | Rejected
  | RoleChanged
  | Refused
  | Fault;

/**
 * The effects of one step, in execution order.
 *
 * @category Reducer effects
 */
export type Outbox = readonly Effect[];
