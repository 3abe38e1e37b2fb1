// What a node has measured when it asks who should lead, and what the answer can be. Times are monotonic milliseconds.
import type { Option } from "fp-ts/lib/Option.js";
import type { Configuration } from "../configuration.ts";
import type { NodeId } from "../entry.ts";
import type { LinkReport, Pause, Timing, Trip } from "./links.ts";
import type { Defect } from "./reasons.ts";

/** How leader work fares on a member (`work.ts`). */
export interface WorkReport {
  /** Whether it was interrupted repeatedly, and the member has not recovered since. */
  readonly isFailing: boolean;
  /** If it has just been interrupted again, the time since the first of the interruptions that count. Otherwise 0. */
  readonly interruptedForMs: number;
}

/** What a member has said about itself in its answer to a probe. */
export interface Report {
  readonly priority: number;
  readonly applied: number;
  /** The member's links, by peer. */
  readonly links?: ReadonlyMap<NodeId, LinkReport>;
  /** Whether the member's program has ever called `whileLeader`. It is sent only with `links`. */
  readonly hasLeaderWork?: boolean;
  /** Absent unless the member has leader work now. */
  readonly work?: WorkReport | undefined;
  /** Set while committed entries wait for work on the whole state that every node must do: a snapshot, a mark or a switch. */
  readonly isPaused?: true;
}

/** A probe with `bytes` of padding took `ms`. The test began at `at`. */
export interface SpeedTest {
  readonly bytes: number;
  readonly ms: number;
  readonly at: number;
  readonly isRunning: boolean;
}

/** What this node's probes have shown about another member. */
export interface Peer {
  /** Oldest first. */
  readonly trips: readonly Trip[];
  readonly report?: Report | undefined;
  readonly reportedAt: number;
  /** When the member last connected again, as it does after a restart. */
  readonly reconnectedAt: number;
  /** The applied index in the report before that one. */
  readonly previouslyApplied: number;
}

/** The state of this node's disk and state machine. */
export interface Condition {
  readonly applied: number;
  /** For how long an fsync has been pending. */
  readonly syncingMs: number;
  /** For how long committed entries have waited without any being applied. */
  readonly unappliedMs: number;
  /** Whether every durable entry is applied. */
  readonly hasAppliedDurable: boolean;
  /** Whether the node is corrupt, has lost entries, is restoring a snapshot or has a full disk. */
  readonly isImpaired: boolean;
  readonly isDiskFull: boolean;
  /** Set while all nodes call `migrate` for a switch, which blocks each of them for a time. */
  readonly isMigrating?: boolean;
}

/** This node's leader work: a job, or calls of `whileLeader`. */
export interface Work {
  readonly isPresent: boolean;
  /** When it was last aborted because the lease lapsed. */
  readonly lapsedAt: number;
  /** When this node's wall clock last stepped. A step forward ends a lease, and a clock that steps may do so next. */
  readonly clockSteppedAt: number;
  /** For how long it has waited for a lease while this node leads. */
  readonly waitingMs: number;
}

/** Another member, as a possible successor. */
export interface ConnectedMember {
  readonly id: NodeId;
  /** Its health and priority, as they were reported to the reducer. */
  readonly isHealthy: boolean;
  readonly priority: number;
  /** Whether it is an ephemeral member that has asked to be removed. */
  readonly isLeaving: boolean;
  readonly isTieBreaker: boolean;
  readonly appVersion: number;
  /** Infinite if no failure of its job is known. */
  readonly sinceJobFailedMs: number;
}

/** Another voter, whether it is connected or not. */
export interface OtherVoter extends Pick<ConnectedMember, "id" | "isHealthy" | "isLeaving" | "priority"> {
  /** The last index that it has acknowledged. */
  readonly match: number;
  /** The time since its last message. Infinite if its connection has closed. */
  readonly silentMs: number;
}

export interface PollAnswer {
  readonly applied: number;
  /** A stalled member accepts no transfer. */
  readonly isStalled: boolean;
}

/** The probes that were sent for an administrative request. */
export interface Poll {
  /** The latest answer of each member. */
  readonly answers: ReadonlyMap<NodeId, PollAnswer>;
  readonly elapsedMs: number;
  /** The request's timeout, counted from the start of the poll. */
  readonly timeoutMs: number;
}

