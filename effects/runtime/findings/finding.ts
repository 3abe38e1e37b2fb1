// The result of a diagnosis, shared by `doctor`, `explain` and the viewer.
import type { NodeId } from "../../../core/entry.ts";

/** One incident. */
export interface Finding {
  /** The fault, or the symptom if no cause was found. */
  readonly cause: Cause;
  /** The start, in Unix milliseconds, or in milliseconds since the first step if the recording has no dates. */
  readonly from: number;
  /** Set if the incident began before `from`, at a time that no reporting node saw. Its length is then unknown. */
  readonly isStartUnknown?: boolean;
  /** The end: equal to `from` for an instant, null while ongoing. */
  readonly to: number | null;
  /** Set if the incident may have lasted beyond `to`, because nothing tested it afterwards. */
  readonly isEndUnknown?: boolean;
  /** Set if the incident happened at some time before `to`, which is only when a reporting node learned of it. */
  readonly isTimeUnknown?: boolean;
  /** The consequences of the fault. */
  readonly effects: readonly Consequence[];
}

/** The network links from `senders` to `receivers`. */
export interface Ways {
  /** The sending nodes. */
  readonly senders: readonly NodeId[];
  /** The receiving nodes. Empty if the links are among the senders. */
  readonly receivers: readonly NodeId[];
  /** Whether the reverse direction is affected too. */
  readonly bothWays: boolean;
}

/** A node's work on the migration to a new version of its machine. */
export interface Migrating {
  /** In a trial, the node's own requests may wait. In the switch, which includes the leader's last trial, all writes do. */
  readonly phase: "trial" | "switch";
  /** The new version. */
  readonly version: number;
}

/** The kinds of incident. */
export type Cause =
  /** A process stalled: it was paused, busy or short of CPU. */
  | { readonly type: "StoodStill"; readonly node: NodeId; readonly leader: boolean; readonly times?: number }
  /** Fsyncs were slow. */
  | { readonly type: "SlowDisk"; readonly node: NodeId; readonly leader: boolean; readonly slowestMs: number }
  /** No message arrived on these links. With `times`, they worked in between, and `longestMs` is the longest outage. */
  | { readonly type: "Cut"; readonly times?: number; readonly longestMs?: number } & Ways
  /** Some messages were lost between nodes that otherwise heard each other. */
  | { readonly type: "LostMessages"; readonly lost: number; readonly of: number } & Ways
  /** Messages were delayed. */
  | { readonly type: "SlowMessages"; readonly slowestMs: number } & Ways
  /** A node was silent for an unknown reason. `isRecorded` is false if its recording is missing. */
  | {
    readonly type: "Unheard";
    readonly node: NodeId;
    readonly leader: boolean;
    readonly by: readonly NodeId[];
    readonly isRecorded: boolean;
    /** Set on the last silence of a node that was removed from the cluster, at its end or later. */
    readonly isRemoved?: boolean;
    /** Set if another finding names the cause. */
    readonly isExplained?: boolean;
    readonly times?: number;
  }
  /** A node was started without some of what it had stored. */
  | { readonly type: "LostData"; readonly node: NodeId; readonly entries: number }
  /** A node without data ran under a member's id or at its address, and may have bootstrapped a second cluster. */
  | { readonly type: "Empty"; readonly node: NodeId; readonly isInSecondCluster?: boolean }
  /** A node kept running after its removal from the cluster. */
  | { readonly type: "Removed"; readonly node: NodeId }
  /** A node crashed and was restarted, at the same time as `others`. */
  | {
    readonly type: "Crashed";
    readonly node: NodeId;
    readonly leader: boolean;
    readonly times: number;
    readonly others?: readonly NodeId[];
  }
  /** Nodes were shut down gracefully and restarted, one of them `times` times. With `isRolling`, no two were down at once. */
  | {
    readonly type: "Restarted";
    readonly nodes: readonly NodeId[];
    readonly times?: number;
    readonly isRolling?: boolean;
  }
  /** A node was not running as a member. */
  | {
    readonly type: "Down";
    readonly node: NodeId;
    readonly leader: boolean;
    /** Set if the only evidence is that its recording ends, with or without a graceful shutdown. */
    readonly recordingEnd?: "closed" | "cut";
  }
  /** The leader transferred leadership. Without its recording, it may also have nominated a successor. */
  | { readonly type: "HandedOver"; readonly from: NodeId; readonly to: NodeId; readonly mayBeNomination?: boolean }
  /** A node received more requests than it could handle. */
  | { readonly type: "Overload"; readonly node: NodeId; readonly refused: number; readonly slowestMs: number | null }
  /** Valid requests failed. */
  | {
    readonly type: "FailedRequests";
    readonly node: NodeId;
    /** The number of rejected requests, and the most frequent reason. */
    readonly refused: number;
    readonly why: string | null;
    /** The number of requests with an unknown outcome, and the log index of the last one if known. */
    readonly undecided: number;
    readonly index: number | null;
  }
  /** Writes through a node were slow. */
  | { readonly type: "WritesWaited"; readonly node: NodeId; readonly slowestMs?: number }
  /** The cluster had no leader. With `isExplained`, another finding names the cause. */
  | { readonly type: "NoLeader"; readonly isExplained?: boolean }
  /** An election that no known fault accounts for. `moveReason` is the recorded reason, if a node decided on it. */
  | { readonly type: "LeaderChanged"; readonly node: NodeId; readonly term: number; readonly moveReason?: string }
  /** TLS or the handshake failed on these links. */
  | { readonly type: "LockedOut"; readonly reason: string } & Ways
  /** A state machine did not keep up with the committed entries, or it was `migrating`, at the same time as `others`. */
  | {
    readonly type: "SlowApply";
    readonly node: NodeId;
    readonly migrating?: Migrating;
    readonly others?: readonly NodeId[];
  }
  /** A self-explanatory problem, such as a differing replica. `code` names the kinds that have a next step. */
  | { readonly type: "Alert"; readonly node: NodeId; readonly what: string; readonly code?: string }
  /** A member does not catch up with the leader. */
  | { readonly type: "Behind"; readonly node: NodeId; readonly entries: number }
  /** A node's clock differs from the others. With `from`, it differs only from that node's, and either may be wrong. */
  | { readonly type: "ClockDiffers"; readonly node: NodeId; readonly byMs: number; readonly from?: NodeId }
  /** A node rejected an invalid input, or stopped because of an error. */
  | {
    readonly type: "Refused";
    readonly node: NodeId;
    readonly what: string;
    readonly stopped: boolean;
    readonly code?: string;
  };

