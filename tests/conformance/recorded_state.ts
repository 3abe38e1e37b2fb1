// Recorded node states and deltas.
import * as t from "io-ts";
import { Count, exactly } from "../../effects/base/input/json.ts";
import { RecordedConfig, RecordedEntry, RecordedMessage, RecordedSnapshot } from "./recorded_message.ts";

export type RecordedRole = "follower" | "preCandidate" | "candidate" | "leader";

export interface RecordedPosition {
  readonly index: number;
  readonly term: number;
}

export interface RecordedLog {
  readonly snapshot: RecordedPosition;
  readonly entries: readonly RecordedEntry[];
  readonly stable: number;
  readonly pendingSnapshot: RecordedSnapshot | null;
}

/** A log delta: `snapshot` compacts the prefix, and `entries` replace the suffix that starts at `from`. */
export interface RecordedLogDelta {
  readonly snapshot?: RecordedPosition;
  readonly from?: number;
  readonly entries?: readonly RecordedEntry[];
  readonly stable?: number;
  readonly pendingSnapshot?: RecordedSnapshot | null;
}

/** etcd's Progress. */
export interface RecordedProgress {
  readonly match: number;
  readonly next: number;
  readonly state: "probe" | "replicate" | "snapshot";
  readonly sentCommit: number;
  readonly pendingSnapshot: number;
  readonly recentActive: boolean;
  readonly msgAppFlowPaused: boolean;
  readonly isLearner: boolean;
  /** The last index and payload bytes of each message in flight, oldest first. */
  readonly inflights: readonly (readonly number[])[];
}

/** A read that waits for a quorum. */
export interface RecordedPendingRead {
  readonly index: number;
  readonly request: RecordedMessage;
}

/** A leader's pending ReadIndex requests. */
export interface RecordedReadOnly {
  readonly confirmed: number;
  readonly pending: readonly RecordedPendingRead[];
  readonly acks: { readonly [id: string]: number };
}

/** A node's options. Null means no limit. */
export interface RecordedOptions {
  readonly electionTick: number;
  readonly heartbeatTick: number;
  readonly maxSizePerMsg: number | null;
  readonly maxInflightMsgs: number;
  readonly maxInflightBytes: number | null;
  readonly maxUncommittedSize: number | null;
  readonly checkQuorum: boolean;
  readonly preVote: boolean;
  readonly readOnlyOption: "safe" | "leaseBased";
  readonly disableProposalForwarding: boolean;
  readonly disableConfChangeValidation: boolean;
  readonly stepDownOnRemoval: boolean;
}

/** The fields that a delta replaces whole: all except the log and the progress. */
export interface RecordedFields {
  readonly id: number;
  readonly term: number;
  readonly vote: number;
  readonly lead: number;
  readonly role: RecordedRole;
  readonly isLearner: boolean;
  readonly commit: number;
  readonly applied: number;
  /** The snapshot that storage would provide for a peer, or null if none is available. */
  readonly snapshot: RecordedSnapshot | null;
  readonly config: RecordedConfig;
  readonly votes: { readonly [id: string]: boolean };
  readonly electionElapsed: number;
  readonly heartbeatElapsed: number;
  readonly timeout: number;
  readonly leadTransferee: number;
  readonly pendingConfIndex: number;
  readonly uncommittedSize: number;
  readonly readOnly: RecordedReadOnly;
  readonly pendingReadIndex: readonly RecordedMessage[];
  readonly options: RecordedOptions;
}

export interface RecordedState extends RecordedFields {
  readonly log: RecordedLog;
  readonly progress: { readonly [id: string]: RecordedProgress };
}

/** A state delta. A null progress removes that peer. */
export interface RecordedDelta extends Partial<RecordedFields> {
  readonly log?: RecordedLogDelta;
  readonly progress?: { readonly [id: string]: RecordedProgress | null };
}

const Position: t.Type<RecordedPosition> = exactly("RecordedPosition", { index: Count, term: Count });

const PendingSnapshot: t.Type<RecordedSnapshot | null> = t.union([RecordedSnapshot, t.null]);

const Limit: t.Type<number | null> = t.union([Count, t.null]);

const Log: t.Type<RecordedLog> = exactly("RecordedLog", {
  snapshot: Position,
  entries: t.readonlyArray(RecordedEntry),
  stable: Count,
  pendingSnapshot: PendingSnapshot,
});

const LogDelta: t.Type<RecordedLogDelta> = exactly("RecordedLogDelta", {}, {
  snapshot: Position,
  from: Count,
  entries: t.readonlyArray(RecordedEntry),
  stable: Count,
  pendingSnapshot: PendingSnapshot,
});

const Progress: t.Type<RecordedProgress> = exactly("RecordedProgress", {
  match: Count,
  next: Count,
  state: t.keyof({ probe: null, replicate: null, snapshot: null }),
  sentCommit: Count,
  pendingSnapshot: Count,
  recentActive: t.boolean,
  msgAppFlowPaused: t.boolean,
  isLearner: t.boolean,
  inflights: t.readonlyArray(t.readonlyArray(Count)),
});

const ReadOnly: t.Type<RecordedReadOnly> = exactly("RecordedReadOnly", {
  confirmed: Count,
  pending: t.readonlyArray(exactly("RecordedPendingRead", { index: Count, request: RecordedMessage })),
  acks: t.record(t.string, Count),
});

const Options: t.Type<RecordedOptions> = exactly("RecordedOptions", {
  electionTick: Count,
  heartbeatTick: Count,
  maxSizePerMsg: Limit,
  maxInflightMsgs: Count,
  maxInflightBytes: Limit,
  maxUncommittedSize: Limit,
  checkQuorum: t.boolean,
  preVote: t.boolean,
  readOnlyOption: t.keyof({ safe: null, leaseBased: null }),
  disableProposalForwarding: t.boolean,
  disableConfChangeValidation: t.boolean,
  stepDownOnRemoval: t.boolean,
});

const FIELDS = {
  id: Count,
  term: Count,
  vote: Count,
  lead: Count,
  role: t.keyof({ follower: null, preCandidate: null, candidate: null, leader: null }),
  isLearner: t.boolean,
  commit: Count,
  applied: Count,
  snapshot: PendingSnapshot,
  config: RecordedConfig,
  votes: t.record(t.string, t.boolean),
  electionElapsed: Count,
  heartbeatElapsed: Count,
  timeout: Count,
  leadTransferee: Count,
  pendingConfIndex: Count,
  uncommittedSize: Count,
  readOnly: ReadOnly,
  pendingReadIndex: t.readonlyArray(RecordedMessage),
  options: Options,
};

/** Codec of {@linkcode RecordedState}. */
export const RecordedState: t.Type<RecordedState> = exactly("RecordedState", {
  ...FIELDS,
  log: Log,
  progress: t.record(t.string, Progress),
});

/** Codec of {@linkcode RecordedDelta}. */
export const RecordedDelta: t.Type<RecordedDelta> = exactly("RecordedDelta", {}, {
  ...FIELDS,
  log: LogDelta,
  progress: t.record(t.string, t.union([Progress, t.null])),
});