/** What only a leader knows. */
export interface Leading {
  readonly hasAppliedOwnTerm: boolean;
  readonly isTransferring: boolean;
  readonly isChangingMembers: boolean;
  readonly priority: number;
  readonly appVersion: number;
  /** The other members that are connected, including learners. */
  readonly connected: readonly ConnectedMember[];
  readonly voters: readonly OtherVoter[];
}

export interface LeadershipView {
  readonly now: number;
  readonly timing: Timing;
  readonly id: NodeId;
  readonly term: number;
  readonly configuration: Configuration;
  /** The leader, if this node is a follower. */
  readonly following: Option<NodeId>;
  readonly leading: Option<Leading>;
  readonly condition: Condition;
  readonly work: Work;
  readonly isTieBreaker: boolean;
  /** Whether a recent stall keeps this node's priority from counting (`../priority.ts`). */
  readonly isOnProbation: boolean;
  /** The latest pauses of this process, oldest first. */
  readonly pauses: readonly Pause[];
  /** A member that has never been reached is absent. */
  readonly peers: ReadonlyMap<NodeId, Peer>;
  readonly speedTests: ReadonlyMap<NodeId, SpeedTest>;
}

/** The occasion for a decision. */
export type LeadershipEvent =
  | { readonly type: "Tick" }
  /** This leader has applied the first entry of its term. */
  | { readonly type: "OwnTermApplied" }
  | { readonly type: "PrioritySet"; readonly priority: number }
  /** This process has a job, which adds `bonus` to its priority. */
  | { readonly type: "JobAdded"; readonly bonus: number }
  | { readonly type: "RunEnded"; readonly ms: number; readonly hasFailed: boolean }
  /** A failed job is about to start again in this process. */
  | { readonly type: "RestartDue" }
  /** A run has outlasted its abort by `ABORT_GRACE_MS`, or such a run has finally returned. */
  | { readonly type: "RunStuck"; readonly isStuck: boolean }
  /** `close` has begun or ceased to wait for a run. */
  | { readonly type: "RunFinishing"; readonly isFinishing: boolean }
  /** The log was compacted past a member's snapshot while this node made it. */
  | { readonly type: "SnapshotOutrun" }
  /** This release has become unable to read the state, or able again. */
  | { readonly type: "StateChecked"; readonly isReadable: boolean }
  /** This process is an ephemeral member of a store. */
  | { readonly type: "EphemeralStoreAdded" }
  /** This process has begun to shut down. */
  | { readonly type: "Closing" }
  /** This ephemeral member has finished its work, and has asked to be removed. */
  | { readonly type: "Leaving" }
  /** One of the probes of a `Probe` action has ended. */
  | { readonly type: "Probed" }
  /** Another follower has found that a majority should ignore the leader of `term`. */
  | { readonly type: "IgnoreRequested"; readonly term: number; readonly reason: string };

/** Transfer leadership to the voter that the reducer chooses, `among` these or else among all. */
export interface ResignAction {
  readonly type: "Resign";
  /** A `MoveReason`. One that a peer has sent may be of a later release. */
  readonly reason: string;
  readonly among: Option<readonly NodeId[]>;
}

/** What the shell must do. */
export type LeadershipAction =
  | ResignAction
  /** Probe these members at once. */
  | { readonly type: "Probe"; readonly peers: readonly NodeId[] }
  /** Show the operator that the leader should be replaced. */
  | { readonly type: "Complain"; readonly leader: NodeId; readonly reason: Defect }
  | { readonly type: "AskToLead"; readonly leader: NodeId; readonly reason: Defect }
  /** Forget the leader, whose messages are dropped from now on, and ask `allies` to do the same. */
  | { readonly type: "Ignore"; readonly leader: NodeId; readonly reason: string; readonly allies: readonly NodeId[] }
  /** Continue `test` with ever larger probes, up to `bytes` or until one takes longer than `limitMs`. */
  | {
    readonly type: "TestSpeed";
    readonly peer: NodeId;
    readonly test: SpeedTest;
    readonly bytes: number;
    readonly limitMs: number;
  };

/** A value, and what the shell must do because of it. */
export type Decided<A> = readonly [A, readonly LeadershipAction[]];
