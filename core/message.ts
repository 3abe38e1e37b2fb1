// The reducer's inputs.
//
// Peer messages carry `from`, `to` and `term`. They come from other nodes, or from the node itself through {@linkcode
// Persist.then}. Host messages come from the program that runs the node.
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, Entry, EntryId, NodeId, Proposal } from "./entry.ts";
import type { ConfigurationIds } from "./configuration.ts";
import type { ConfChange } from "./conf_change.ts";
import type { Snapshot } from "./snapshot.ts";

/** A request ID chosen by the host and echoed in effects. It is never sent to peers. */
export type Ticket = number;

/** A variant of a discriminated union. */
export interface Tagged<Type extends string> {
  /** The name of the variant. */
  readonly type: Type;
}

/** The fields common to all peer messages. */
export interface Header {
  /** The sender. */
  readonly from: NodeId;
  /** The receiver. */
  readonly to: NodeId;
  /** The sender's term. 0 means no term, and skips the term check. */
  readonly term: number;
}

/** Leader → peer: append `entries` after `prev` (§5.3, AppendEntries). */
export interface Append extends Header, Tagged<"Append"> {
  /** The position before the first entry, which must match (`prevLogIndex`, `prevLogTerm`). */
  readonly prev: EntryId;
  /** Consecutive entries after `prev`. Empty if the message only updates the commit index. */
  readonly entries: readonly Entry[];
  /** The leader's commit index. */
  readonly commit: number;
}

/** Peer → leader, and leader → itself: the response to `Append` and `InstallSnapshot`. */
export interface AppendResponse extends Header, Tagged<"AppendResponse"> {
  /** The last acknowledged index. In a rejection, the `prev.index` that did not match. */
  readonly index: number;
  /** Present only in a rejection: the last position at which the logs may match (end of §5.3). */
  readonly hint: Option<EntryId>;
}

/** Candidate → voter (§5.2). */
export interface RequestVote extends Header, Tagged<"RequestVote"> {
  /** The end of the candidate's log (§5.4.1). */
  readonly last: EntryId;
  /** Whether this is a leadership transfer, which overrides the leader's lease (thesis §3.10). */
  readonly transfer: boolean;
}

/** Voter → candidate. */
export interface RequestVoteResponse extends Header, Tagged<"RequestVoteResponse"> {
  /** Whether the sender votes for the receiver. */
  readonly granted: boolean;
}

/** Pre-candidate → voter: would you vote for me in `term`? (thesis §9.6) */
export interface RequestPreVote extends Header, Tagged<"RequestPreVote"> {
  /** The end of the candidate's log (§5.4.1). */
  readonly last: EntryId;
  /** Whether this is a leadership transfer. */
  readonly transfer: boolean;
}

/** Voter → pre-candidate. */
export interface RequestPreVoteResponse extends Header, Tagged<"RequestPreVoteResponse"> {
  /** Whether the sender would vote for the receiver. */
  readonly granted: boolean;
}

/** Leader → peer: maintains leadership and carries the commit index (§5.2). */
export interface Heartbeat extends Header, Tagged<"Heartbeat"> {
  /** The leader's commit index, capped at the peer's match index. */
  readonly commit: number;
  /** The sequence number of the last pending read, which this round confirms (thesis §6.4). */
  readonly read: Option<number>;
  /** Whether the leader builds no lease on the response, so that the peer makes no promise. It is safe to drop. */
  readonly waivesLease?: boolean;
  /** Whether the peer's promise also ends when the leader's connection closes. It is safe to drop. */
  readonly leaseEndsOnDisconnect?: boolean;
}

/** Peer → leader. */
export interface HeartbeatResponse extends Header, Tagged<"HeartbeatResponse"> {
  /** Echoes the heartbeat's `read`. */
  readonly read: Option<number>;
}

/** Leader → peer: a snapshot, sent when the entries that the peer needs are compacted (§7). */
export interface InstallSnapshot extends Header, Tagged<"InstallSnapshot"> {
  /** Replaces the peer's log, unless that log contains the snapshot's last entry. */
  readonly snapshot: Snapshot;
}

/** Leader → transfer target: campaign at once (thesis §3.10). */
export interface TimeoutNow extends Header, Tagged<"TimeoutNow"> {}

/**
 * Voter ↔ candidate: the end of the sender's committed log. It lets the receiver
 * apply a membership change although there is no leader.
 */
export interface CommitNotice extends Header, Tagged<"CommitNotice"> {
  /** The position of the sender's last committed entry. */
  readonly committed: EntryId;
}

