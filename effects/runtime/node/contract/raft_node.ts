// The public interface of a running node.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Tagged } from "../../../../core/message.ts";
import type { FaultReason, RejectReason, RoleChangeReason, RoleName } from "../../../../core/outbox.ts";
import type { DiskSpace } from "../../../base/disk/disk.ts";
import type { Journal } from "../../diagnosis/journal.ts";
import type { Address, Incarnation, SnapshotFile, StorageError } from "../../storage/storage.ts";
import type { ArchiveStatus } from "./archive.ts";
import type { JobStatus } from "./job_status.ts";

/** Why a request was rejected without taking effect. */
export type WhyRejected =
  | RejectReason
  /** Too many requests are pending, or the node is rewriting its database for `erase`. */
  | "Overloaded"
  /** The command can add data, and a voter's disk is nearly full. See `message`. */
  | "DiskFull"
  /** This node's data directory was deleted or moved, so it accepts no writes. */
  | "DirectoryDeleted"
  /** The encoded command exceeds `maxCommandBytes`. */
  | "TooLarge"
  /** The request was aborted or timed out, or the node closed, before it was submitted. */
  | "Aborted"
  /** A new leader overwrote the entry, and retrying it would have reordered this node's proposals. */
  | "Replaced"
  /** The session or idempotency key has expired. An earlier attempt may have been applied. */
  | "SessionExpired"
  /** The table of sessions and idempotency keys is full until the oldest expire. */
  | "TooManyKeys"
  /** The idempotency key was already used for a different command, which may have been applied. */
  | "KeyReused"
  /** Only a version of the machine that is not in force yet knows the command or the query. See `message`. */
  | "NotReleased"
  /** The session has already acknowledged the reply to this request. */
  | "AlreadyAcknowledged"
  /** The requested membership is not allowed. */
  | "InvalidChange"
  /** The command cannot be encoded and decoded, or an option is invalid. See `message`. */
  | "InvalidRequest"
  /** A machine in SQLite has thrown in `apply`, and has undone the command. See `code` and `message`. */
  | "CommandFailed"
  /** The state machine's `query` threw. See `message`. */
  | "QueryFailed";

/** The request did not take effect and never will. */
export interface ProposalRejected extends Tagged<"Rejected"> {
  /** The cause of the rejection. */
  readonly reason: WhyRejected;
  /** The current leader, if this node knows it. */
  readonly leader: Option<{
    readonly id: NodeId;
    /** The leader's peer address. */
    readonly address: Option<Address>;
    /** The leader's client addresses. */
    readonly clients?: ClientAddresses;
  }>;
  /** Details, such as what is invalid or why the node stopped. */
  readonly message?: string;
  /** For `CommandFailed`, the `code` or else the `name` of the error. Unlike `message`, it is the same for a retry. */
  readonly code?: string;
}

/** The request may have taken effect, but this node cannot find out, for example because it stopped. */
export interface ProposalUnknown extends Tagged<"Unknown"> {
  /** Why the outcome is unknown. */
  readonly message: string;
  /** The log index of the entry, if known. */
  readonly index?: number;
}

/** The request timed out or was aborted while in flight. It may have taken effect, or still may. */
export type ProposalTimeout = Tagged<"Timeout"> & {
  /** What the request has waited for, if known. */
  readonly message?: string;
  /** The log index of the entry, if known. */
  readonly index?: number;
};

/**
 * Why a proposal returned no reply.
 *
 * @category Running a node
 */
export type ProposeError = ProposalRejected | ProposalUnknown | ProposalTimeout;

/** Why a read failed. Reads are always safe to retry. */
export type ReadError = ProposalRejected | ProposalUnknown | ProposalTimeout;

/** Options for a single request. */
export interface RequestOptions {
  /** The timeout in milliseconds. Default: the node's `requestTimeoutMs`. */
  readonly timeoutMs?: number;
  /** Stops waiting for the result. A command that was already submitted may still be applied. */
  readonly signal?: AbortSignal;
  /**
   * A string of 1 to 128 characters that makes retries safe. While the cluster remembers the key, a retry returns the
   * first reply and a different command is rejected.
   */
  readonly idempotencyKey?: string;
}

