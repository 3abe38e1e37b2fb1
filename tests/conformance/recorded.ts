// The JSON lines of an etcd-io/raft recording. A line's fields determine its kind.
import * as t from "io-ts";
import { Base64, Count, exactly } from "../../effects/base/input/json.ts";
import { RecordedConfChange, RecordedConfig, RecordedMessage, RecordedSnapshot } from "./recorded_message.ts";
import { RecordedDelta, type RecordedRole, RecordedState } from "./recorded_state.ts";

/**
 * How a recorded run was produced. This determines which exclusion rules apply.
 *
 * @ignore
 */
export type RunKind = "example" | "suite" | "random" | "fuzz";

/** Starts a new run with its own nodes. */
export interface HeaderLine {
  readonly run: string;
  readonly kind: RunKind;
  readonly source: string;
  /** The simulation's settings, for information only. */
  readonly parameters?: { readonly [name: string]: unknown };
}

/** The stored state and applied index from which a node starts. */
export interface RecordedInit {
  readonly hardState: RecordedHardState | null;
  readonly confState: RecordedConfig;
  readonly applied: number;
}

/** etcd's HardState. */
export interface RecordedHardState {
  readonly term: number;
  readonly vote: number;
  readonly commit: number;
}

/** How the application drives a node. */
export interface RecordedRawNode {
  readonly asyncStorageWrites: boolean;
  readonly maxCommittedSizePerReady: number | null;
}

/** The complete state of one node. */
export interface LoadLine {
  readonly node: string;
  readonly load: RecordedState;
  /** The inputs from which the node was constructed. Present only for a new node. */
  readonly init?: RecordedInit;
  /** Present if the application collects pending work through `Ready` lines. */
  readonly rawNode?: RecordedRawNode;
}

/** A direct change to a node's state, made outside etcd's library, such as by a test. */
export interface PokeLine {
  readonly node: string;
  readonly poke: RecordedDelta;
}

/** A confirmed read that was requested on this node. */
export interface RecordedRead {
  readonly index: number;
  readonly context?: string;
}

/** The outputs and state changes of one call. */
export interface RecordedOutcome {
  readonly node: string;
  readonly send?: readonly RecordedMessage[];
  readonly after?: readonly RecordedMessage[];
  readonly reads?: readonly RecordedRead[];
  readonly confState?: RecordedConfig;
  readonly err?: string;
  readonly drew?: readonly number[];
  readonly set?: RecordedDelta;
  readonly panic?: string;
}

/** A call of `Step`: the node received a message. */
export interface StepLine extends RecordedOutcome {
  readonly step: RecordedMessage;
}

export interface TickLine extends RecordedOutcome {
  readonly tick: true;
}

/** The application applied a configuration change. */
export interface ConfLine extends RecordedOutcome {
  readonly conf: RecordedConfChange;
}

/** One recorded call on one node. */
export type TransitionLine = StepLine | TickLine | ConfLine;

/** etcd's SoftState. */
export interface RecordedSoftState {
  readonly lead: number;
  readonly role: RecordedRole;
}

/** etcd's Ready. */
export interface RecordedReady {
  readonly softState?: RecordedSoftState;
  readonly hardState?: RecordedHardState;
  /** First and last index. */
  readonly entries?: readonly number[];
  readonly snapshot?: RecordedSnapshot;
  /** First and last index. */
  readonly committedEntries?: readonly number[];
  readonly messages?: readonly RecordedMessage[];
  readonly reads?: readonly RecordedRead[];
  readonly mustSync: boolean;
  readonly onAdvance?: readonly RecordedMessage[];
}

/** RawNode's bookkeeping of the work that earlier Readys contained. */
export interface RecordedBookkeeping {
  readonly softState: RecordedSoftState;
  readonly hardState: RecordedHardState;
  readonly inProgress: number;
  readonly snapshotInProgress: boolean;
  readonly applying: number;
  readonly applyingSize: number;
  readonly applyingPaused: boolean;
}

/** The application collected the pending work of a node. */
export interface ReadyLine {
  readonly node: string;
  readonly ready: RecordedReady;
  readonly book: RecordedBookkeeping;
}

export type Line = HeaderLine | LoadLine | PokeLine | TransitionLine | ReadyLine;

const HardState: t.Type<RecordedHardState> = exactly("RecordedHardState", { term: Count, vote: Count, commit: Count });

const SoftState: t.Type<RecordedSoftState> = exactly("RecordedSoftState", {
  lead: Count,
  role: t.keyof({ follower: null, preCandidate: null, candidate: null, leader: null }),
});

const Header: t.Type<HeaderLine> = exactly("HeaderLine", {
  run: t.string,
  kind: t.keyof({ example: null, suite: null, random: null, fuzz: null }),
  source: t.string,
}, { parameters: t.UnknownRecord });

const Load: t.Type<LoadLine> = exactly("LoadLine", { node: t.string, load: RecordedState }, {
  init: exactly("RecordedInit", {
    hardState: t.union([HardState, t.null]),
    confState: RecordedConfig,
    applied: Count,
  }),
  rawNode: exactly("RecordedRawNode", {
    asyncStorageWrites: t.boolean,
    maxCommittedSizePerReady: t.union([Count, t.null]),
  }),
});

const Poke: t.Type<PokeLine> = exactly("PokeLine", { node: t.string, poke: RecordedDelta });

const Read: t.Type<RecordedRead> = exactly("RecordedRead", { index: Count }, { context: Base64 });

const OUTCOME = {
  send: t.readonlyArray(RecordedMessage),
  after: t.readonlyArray(RecordedMessage),
  reads: t.readonlyArray(Read),
  confState: RecordedConfig,
  err: t.string,
  drew: t.readonlyArray(Count),
  set: RecordedDelta,
  panic: t.string,
};

const Step: t.Type<StepLine> = exactly("StepLine", { node: t.string, step: RecordedMessage }, OUTCOME);

const Tick: t.Type<TickLine> = exactly("TickLine", { node: t.string, tick: t.literal(true) }, OUTCOME);

const Conf: t.Type<ConfLine> = exactly("ConfLine", { node: t.string, conf: RecordedConfChange }, OUTCOME);

const Ready: t.Type<ReadyLine> = exactly("ReadyLine", {
  node: t.string,
  ready: exactly("RecordedReady", { mustSync: t.boolean }, {
    softState: SoftState,
    hardState: HardState,
    entries: t.readonlyArray(Count),
    snapshot: RecordedSnapshot,
    committedEntries: t.readonlyArray(Count),
    messages: t.readonlyArray(RecordedMessage),
    reads: t.readonlyArray(Read),
    onAdvance: t.readonlyArray(RecordedMessage),
  }),
  book: exactly("RecordedBook", {
    softState: SoftState,
    hardState: HardState,
    inProgress: Count,
    snapshotInProgress: t.boolean,
    applying: Count,
    applyingSize: Count,
    applyingPaused: t.boolean,
  }),
});

/** The codec for each kind of line, by the field that identifies it. Frequent kinds come first. */
export const LINE_CODECS: readonly (readonly [field: string, codec: t.Decoder<unknown, Line> & { is: t.Is<Line> }])[] =
  [["step", Step], ["tick", Tick], ["ready", Ready], ["conf", Conf], ["poke", Poke], ["load", Load], ["run", Header]];