/** Follower → leader: a proposal made at the follower. */
export interface ForwardedPropose extends Header, Tagged<"ForwardedPropose"> {
  /** The proposals, appended consecutively. */
  readonly entries: readonly Proposal[];
}

/** Follower → leader: a read requested at the follower. */
export interface ForwardedReadIndex extends Header, Tagged<"ForwardedReadIndex"> {
  /** The follower's ID for the read. */
  readonly context: Bytes;
}

/** Leader → follower: the read `context` may be served once `index` is applied. */
export interface ReadIndexResponse extends Header, Tagged<"ReadIndexResponse"> {
  /** The context of the forwarded read. */
  readonly context: Bytes;
  /** The index to apply before serving the read. */
  readonly index: number;
}

/** Follower → leader: a leadership transfer requested at the follower. */
export interface ForwardedTransferLeader extends Header, Tagged<"ForwardedTransferLeader"> {
  /** The voter that should become leader. */
  readonly transferee: NodeId;
}

/** A message between nodes. */
export type PeerMessage =
  | Append
  | AppendResponse
  | RequestVote
  | RequestVoteResponse
  | RequestPreVote
  | RequestPreVoteResponse
  | Heartbeat
  | HeartbeatResponse
  | InstallSnapshot
  | TimeoutNow
  | CommitNotice
  | ForwardedPropose
  | ForwardedReadIndex
  | ReadIndexResponse
  | ForwardedTransferLeader;

/** One tick of the logical clock. */
export interface Tick extends Tagged<"Tick"> {
  /** A random number in [0, 1) for choosing the election timeout. It is the reducer's only randomness. */
  readonly random: number;
}

/** Starts an election immediately. */
export type Campaign = Tagged<"Campaign">;

/** Makes a leader send heartbeats now. `Tick` does this every `heartbeatTick` ticks. */
export type Beat = Tagged<"Beat">;

/**
 * Makes a leader step down unless a quorum was active since the last check. With `checkQuorum`, `Tick` does this every
 * `electionTick` ticks.
 */
export type CheckQuorum = Tagged<"CheckQuorum">;

/** Append `entries` to the log. */
export interface Propose extends Tagged<"Propose"> {
  /** Echoed in `Appended` or `Rejected`. */
  readonly ticket: Ticket;
  /** The proposals, appended together or not at all. */
  readonly entries: readonly Proposal[];
}

/** Requests the index at which a linearizable read may be served (thesis §6.4). */
export interface ReadIndex extends Tagged<"ReadIndex"> {
  /** Echoed in `ReadReady` or `Rejected`. */
  readonly ticket: Ticket;
  /** Identifies the read if it is forwarded. It must be unique, also across restarts. */
  readonly context: Bytes;
}

/** Transfers leadership to `transferee` (thesis §3.10). */
export interface TransferLeader extends Tagged<"TransferLeader"> {
  /** Echoed in `Rejected`. Success is reported by `RoleChanged`. */
  readonly ticket: Ticket;
  /** The voter that should become leader. */
  readonly transferee: NodeId;
}

/**
 * Reports that the host wants another node to lead, for example because it is about to stop. A leader transfers
 * leadership to the best other voter. Without one, or in any other role, the request is rejected.
 */
export interface Resign extends Tagged<"Resign"> {
  /** Echoed in `Rejected`. Success is reported by `RoleChanged`. */
  readonly ticket: Ticket;
  /**
   * The voters that may take over, for example those that are not leaving. Among healthy voters of equal priority, the
   * first goes first. Each such request counts as an attempt, so a repeated one tries another voter. Default: all voters.
   */
  readonly among?: readonly NodeId[];
}

/** Makes a follower forget its leader, so that it can vote without waiting for an election timeout. */
export type ForgetLeader = Tagged<"ForgetLeader">;

/** A message to `peer` could not be delivered. */
export interface Unreachable extends Tagged<"Unreachable"> {
  /** The unreachable peer. */
  readonly peer: NodeId;
}

/** Reports whether a snapshot reached `peer`. */
export interface SnapshotStatus extends Tagged<"SnapshotStatus"> {
  /** The snapshot's receiver. */
  readonly peer: NodeId;
  /** Whether the transfer succeeded. */
  readonly arrived: boolean;
}

/** Applies a committed configuration change. Send it before `Applied`. Pass `NO_CHANGE` to veto the change. */
export interface ApplyConfChange extends Tagged<"ApplyConfChange"> {
  /** The change decoded from the committed entry. */
  readonly change: ConfChange;
}