/** Options for a read. */
export interface ReadOptions extends Omit<RequestOptions, "idempotencyKey"> {
  /** `linearizable` (the default), or `stale` to read this node's state without contacting the leader. */
  readonly consistency?: "linearizable" | "stale";
}

/** A membership change. Changes to several voters use joint consensus. */
export interface MemberChanges {
  /** Nodes that become voters: new ones are added as learners first, and promoted when they have caught up. */
  readonly add?: ReadonlyMap<NodeId, Address>;
  /** Nodes that become learners. */
  readonly learners?: ReadonlyMap<NodeId, Address>;
  /** Learners that become voters. */
  readonly promote?: readonly NodeId[];
  /** Nodes to remove. */
  readonly remove?: readonly NodeId[];
  /** Applies the change even if the leader cannot reach a majority of the resulting voters. Defaults to false. */
  readonly force?: boolean;
}

/**
 * A client session, which retries commands and applies each at most once.
 *
 * @category Running a node
 */
export interface Session<Command, Reply> {
  /** The index of the log entry that opened the session. It changes if an idle session expires and is reopened. */
  readonly id: number;
  /** Like `RaftNode.propose`, but retries until the timeout. Commands are applied in call order. */
  propose(command: Command, options?: RequestOptions): Promise<Either<ProposeError, Reply>>;
  /** Waits for pending commands, then closes the session. */
  close(): Promise<void>;
}

/** A component that has made no progress for three election timeouts, and at least three seconds. */
export type StalledComponent = "disk" | "stateMachine";

/** The volume that holds a node's data directory. */
export interface DiskStatus extends DiskSpace {
  /** The bytes that the node keeps free: 40 MiB and a quarter of its state, up to a tenth of the volume or 512 MiB. */
  readonly reserveBytes: number;
}

/** A problem with the data of a node or its peers. */
export interface IntegrityStatus {
  /**
   * `logLost` and `stateCorrupt` concern this node, which repairs them from its peers. `replicasDiffer` may need the
   * operator's decision. With `checkFails`, this node's digest keeps failing, so it would not notice the other two.
   */
  readonly problem: "logLost" | "stateCorrupt" | "replicasDiffer" | "checkFails";
  /** The evidence and the next step. */
  readonly message: string;
  /** Set once a machine in SQLite has computed a wrong result in this process. `/ready` then fails until a restart. */
  readonly haltsDeploy?: boolean;
}

/** A member, as seen by the reporting node. */
export interface MemberStatus {
  /** The member's id. */
  readonly id: NodeId;
  /** The member's peer address. */
  readonly address: Option<Address>;
  /** The member's role in the configuration. An `outgoing` voter leaves when joint consensus ends. */
  readonly part: "voter" | "learner" | "outgoing";
  /** Set on a learner that will be promoted once it has caught up. */
  readonly promised?: true;
  /** The member's `expect`, if the cluster has recorded it as an ephemeral member. */
  readonly ephemeralExpect?: number;
  /** The highest index known to be replicated on the member. Only a leader reports it. */
  readonly match: Option<number>;
  /** For how many milliseconds the member has lacked entries without storing any. A leader reports it after two seconds. */
  readonly appendWaitMs?: number;
  /** Whether the reporting node has a connection to the member. */
  readonly connected: boolean;
  /** The highest cluster version that the member supports. Absent if it has not connected. */
  readonly version?: number;
  /** The member's `appVersion` setting. Absent if it has not connected, or is a tie-breaker. */
  readonly appVersion?: number;
  /** True if the member runs `raftfold tie-breaker`. Absent for any other member, and if it has not connected. */
  readonly tieBreaker?: boolean;
  /** How far the member's clock is ahead of the reporting node's, in milliseconds. Absent if unknown. */
  readonly clockAheadMs?: number;
  /** Milliseconds since the reporting node last heard from the member. Absent for itself, and before any contact. */
  readonly lastContactMs?: number;
  /** The member's applied index, as last reported. Members report once a second. */
  readonly applied?: number;
  /** The member's effective leader priority, as last reported. It is 0 for a minute after a stall. */
  readonly leaderPriority?: number;
  /** Set if the member last reported a stall. */
  readonly stalled?: StalledComponent;
  /** The free space on the member's volume in bytes, as last reported. */
  readonly diskFreeBytes?: number;
  /** The member's client addresses by protocol (`resp`, `http`). Absent if unknown. */
  readonly clients?: ClientAddresses;
}

