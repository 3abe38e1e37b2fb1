// A timeline merges the recordings of a cluster into one sequence of steps, in which every message is sent before it is
// received. `openTimeline` reads files; `buildTimeline` takes their contents and also runs in browsers.
import type { NodeId } from "../../../core/entry.ts";
import type { IgnoreReason, Message, PeerMessage, Persisted } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Step } from "../../../core/step.ts";
import type { Problem } from "../../base/problem.ts";
import type { DuplicateId } from "../../checks/mod.ts";
import type { TimedDisruption } from "../../recorder/mod.ts";
import type { Place, PlacedRecord } from "../../recording/mod.ts";

/** The steps of all nodes in a total order, numbered from 1. */
export interface Timeline {
  /** The nodes, in ascending order. */
  readonly nodes: readonly NodeId[];
  /** The number of steps. */
  readonly length: number;
  /** The runs of all nodes, in the order in which they begin. */
  readonly runs: readonly TimelineRun[];
  /** Per-step properties that need no replay, for drawing and searching. */
  readonly columns: TimelineColumns;
  /** Precomputed data for diagnosis. If absent, it is derived from the steps. */
  readonly evidence?: TimelineEvidence;
  /** Every stop, restart, change of links and lost message, in order. Only the log of a test cluster states them. */
  readonly disruptions?: readonly TimedDisruption[] | undefined;
  /** @ignore */
  readonly replacements?: readonly Replacement[];
  /** @ignore */
  readonly duplicateId?: DuplicateId | undefined;
  /** Returns a step. Throws a `RangeError` unless `number` is between 1 and {@linkcode Timeline.length}. */
  step(number: number): TimelineStep;
  /**
   * Returns every node's state after step `number`; 0 gives the initial states. A restart becomes visible with the
   * first step of the new run, or with any next step if it is among the {@linkcode Timeline.disruptions}.
   */
  state(number: number): ReadonlyMap<NodeId, Node>;
  /** The state of the step's node before the step. */
  before(number: number): Node;
  /** The state of the step's node after the step. */
  after(number: number): Node;
  /** Converts a node's own step number within `run` to a timeline number. Returns null if the step is not recorded. */
  find(node: NodeId, run: number, step: number): number | null;
}

/**
 * A time in which an empty node ran under the id `node`, as part of a second cluster.
 *
 * @ignore
 */
export interface Replacement {
  readonly node: NodeId;
  readonly from: number;
  readonly to: number;
}

/** One reducer call. Properties that need a replay are computed lazily. */
export interface TimelineStep {
  /** The step's number in the timeline, from 1. */
  readonly number: number;
  /** The node that took the step. */
  readonly node: NodeId;
  /** The number of the run in the recording of the node. */
  readonly run: number;
  /** The step's number within the run, from 1. */
  readonly step: number;
  /**
   * The approximate time in milliseconds, non-decreasing across the timeline: Unix time if the recordings have dates,
   * otherwise relative to the first step. Null if no times are recorded.
   */
  readonly at: number | null;
  /** The message that the node received. */
  readonly message: Message;
  /** The effects that the reducer returned. */
  readonly outbox: Outbox;
  /** The number of the step that sent the message; null if no node did, or if that step is not in the recordings. */
  readonly cause: number | null;
  /** The delivery outcome of each message sent, in outbox order. */
  readonly deliveries: readonly Delivery[];
  /** The file position of the step's record. */
  readonly place: Place;
}

/**
 * The delivery outcome of a message:
 * - "received": delivered in order.
 * - "late": overtaken by a later message. Responses that wait for an fsync are compared only with each other.
 * - "lost": never stepped, although the receiver was running. It either never arrived, or has {@linkcode Delivery.ignored}.
 * - "down": the receiver was not running.
 * - "unknown": no recording of the receiver covers that time, or the message may have been in flight when it ended.
 *   It may also have {@linkcode Delivery.isSuperseded}.
 */
export type Fate = "received" | "late" | "lost" | "down" | "unknown";

/** A message that a step sent. */
export interface Delivery {
  /** The message. A `Persisted` is listed only if delivered, because a later one can replace it. */
  readonly message: PeerMessage | Persisted;
  /** The ID of the receiving node. */
  readonly to: NodeId;
  /** The delivery outcome. */
  readonly fate: Fate;
  /** The step that received the message, or null. */
  readonly received: number | null;
  /** The steps that received a duplicate. */
  readonly duplicates: readonly number[];
  /**
   * Set if a host may have held the message back: an empty append that another one followed at once, a probe or
   * snapshot that repeats an earlier one, or a vote for a founder.
   */
  readonly isSuperseded?: boolean | undefined;
  /** Set if the message arrived, but the receiver's host kept it from the reducer. */
  readonly ignored?: {
    /** The step that recorded the decision. */
    readonly step: number;
    /** Why the message was ignored. */
    readonly reason: IgnoreReason;
    /** Set if the sender was a leader that the receiver wanted replaced. */
    readonly moveReason?: string;
  } | undefined;
}

