// The mistakes that a host (the program around the reducer) can make, as data. Each kind lists the facts that are
// needed to describe it and to name its likely causes. `unknown` means that a kind has no facts besides its node.
//
// The watchers in this directory find them in a message log, and `fuzzRaft` in its own runs. `mistakes.ts` words them,
// and maps them to the rules of the contract for hosts.
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import type { FaultReason, RefusedReason } from "../../../../core/outbox.ts";
import type { MachineEvent } from "../../../checks/mod.ts";
import type { Malformed } from "../../../recorder/mod.ts";
import type { ErrorType } from "./rules.ts";

/** The inputs with which a host must answer an effect, such as `Persisted` after a `Persist`. */
export type Report =
  | "persisted"
  | "ownVote"
  | "ownPreVote"
  | "ownAcknowledgement"
  | "applied"
  | "restored"
  | "newSnapshot"
  | "snapshotStatus";

/** The facts of each kind of mistake, apart from the node at which it shows. */
export interface MistakeFacts extends FailureFacts {
  "malformed-input": Malformed;
  "old-state": { readonly lostInput: Message["type"] };
  "constant-random": { readonly timeouts: number; readonly random: number };
  "no-ticks-while-busy": unknown;
  "no-ticks-for-long": { readonly ms: number };
  "no-ticks-while-leaderless": { readonly rejections: number };
  "ticks-too-fast": { readonly ticks: number; readonly ms: number; readonly usualMs: number };
  "report-missing": {
    readonly report: Report;
    readonly ticks: number;
    readonly peer: NodeId | null;
    /** The index that `Applied` must reach, if the node gets that report for other indexes. */
    readonly index?: number | null;
  };

  "restarts-empty": { readonly term: number; readonly lastIndex: number };
  "term-lost": { readonly term: number; readonly stored: number };
  "vote-lost": { readonly term: number; readonly candidate: NodeId };
  "entries-lost": { readonly lastIndex: number; readonly stored: number };
  "acknowledged-entries-lost": { readonly lastIndex: number; readonly acknowledged: number };
  "entry-revived": { readonly entry: EntryId };
  "entry-changed": { readonly entry: EntryId };
  "commit-lost": { readonly commit: number; readonly stored: number };

  "objection": Objection & {
    readonly input: Message["type"];
    readonly effect: "Fault" | "Refused";
    /** Set if the input is a peer's message. */
    readonly peer?: NodeId | undefined;
    readonly reason: FaultReason | RefusedReason;
  };
  "runs-after-fault": unknown;
  "persisted-made-up": unknown;
  "persisted-out-of-order": unknown;
  "applied-too-far": { readonly index: number; readonly offered: number };
  "applied-out-of-order": { readonly index: number; readonly previous: number };
  "snapshot-too-far": { readonly snapshot: EntryId; readonly offered: number };
  "snapshot-of-wrong-term": { readonly snapshot: EntryId; readonly entryTerm: number };
  "read-context-reused": unknown;

  "restart-with-other-members": Mismatch & { readonly index: number };
  "start-with-other-members": Mismatch & { readonly other: NodeId };
  "snapshot-with-other-members": Mismatch & { readonly index: number };
  "change-skipped": { readonly applied: number; readonly index: number };
  "change-not-pending": { readonly followsSnapshot: boolean };
  "change-has-other-result": Mismatch & { readonly index: number; readonly other: NodeId };
  "change-has-other-base": Mismatch & { readonly index: number; readonly other: NodeId; readonly isRestart: boolean };

  // These show in the messages of a run of `fuzzRaft`, which sees no other input of a node.
  "sent-to-wrong-node": { readonly receiver: NodeId; readonly sentTo: NodeId };
  "stray-answered": unknown;
  "sent-before-write": {
    readonly promise: { readonly term: number } | { readonly index: number };
    /** Whether the run has such a vote, and such an acknowledgement. */
    readonly hasEarlyVote: boolean;
    readonly hasEarlyAcknowledgement: boolean;
  };
  "promise-broken": {
    readonly promise: "term" | "vote" | "entries";
    readonly hasRestarted: boolean;
    /** What the nodes lose anywhere in the run. */
    readonly losesHardState: boolean;
    readonly losesEntries: boolean;
    /** Whether the node shows an empty log, and whether it has ever had to replace an entry. */
    readonly isEmpty: boolean;
    readonly hasOverwrite: boolean;
  };
}

/** The failures of `fuzzRaft`. Its report has already described them, so only their causes are needed. */
interface FailureFacts {
  "error-thrown": Objection;

  "snapshot-data-wrong": unknown;
  "snapshot-term-wrong": unknown;
  "state-repeated": { readonly after: MachineEvent; readonly isRestore: boolean };
  "command-skipped": {
    readonly after: MachineEvent;
    /** Whether the node resumes right after a snapshot that it has had, or one that it was sent and did not restore. */
    readonly followsOwnSnapshot: boolean;
    readonly followsSentSnapshot: boolean;
    /** Whether any node has restored a snapshot at a restart. */
    readonly restoresAtStart: boolean;
  };
  "quorum-differs": unknown;
  "nodes-disagree": {
    readonly isAboutVotes: boolean;
    readonly isAboutApplied: boolean;
    /** Whether any node has restarted before, and whether such a node has had to replace an entry. */
    readonly hasRestarted: boolean;
    readonly hasOverwrite: boolean;
  };

  "votes-unused": { readonly hasSpareVote: boolean; readonly staysCandidate: boolean; readonly hasHadLeader: boolean };
  "responses-missing": unknown;
  "timer-silent": unknown;
  "timeouts-equal": unknown;
  "input-forgotten": unknown;
  "own-copy-uncounted": unknown;
  /** Both flags are about the time since the node's start. `hasSnapshot` means that a snapshot has reached it. */
  "commit-unapplied": { readonly hasApplied: boolean; readonly hasSnapshot: boolean };
  "follower-starved": { readonly awaitsStatus: boolean; readonly hasSnapshot: boolean };
  "snapshot-refused": unknown;
  "proposal-lost": unknown;
}

/** An error of the reducer, and what is known about the node's past. */
export interface Objection {
  readonly type: ErrorType;
  /** Whether the node objects to a compaction, and has had no `Applied` since its start. Null if that is unknown. */
  readonly lacksApplied: boolean | null;
  readonly isAtStart: boolean;
  readonly mayHaveRestarted: boolean;
  readonly mayHaveOverwritten: boolean;
  readonly mayHaveSnapshot: boolean;
}

interface Mismatch {
  readonly members: ConfigurationIds;
  readonly expected: ConfigurationIds;
}

export type MistakeKind = keyof MistakeFacts;
export type ObservationKind = Exclude<MistakeKind, keyof FailureFacts>;

export type Mistake<Kind extends MistakeKind = MistakeKind> = {
  readonly [K in Kind]: { readonly kind: K; readonly node: NodeId } & MistakeFacts[K];
}[Kind];

/** A mistake that the lines of a log show by themselves. */
export type Observation = Mistake<ObservationKind>;