/**
 * The leader, as a node knows it.
 *
 * @category Running a node
 */
export interface LeaderInfo {
  /** The leader's id. */
  readonly id: NodeId;
  /** The leader's peer address. */
  readonly address: Address;
  /** The addresses that the leader's `clients` option returns. Absent until it has announced any. */
  readonly clients?: ClientAddresses;
}

/**
 * A node's current state.
 *
 * @category Running a node
 */
export interface Status {
  /** The cluster's name: 16 hex digits derived from the initial members. Restore and recovery change the last eight. */
  readonly cluster: string;
  /** The random id assigned at bootstrap, upgrade, restore or recovery. Absent until it is committed. */
  readonly clusterId?: string;
  /** The feature level that every member supports. It rises when a rolling upgrade completes and never decreases. */
  readonly clusterVersion?: number;
  /** The highest `appVersion` that every member has reached. It never decreases. */
  readonly appVersion?: number;
  /** Present for a machine of `defineMachine`. */
  readonly machine?: MachineStatus;
  /** 0 until a restore or recovery, and different after each. Log indexes are comparable only within an epoch. */
  readonly epoch?: number;
  /**
   * Present while the node is not an ordinary member. `state` is `Listening` in a sole founder, and `Settling`,
   * `Rejoining` or `Leaving` in an ephemeral member. `waitsFor` is a description for people.
   */
  readonly forming?: { readonly state: string; readonly waitsFor: string };
  /** The ids of former members, except ephemeral ones. */
  readonly removed?: readonly NodeId[];
  /** The node's id. */
  readonly id: NodeId;
  /** The random identifier of the node's data directory. */
  readonly incarnation: Incarnation;
  /** The node's peer address. */
  readonly address: Address;
  /** The node's Raft role. */
  readonly role: RoleName;
  /** The current term. */
  readonly term: number;
  /** The candidate that the node voted for in the current term. */
  readonly vote: Option<NodeId>;
  /** The current leader, if known. */
  readonly lead: Option<NodeId>;
  /** The current leader with its addresses. Absent if it is unknown. */
  readonly leader?: LeaderInfo;
  /** The index of the last log entry. */
  readonly last: number;
  /** The index of the first log entry that has not been compacted. */
  readonly first: number;
  /** The index of the last fsynced entry. */
  readonly stable: number;
  /** The commit index. */
  readonly commit: number;
  /** The index of the last applied entry. */
  readonly applied: number;
  /** The index of the latest snapshot, or 0 if there is none. */
  readonly snapshot: number;
  /**
   * The log time of the last applied entry, in Unix milliseconds. Absent before the first command, and while a member
   * runs a release without log time.
   */
  readonly time?: number;
  /** How far log time is ahead of the majority's clocks, in milliseconds. Absent below ten seconds. See `resetTime`. */
  readonly timeAheadMs?: number;
  /** Set while the node's disk or state machine hangs. */
  readonly stalled?: StalledComponent;
  /** The node's volume. Absent if its size is unknown. */
  readonly disk?: DiskStatus;
  /** The voters whose free space is below their reserve. While it is set, commands that can add data are rejected. */
  readonly diskFull?: readonly NodeId[];
  /** Set while the node's data is being repaired, or replicas differ. */
  readonly integrity?: IntegrityStatus;
  /** How far the node's archive reaches. Absent without the option `archive`. */
  readonly archive?: ArchiveStatus;
  /** When the node's peer certificate expires, in Unix milliseconds. Absent without TLS. */
  readonly certificateExpiresAt?: number;
  /** The job of `runOnLeader` or `replicate`. Absent unless a member is known to have one. */
  readonly job?: JobStatus;
  /** The applied configuration. */
  readonly configuration: ConfigurationIds;
  /** The members of the applied configuration. */
  readonly members: readonly MemberStatus[];
  /** The number of pending proposals and reads. */
  readonly waiting: number;
  /** Counters since the node started, by metric name. */
  readonly counters: Readonly<Record<string, number>>;
}