/**
 * How a run ended: "closed" gracefully, "cut" without an end record (crashed or still running), or at a "gap" in the
 * recording.
 */
export type RunEnd = "closed" | "cut" | "gap";

/** Consecutive recorded steps of one node, from a start or gap to the next stop or gap. */
export interface TimelineRun {
  /** The node's id. */
  readonly node: NodeId;
  /** The number of the run in the recording of the node. */
  readonly run: number;
  /** The number of earlier steps in the run: 0 unless its beginning is missing. */
  readonly before: number;
  /** Whether files of the recording are missing just before it. Nothing is known about the node in that time. */
  readonly followsMissing?: boolean;
  /** Whether the node ran again after it had closed this run, although its recording has no later one. */
  readonly isOutlived?: boolean;
  /** The timeline number of the first step; 0 if the run has no steps. */
  readonly first: number;
  /** The timeline number of the last step; 0 if the run has no steps. */
  readonly last: number;
  /** The initial state. */
  readonly state: Node;
  /** The effects returned at startup. */
  readonly outbox: Outbox;
  /**
   * How far the node's wall clock was ahead of the cluster median at startup, in milliseconds, estimated from messages.
   * Null if the recording has no wall-clock time, or if the clock was set during the run.
   */
  readonly aheadMs?: number | null;
  /** How the run ended. */
  readonly end: RunEnd;
  /** The error that stopped the node, if one was recorded. */
  readonly why?: string | undefined;
  /** The number of unrecorded steps that follow, if the run ends at a gap. A message log gives 0, for unknown. */
  readonly leftOut: number;
  /** The file position at which the run starts. */
  readonly place: Place;
}

/** Per-step properties, indexed by step number minus 1. Do not modify the arrays. */
export interface TimelineColumns {
  /** The position of the node in {@linkcode Timeline.nodes}. */
  readonly node: Uint16Array;
  /** The type of the message, as the tag that `effects/wire/message_table.ts` gives it. */
  readonly message: Uint8Array;
  /** The number of the step that sent the message; 0 if there is none. */
  readonly cause: Int32Array;
  /** The time, as in {@linkcode TimelineStep}; NaN if unknown. */
  readonly at: Float64Array;
  /** The role after the step: 0 follower, 1 pre-candidate, 2 candidate, 3 leader. */
  readonly role: Uint8Array;
  /** The term after the step. */
  readonly term: Float64Array;
  /** The commit index after the step. */
  readonly commit: Float64Array;
  /** A bit set of {@linkcode STEP_FLAGS}. */
  readonly flags: Uint8Array;
}

/** Additional columns for diagnosis. Do not modify the arrays. */
export interface TimelineEvidence {
  /** The peer that sent each step's message; 0 for local input. */
  readonly from: Int32Array;
  /** The number of unapplied log entries after each step. */
  readonly unapplied: Int32Array;
  /** Their size in KiB on a leader, and 0 on other nodes. */
  readonly unappliedKib: Int32Array;
  /** The delivery outcome of every message. */
  readonly messages: SentMessages;
}

/** All sent messages as parallel arrays. Each node's messages are in send order. */
export interface SentMessages {
  /** The sending step. */
  readonly sent: Int32Array;
  /** The receiver; 0 for a `Persisted` message. */
  readonly to: Int32Array;
  /** The receiving step, or 0. */
  readonly received: Int32Array;
  /** 1 if the message was held until a disk write completed, otherwise 0. */
  readonly waits: Uint8Array;
  /** 1 if the message has {@linkcode Delivery.isSuperseded}, otherwise 0. */
  readonly superseded?: Uint8Array;
}

/** Bit flags for notable events in a step. */
export const STEP_FLAGS = {
  /** Role, term or leader changed. */
  role: 1,
  /** The commit index advanced. */
  commit: 2,
  /** A snapshot was sent, installed or made. */
  snapshot: 4,
  /** The applied configuration changed. */
  configuration: 8,
  /** A request was rejected. */
  rejected: 16,
  /** The outbox contains a `Refused` or `Fault` effect. */
  fault: 32,
  /** The step sent a message that was not received. */
  lost: 64,
  /** The step's message was reordered or duplicated. */
  late: 128,
} as const;

/** How to open a timeline. */
export interface TimelineOptions {
  /** Compare the replay with the recorded hashes and fail on a difference. Default: true. */
  readonly verify?: boolean;
  /** The reducer to replay with. Default: the core's `step`. */
  readonly step?: (node: Node, message: Message) => Step;
  /** Keep only hashes of payloads, which saves memory but leaves commands undescribed. Default: false. */
  readonly withoutPayloads?: boolean;
  /** The number of steps between stored states of a node. Default: 256. */
  readonly keepEvery?: number;
  /** The test to read from a message log. */
  readonly run?: string;
  /** Called for every record read. */
  readonly watch?: (placed: PlacedRecord) => void;
  /** A counter that is incremented by the number of bytes read. */
  readonly count?: { bytes: number };
}

/** Why a timeline cannot be opened. */
export interface TimelineError extends Problem {
  /** Set if the recording is readable but the replay diverges from it. */
  readonly differs?: true;
}
