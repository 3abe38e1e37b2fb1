// The state of one node (Figure 2), in one of its roles (Figure 4).
import type { Option } from "fp-ts/lib/Option.js";
import type { Configuration } from "./configuration.ts";
import type { EntryId, NodeId } from "./entry.ts";
import type { Log } from "./log.ts";
import type { ForwardedReadIndex, OwnStatus, PeerStatus, ReadIndex, Ticket } from "./message.ts";
import type { Options } from "./options.ts";
import type { Progress } from "./progress.ts";
import type { Snapshot } from "./snapshot.ts";

/** The state common to all roles. */
export interface Common {
  /** This node's ID. */
  readonly id: NodeId;
  /** The options that the node was started with. */
  readonly options: Options;
  /** The applied configuration (§6). */
  readonly configuration: Configuration;
  /** The snapshot that the host can send to peers, if any (§7). Index 0 means that none was ever created. */
  readonly snapshot: Option<Snapshot>;
  /** The latest term this node has seen (§5.1). */
  readonly term: number;
  /** The candidate that got this node's vote in `term` (§5.2). */
  readonly vote: Option<NodeId>;
  /** The leader of `term`, if known. */
  readonly lead: Option<NodeId>;
  /** The replicated log (§5.3). */
  readonly log: Log;
  /** The last index known to be durable. It trails the log's last index while writes are in flight. */
  readonly stable: number;
  /** A snapshot that was accepted from a leader and is not yet durable. */
  readonly pendingSnapshot: Option<Snapshot>;
  /** The highest index that is known to be committed. */
  readonly commit: number;
  /** The highest index that the host has reported as applied. */
  readonly applied: number;
  /** Ticks since the election timer was restarted; on a leader, since the last quorum check. */
  readonly electionElapsed: number;
  /** The randomized election timeout in ticks. None after a reset, until the next tick chooses one. */
  readonly timeout: Option<number>;
  /** Reads deferred until the leader commits an entry in its term (thesis §6.4). They survive a step-down. */
  readonly heldReads: readonly ReadRequest[];
  /** What the optional election rules remember. It never changes unless they are on or the host reports a fact. */
  readonly election: ElectionState;
}

/** The host's reports, and the node's obligations in elections. None of it is persisted. */
export interface ElectionState {
  /** The host's last report about itself. */
  readonly status: Omit<OwnStatus, "moveReason" | "type">;
  /** The host's last report about each peer. */
  readonly peers: readonly Omit<PeerStatus, "type">[];
  /** The end of the log before a repair, until the durable log is as up to date again. */
  readonly lost: Option<EntryId>;
  /** Whether the cluster is known to have a log. */
  readonly clusterExists: boolean;
  /** The first term of a restored peer, while campaigns up to that term wait for it. */
  readonly announced: Option<{ readonly term: number; readonly remainingMs: number }>;
  /** What was left of the promise not to vote at the last `TimeElapsed`, in milliseconds. */
  readonly promisedMs: number;
  /** Whether the promise was renewed since then. The new promise counts from the next `TimeElapsed`. */
  readonly isPromiseRenewed: boolean;
  /** A promise that also ends when the connection of the leader `to` closes. It runs beside the full promise above. */
  readonly shortPromise?: { readonly to: NodeId; readonly remainingMs: number; readonly isRenewed: boolean };
  /** The sender and term of a `TimeoutNow` that waits for committed entries to be applied. */
  readonly timeoutNow: Option<{ readonly from: NodeId; readonly term: number }>;
  /** What was left of the probation after a stall at the last `TimeElapsed`, in milliseconds. Absent if none is. */
  readonly probationMs?: number;
  /**
   * Present while the node need not wait for its election timer in `term`: it has just started, or its leader has closed
   * its connection. `ticks` counts for how long it has tried.
   */
  readonly early?: { readonly term: number; readonly ticks: number; readonly isAtStart: boolean };
}

/** A node that responds to leaders and candidates (§5.2). */
export interface Follower extends Common {
  /** The role. */
  readonly role: "follower";
  /** Followers have no role-specific state. */
  readonly own: null;
}

/** A node that checks whether it could win an election before it increments its term (thesis §9.6). */
export interface PreCandidate extends Common {
  /** The role. */
  readonly role: "preCandidate";
  /** The pre-votes received so far. */
  readonly own: Votes;
}

/** A node that requests votes (§5.2). */
export interface Candidate extends Common {
  /** The role. */
  readonly role: "candidate";
  /** The votes received so far. */
  readonly own: Votes;
}