/** An event reported by {@linkcode RaftNode.events}. */
export type NodeEvent =
  | {
    readonly type: "RoleChanged";
    readonly from: RoleName;
    readonly to: RoleName;
    readonly term: number;
    readonly lead: Option<NodeId>;
    readonly reason: RoleChangeReason;
  }
  | { readonly type: "MembershipChanged"; readonly configuration: ConfigurationIds; readonly index: number }
  | { readonly type: "SnapshotMade"; readonly index: number; readonly size: number }
  | { readonly type: "SnapshotSent"; readonly to: NodeId; readonly index: number; readonly arrived: boolean }
  | { readonly type: "SnapshotRestored"; readonly index: number }
  | { readonly type: "Compacted"; readonly index: number }
  | { readonly type: "PeerRefused"; readonly peer: NodeId; readonly message: string }
  | { readonly type: "Stopped"; readonly reason: StopReason };

/** Why a node stopped. */
export type StopReason =
  | { readonly type: "Closed" }
  | { readonly type: "Fault"; readonly reason: FaultReason }
  | { readonly type: "StorageFailed"; readonly message: string; readonly code?: StorageError["type"] }
  | { readonly type: "StateMachineFailed"; readonly message: string }
  | { readonly type: "Failed"; readonly message: string };

/**
 * A running node.
 *
 * @category Running a node
 */