/** Reports that a `Persist` is durable. The node puts it in `then`, and the host delivers it back. */
export interface Persisted extends Tagged<"Persisted"> {
  /** The node's term when it requested the write. `last` is ignored if the term has changed since. */
  readonly term: number;
  /** The log's last entry when the write was requested. */
  readonly last: EntryId;
  /** Index of the snapshot that was written. */
  readonly snapshot: Option<number>;
}

/** Reports that the state machine has applied all entries up to `index`. */
export interface Applied extends Tagged<"Applied"> {
  /** The last index that is applied. */
  readonly index: number;
}

/** Reports a snapshot that the host can send to peers. It does not compact the log. */
export interface SnapshotAvailable extends EntryId, Tagged<"SnapshotAvailable"> {
  /** The configuration as of `index`. */
  readonly configuration: ConfigurationIds;
  /** The state, or a reference to it. Opaque to the reducer. */
  readonly data: Bytes;
}

/** Reports that the host no longer has a snapshot to send. */
export type SnapshotUnavailable = Tagged<"SnapshotUnavailable">;

/** Compacts the log up to `index`, which must be applied and covered by the available snapshot. */
export interface Compact extends Tagged<"Compact"> {
  /** The last index to discard. */
  readonly index: number;
}

/**
 * Reports real time, which promises and leases need: ticks arrive in bursts after a pause, so counting them could end a
 * promise early. Send it before each `Tick`. Rare reports only lengthen promises and shorten leases.
 */
export interface TimeElapsed extends Tagged<"TimeElapsed"> {
  /** Milliseconds on a monotonic clock since the previous report, or since the node started. */
  readonly ms: number;
  /** Further milliseconds that may have passed while that clock was stopped. They shorten a lease, but no promise. */
  readonly suspendedMs: number;
}

/** Reports that a promise from before the restart may outlast `promiseMs`. Send it before any peer message. */
export interface PromiseInherited extends Tagged<"PromiseInherited"> {
  /** The longest promise that the node may have made, in milliseconds. */
  readonly ms: number;
  /** Whether `ms` replaces the promise that `start` assumes, because the host has kept a durable record of promises. */
  readonly exact?: boolean;
}

/** Reports the host's condition. It holds until the next report. */
export interface OwnStatus extends Tagged<"OwnStatus"> {
  /** Whether the state machine is known to be corrupt. Such a node never becomes leader. */
  readonly corrupt: boolean;
  /**
   * Whether the disk or the state machine has stopped making progress. Such a leader looks for a successor. Any other
   * such node accepts no transfer, and campaigns only after the healthy voters have had their chance.
   */
  readonly stalled: boolean;
  /** A leader transfers leadership to a healthy voter with a higher priority. */
  readonly priority: number;
  /** Whether work on the host is waiting for a lease, or running under one. */
  readonly needsLease: boolean;
  /** Whether the host uses no lease, not even for reads. As leader, the node then asks for no promises. Default: false. */
  readonly waivesLease?: boolean;
  /**
   * Whether the node, as leader, asks for promises that also end when its connection closes. It then confirms no
   * `LeaseRead`. The host must report a peer's `promiseMs` as 0 while its own connection to that peer is closed.
   * Default: false.
   */
  readonly leaseEndsOnDisconnect?: boolean;
  /**
   * Whether peers can connect, and the host reports that in `PeerStatus`. A node that has just started then campaigns as
   * soon as all other members are connected. Default: false.
   */
  readonly connected?: boolean;
  /** Why the current leader has replaced the previous one, if the host knows. It is only for recordings. */
  readonly moveReason?: string;
  /**
   * Whether the election timeout is long so that hosts may block. A transfer then ends when its target closes its
   * connection, and a voter with the job that its leader lacks takes over after five healthy seconds. With
   * `leaseEndsOnDisconnect`, a node that has entries and no leader also asks for pre-votes every one to two seconds.
   * Default: false.
   */
  readonly hasLongTimeout?: boolean;
}

/** Reports what the host knows about a peer. It holds until the next report. */
export interface PeerStatus extends Tagged<"PeerStatus"> {
  /** The peer. */
  readonly peer: NodeId;
  /** Whether the peer is reachable, and says that it is fit to lead. */
  readonly healthy: boolean;
  /** The peer's priority. */
  readonly priority: number;
  /** The peer's `promiseMs`. Report 0 as soon as the peer may have restarted with another value. */
  readonly promiseMs: number;
  /**
   * True while messages pass in both directions, and false once the peer has closed its connection, as a process does when
   * it dies. If the leader has, the node campaigns without waiting for its election timer. Omit it in any other case.
   */
  readonly connected?: boolean;
}