/** A node that accepts proposals and replicates its log (§5.3). */
export interface Leader extends Common {
  /** The role. */
  readonly role: "leader";
  /** Leader-only state. */
  readonly own: Leadership;
}

/** "Volatile state on leaders" (Figure 2), reinitialized after each election. */
export interface Leadership {
  /** Ticks since the last heartbeats. */
  readonly heartbeatElapsed: number;
  /** The leadership transfer in progress, during which proposals are rejected (thesis §3.10). */
  readonly transfer: Option<Transfer>;
  /** A configuration change may be proposed once `applied` has reached this (§6). */
  readonly pendingConfIndex: number;
  /** Payload bytes proposed and not yet reported as applied; an estimate. */
  readonly uncommittedSize: number;
  /** Reads awaiting confirmation by a quorum (thesis §6.4). */
  readonly reads: Reads;
  /** Each member's replication progress, in the order of `configuration.members`. */
  readonly progress: readonly Progress[];
  /** The followers' promises, with the option `promiseMs`. */
  readonly lease: Lease;
  /** The candidates for a transfer, with the option `autoTransfer`. */
  readonly succession: Succession;
}

/** What a leader knows of its followers' promises (thesis §6.4.1). Ages are as of the last `TimeElapsed`. */
export interface Lease {
  /** Whether a `TimeoutNow` was sent in this term. */
  readonly isRevoked: boolean;
  /** Oldest first: heartbeats with a read position of at least `position` were sent at most `ageMs` ago. */
  readonly rounds: readonly { readonly position: number; readonly ageMs: number }[];
  /** Each follower's latest promise, which began at most `ageMs` ago. */
  readonly grants: readonly { readonly from: NodeId; readonly ageMs: number; readonly promiseMs: number }[];
  /** With `leaseEndsOnDisconnect`: the first read position after the connections with `peer` last opened. */
  readonly reopenings?: readonly { readonly peer: NodeId; readonly position: number }[];
}

/** What a leader has observed about the other voters in its term. */
export interface Succession {
  /** The commit index at each tick of the last half election timeout. A voter that has the oldest is caught up. */
  readonly commits: readonly number[];
  /** The other voters. */
  readonly voters: readonly Successor[];
  /** The last automatic transfer. */
  readonly attempt: Option<{ readonly to: NodeId; readonly reason: WhyTransfer; readonly ticksAgo: number }>;
}

/** A voter that could take over. */
export interface Successor {
  /** The voter. */
  readonly id: NodeId;
  /** For how many consecutive ticks it has been healthy and caught up. */
  readonly healthyTicks: number;
  /** The automatic transfers to it in this term. All of them failed, or the term would be over. */
  readonly attempts: number;
}

/** Why a leader transfers leadership without a request. */
export type WhyTransfer = "LeaderImpaired" | "LeaseRevoked" | "HigherPriority";

/**
 * The complete, immutable state of a Raft node.
 *
 * @category Reducer state
 */
export type Node = Follower | PreCandidate | Candidate | Leader;

/** The responses in a campaign, in arrival order. Only a voter's first response counts. */
export type Votes = readonly Vote[];

/** One voter's response. */
export interface Vote {
  /** The voter. */
  readonly from: NodeId;
  /** Whether it granted its vote. */
  readonly granted: boolean;
}

/** A linearizable read request, local or forwarded by a follower. */
export type ReadRequest = ReadIndex | ForwardedReadIndex;

/** A leader's read queue (thesis §6.4). Reads are numbered from 1: `pending[i]` has position `confirmed + i + 1`. */
export interface Reads {
  /** The number of reads confirmed in this term. */
  readonly confirmed: number;
  /** Reads that wait for a quorum, oldest first. */
  readonly pending: readonly PendingRead[];
  /** The highest read position that each node has acknowledged. */
  readonly acks: readonly ReadAck[];
}

/** A read, and the commit index when it arrived. */
export interface PendingRead {
  /** The commit index when the read arrived. */
  readonly index: number;
  /** The original request. */
  readonly request: ReadRequest;
}

/** Confirms that `from` still followed this leader after the read at `position` arrived. */
export interface ReadAck {
  /** The node that responded to the heartbeat. */
  readonly from: NodeId;
  /** The position that the heartbeat carried. */
  readonly position: number;
}

/** A leadership transfer. */
export interface Transfer {
  /** The voter that should become leader. */
  readonly transferee: NodeId;
  /** The request's ticket. None if a follower forwarded the request. */
  readonly ticket: Option<Ticket>;
}