/** The causes of one type. */
export type CauseOf<Type extends Cause["type"]> = Extract<Cause, { readonly type: Type }>;

/** The kinds of consequence. */
export type Consequence =
  /** Too many voters were unavailable at once. `until` is set if that has ended, although the incident has not. */
  | { readonly type: "NoQuorum"; readonly unavailable: readonly NodeId[]; readonly until?: number }
  /** Another node was elected. `moveReason` is the recorded reason, if a node decided on the move. */
  | {
    readonly type: "Elected";
    readonly node: NodeId;
    readonly term: number;
    readonly at: number;
    /** Set if no reporting node saw the election, so that `at` is only when one of them learned of it. */
    readonly isTimeUnknown?: boolean;
    readonly moveReason?: string;
  }
  /** There were `count` elections, the last won by `node`. */
  | {
    readonly type: "ElectedOften";
    readonly count: number;
    readonly node: NodeId;
    readonly at: number;
    /** Set if no reporting node saw the election, so that `at` is only when one of them learned of it. */
    readonly isTimeUnknown?: boolean;
    readonly moveReason?: string;
  }
  /** The slowest write took `ms`. */
  | { readonly type: "WritesWaited"; readonly ms: number }
  /** Requests were rejected or had an unknown outcome. */
  | { readonly type: "RequestsFailed"; readonly refused: number; readonly undecided: number }
  /** Uncommitted writes were overwritten by a new leader. */
  | { readonly type: "WritesReplaced"; readonly count: number };

/** The codes of alerts. Reports carry them as plain strings, so that later releases can add more. */
export type AlertCode =
  | "OtherCluster"
  | "ArchiveFailed"
  | "CertificateExpiry"
  | "DatabaseInUse"
  | "DeadVoter"
  | "DirectoryDeleted"
  | "DiskFull"
  | "HeapFull"
  | "MigrationFailed"
  | "NoRoomToApply"
  | "ResultsDiffer"
  | "ReplicasDiffer"
  | "SlowLeader"
  | "UnreadableState";