/** Reports that a repair removed entries that the node may have acknowledged. Send it before any peer message. */
export interface EntriesLost extends Tagged<"EntriesLost"> {
  /** The end of the log before the repair. */
  readonly last: EntryId;
}

/** Returns lost entries to the log. The host guarantees that the log held these same entries before. */
export interface EntriesRecovered extends Tagged<"EntriesRecovered"> {
  /** The position before the first entry. The message is ignored unless the log ends there. */
  readonly previous: EntryId;
  /** Consecutive entries after `previous`. */
  readonly entries: readonly Entry[];
  /**
   * The commit index of the log that held them. Without it, the node could campaign with a configuration that several
   * committed changes have replaced.
   */
  readonly commit: number;
}

/** Reports that the cluster already has a log, so that nodes with empty logs must not elect each other. */
export type ClusterFound = Tagged<"ClusterFound">;

/**
 * Reports that a peer was restored from a backup and starts in `term`. It would depose any leader of a term up to that
 * one, so such campaigns wait until the peer has had time to campaign itself.
 */
export interface TermAnnounced extends Tagged<"TermAnnounced"> {
  /** The peer's first term. */
  readonly term: number;
  /** How long to wait for the peer, in milliseconds. */
  readonly ms: number;
}

/** Requests a read index under the leader's lease. Without an immediate `ReadReady`, fall back to `ReadIndex`. */
export interface LeaseRead extends Tagged<"LeaseRead"> {
  /** Echoed in `ReadReady`. */
  readonly ticket: Ticket;
  /** An upper bound for the milliseconds since the last `TimeElapsed`, measured after the read arrived. */
  readonly elapsedMs: number;
}

/**
 * Requests a read index for a follower that was still in `term` after its reads had started. Without an immediate
 * `ReadReady`, fall back to `ReadIndex`.
 */
export interface WitnessedRead extends Tagged<"WitnessedRead"> {
  /** Echoed in `ReadReady`. */
  readonly ticket: Ticket;
  /** The follower. */
  readonly witness: NodeId;
  /** The follower's term when it sent the request. */
  readonly term: number;
}

/**
 * Why a host kept a peer's message from the reducer.
 *
 * - `PeerRefused`: the sender belongs to another cluster, has lost its data or runs a version that is too old. With
 *   `moveReason`, it is a leader that the host wants replaced.
 * - `PeerUnconfirmed`: the sender is new, and the host has not yet stored its identity durably.
 * - `Backlog`: too many committed entries wait to be applied. The leader resends the entries later.
 * - `DiskFull`: the node is almost out of disk space, and the leader can commit the entries without it.
 * - `Unexpected`: the host does not use this kind of message.
 */
export type IgnoreReason = "PeerRefused" | "PeerUnconfirmed" | "Backlog" | "DiskFull" | "Unexpected";

/** Changes nothing. It lets a recording distinguish a message that the host ignored from one that never arrived. */
export interface MessageIgnored extends Tagged<"MessageIgnored"> {
  /** The message that arrived. Its entries may lack their data. */
  readonly message: PeerMessage;
  /** Why the host did not step it. */
  readonly reason: IgnoreReason;
  /** If the sender is refused as a leader that should be replaced, the reason for that. */
  readonly moveReason?: string;
}

/** A fact that the host observed and that the election rules depend on. */
export type Fact =
  | TimeElapsed
  | PromiseInherited
  | OwnStatus
  | PeerStatus
  | EntriesLost
  | EntriesRecovered
  | ClusterFound
  | TermAnnounced;

/** A message from the host to its node. */
export type HostMessage =
  | Tick
  | Campaign
  | Beat
  | CheckQuorum
  | Propose
  | ReadIndex
  | TransferLeader
  | Resign
  | ForgetLeader
  | Unreachable
  | SnapshotStatus
  | ApplyConfChange
  | Persisted
  | Applied
  | SnapshotAvailable
  | SnapshotUnavailable
  | Compact
  | LeaseRead
  | WitnessedRead
  | MessageIgnored
  | Fact;

/**
 * The input of the reducer.
 *
 * @category Reducer messages
 */
export type Message = PeerMessage | HostMessage;

/** The `type` of a message. */
export type MessageType = Message["type"];

/** Responses that depend on durable state. They are sent only through `Persist.then`. */
export type Acknowledgement = AppendResponse | RequestVoteResponse | RequestPreVoteResponse;