export interface RaftNode<Command, Reply, Query, Answer> {
  /** The node's id. */
  readonly id: NodeId;
  /** Replicates a command through the leader and applies it at most once. Always resolves by the timeout. */
  propose(command: Command, options?: RequestOptions): Promise<Either<ProposeError, Reply>>;
  /** Queries the state machine, linearizably by default. Always resolves by the timeout. */
  read(query: Query, options?: ReadOptions): Promise<Either<ReadError, Answer>>;
  /**
   * Waits until a quorum has confirmed the leader and this node has applied everything committed before the call.
   * Resolves with the applied index. This is a linearizable read without a query, suitable as a readiness check.
   */
  barrier(options?: Omit<ReadOptions, "consistency">): Promise<Either<ReadError, number>>;
  /** Opens a session, which retries commands without applying them twice. */
  openSession(options?: RequestOptions): Promise<Either<ProposeError, Session<Command, Reply>>>;
  /**
   * Waits until this node is the leader and has applied the log, then runs `work` once. `signal` aborts before another
   * node can be elected. `fence` is a fencing token that grows with every leader: a resource that rejects lower tokens
   * is safe even from work that ignores the signal.
   */
  whileLeader<A>(
    work: (signal: AbortSignal, fence: number) => Promise<A>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<Either<ProposalRejected, A>>;
  /** Estimates the log time that a command proposed now would get, in Unix milliseconds. */
  now(): number;
  /**
   * Sets log time back to the date of a majority of the voters, after it was pushed into the future by wrong clocks.
   * Resolves with the new time. Stored deadlines are not adjusted.
   */
  resetTime(options?: RequestOptions): Promise<Either<ProposeError, number>>;
  /** The problems and elections that the node observed in the last 12 hours. */
  readonly journal: Journal;
  /** Returns the node's current state. */
  status(): Status;
  /** Yields future events until the node stops. A slow listener loses older events, but never the latest of a type. */
  events(): AsyncIterable<NodeEvent>;
  /**
   * Yields the commands applied after an index, once each and in order, until the node stops. Every node yields the
   * same sequence, so a watcher can resume on another node. Compacted entries are reported as a gap. Nothing is
   * buffered for a slow watcher.
   */
  watch(options?: WatchOptions): AsyncIterable<WatchEvent<Command, Reply>>;
  /** Transfers leadership to `to`, or to the best available voter. Resolves with the new leader. */
  transferLeadership(to?: NodeId, options?: RequestOptions): Promise<Either<ProposeError, NodeId>>;
  /**
   * Replaces this node's `leaderPriority` until it restarts. The leader learns of it within a second. Throws a
   * `RangeError` unless `priority` is a non-negative integer.
   */
  setLeaderPriority(priority: number): void;
  /** Changes the membership through the leader. Resolves with the new configuration once the change is complete. */
  changeMembers(changes: MemberChanges, options?: RequestOptions): Promise<Either<ProposeError, ConfigurationIds>>;
  /**
   * Switches the cluster to the version of its machine that `release: "manual"` holds back. Resolves with the version in force
   * once this node has switched, or at once if no member has a newer one. Fails with `NotReleased` if a member lacks the
   * release, or if a trial fails. After `Timeout`, a switch that has begun continues, and the call can be repeated.
   */
  release(options?: RequestOptions): Promise<Either<ProposeError, number>>;
  /** Takes a snapshot, compacts the log, and resolves with the snapshot's index. Rejects if the snapshot fails. */
  compact(): Promise<number>;
  /** Takes an online backup that contains every write acknowledged before the call. The caller must close the file. */
  backup(options?: RequestOptions): Promise<Either<ReadError, SnapshotFile>>;
  /**
   * Removes what earlier commands have deleted from the log, the snapshots, the stored replies and the database of every
   * member. Resolves when each member has finished or cannot be reached, or after `timeoutMs`, whose default is an hour.
   * Check `unfinished` and `copies` in the result.
   */
  erase(options?: Omit<RequestOptions, "idempotencyKey">): Promise<Either<ProposeError, Erasure>>;
  /**
   * Starts replacing this node's state with that of the member `donor`, after replicas were reported to differ. Resolves
   * when the repair has started; `status().integrity` shows when it is done. The replaced state is kept on disk. For a
   * machine in SQLite, it refuses a donor that could undo an acknowledged result.
   */
  repairFrom?(donor: NodeId): Promise<Either<ProposalRejected, void>>;
  /** Shuts down gracefully. A leader first transfers leadership, unless `transferLeadership` is false. */
  close(options?: {
    /** Whether a leader first transfers leadership, which spares the cluster an election timeout. Default: true. */
    readonly transferLeadership?: boolean;
  }): Promise<void>;
  /** Resolves when the node has stopped, with the reason. */
  readonly stopped: Promise<StopReason>;
}

/**
 * The result of {@linkcode RaftNode.erase}. If both lists are empty, only your backups and former members have the data.
 *
 * @category Running a node
 */
export interface Erasure {
  /** The erasure covers what was deleted before this log index. */
  readonly index: number;
  /** The members that may still have the data, with a sentence for people. Each continues without another call. */
  readonly unfinished: readonly { readonly member: NodeId; readonly reason: string }[];
  /** The places that may still have a copy and that no erasure changes, such as an archive or a file that a repair has kept. */
  readonly copies: readonly { readonly member: NodeId; readonly place: string }[];
}

/** A node's client-facing addresses by protocol name, such as `resp` or `http`. */
export type ClientAddresses = Readonly<Record<string, Address>>;

// ---- Watching ----
// The events and options of `watch`.

/** Identifies the history that a watch event belongs to. */
export interface WatchEpoch {
  /** Changes with each restore or recovery of the cluster. Absent, meaning 0, before the first. */
  readonly epoch?: number;
}

/** A command was applied. Every node reports the same events, once each and in log order. */
export interface AppliedCommand<Command, Reply> extends Tagged<"Applied">, WatchEpoch {
  /** The log index. Pass it as `after` to resume on any node. */
  readonly index: number;
  /** The log time that `apply` received, in Unix milliseconds. */
  readonly time: number;
  /** The command. Do not modify it: watchers share the object. */
  readonly command: Command;
  /** The value that `StateMachine.toWatchers` returned, if any. */
  readonly reply?: Reply;
  /** What expired just before the command, as `expiredToWatchers` returned it. */
  readonly expired?: Reply;
}

/**
 * The log time advanced without a command, so that timers and expiry could run. Reported only for state machines with a
 * `due` method.
 */
export interface TimePassed extends Tagged<"TimePassed">, WatchEpoch {
  /** The log index. */
  readonly index: number;
  /** The new log time in Unix milliseconds. */
  readonly time: number;
}

/** The requested commands are no longer available. Replace your state with this snapshot; later events follow it. */
export interface WatchedSnapshot extends Tagged<"Snapshot">, WatchEpoch {
  /** The last log index that the snapshot includes. */
  readonly index: number;
  /** The log time at that index, in Unix milliseconds. */
  readonly time: number;
  /** The state, in the format of `StateMachine.restore`. Read it before requesting the next event. */
  readonly chunks: AsyncIterable<Bytes>;
}

/** A gap: the requested commands are no longer available, and no snapshot is available or wanted. */
export interface MissedCommands extends Tagged<"Missed">, WatchEpoch {
  /** Commands up to this index may have been skipped. A read that starts now includes their effects. */
  readonly index: number;
}

/**
 * An event from `watch`. `TimePassed` can have `expired`, as `Applied` does.
 *
 * @category Running a node
 */
export type WatchEvent<Command, Reply> =
  | AppliedCommand<Command, Reply>
  | TimePassed & { readonly expired?: Reply }
  | WatchedSnapshot
  | MissedCommands;

/** Options of `watch`. */
export interface WatchOptions {
  /** The index of the last event already seen, or 0 for all events. Default: start at the time of the call. */
  readonly after?: number;
  /**
   * The epoch of that event: `event.epoch ?? 0`. If the cluster has been restored or recovered since, the watch starts
   * with a gap event. Default: the epoch is not checked.
   */
  readonly epoch?: number;
  /** Whether to fill a gap with a `Snapshot` event instead of reporting `Missed`. Default: true. */
  readonly snapshot?: boolean;
  /**
   * Whether to fail when the watch loses contact with the cluster: a node's watch throws within 20 seconds, and a
   * client's ends with a `Rejected` event after 30 seconds of failed reconnects. Default: false, which logs an error
   * and keeps waiting.
   */
  readonly failOnStall?: boolean;
  /** Ends the watch when it aborts. */
  readonly signal?: AbortSignal;
}

/**
 * The versions of a machine of `defineMachine`.
 *
 * @internal
 */
export interface MachineStatus {
  /** The version in force at the applied index. A machine without a version has version 0. */
  readonly version: number;
  /** The index of the entry at which that version began. A node that has skipped it with a snapshot lacks it. */
  readonly since?: number;
  /** The oldest version that the data of any member needs. You can delete the versions before it. */
  readonly oldestNeeded: number;
  /** The members that must get the newest release, and pass its trial, before the machine switches to it. */
  readonly waitsFor: readonly NodeId[];
  /** Set while this node has a newer version that waits for `release()`. */
  readonly held?: boolean;
  /** Set while this node tries `migrate` on a copy of its state, or makes requests wait for the switch. */
  readonly activity?: "trial" | "switch";
  /** Why this node's last trial of `migrate` has failed. */
  readonly failure?: string;
  /** Set while this node has not passed its trial, and another voter runs an earlier release. `/ready` then fails. */
  readonly haltsDeploy?: boolean;
}
