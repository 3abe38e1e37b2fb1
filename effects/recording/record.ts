// The records of a recording, independent of encoding. A run is an initial state plus the messages that followed.
//
// A run starts with a `Segment` and a `Keyframe`. Further keyframes, at each segment, after each gap and periodically,
// let a replay start there. A keyframe's log follows in `Entries` records, interleaved with later steps.
import type { Option } from "fp-ts/lib/Option.js";
import type { Entry, EntryId, NodeId } from "../../core/entry.ts";
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import { describePlace, type Place, recognizeAcrossCopies } from "../base/problem.ts";
import type { Version } from "../wire/version.ts";
import type { Payloads } from "../wire/payload.ts";
import type { Hashes } from "./step_checks.ts";
import { RecordingError } from "../base/input/recording_error.ts";

export { describePlace, type Place };

/** The header of a segment file. */
export interface SegmentRecord {
  /** The record type. */
  readonly type: "Segment";
  /** The version of the format. */
  readonly version: Version;
  /** The segment's number, consecutive within a recording. */
  readonly sequence: number;
  /** The number of the segment with which the run began. */
  readonly run: number;
  /** The number of earlier steps in the run. */
  readonly before: number;
  /** The recorded node's id. */
  readonly node: NodeId;
  /** How much of each command is recorded. */
  readonly payloads: Payloads;
  /** The cluster's name, if known. */
  readonly cluster: Option<string>;
  /** The raftfold version that wrote the segment. */
  readonly program: string;
  /** The wall-clock time at which the segment was created, if known. */
  readonly began: Option<string>;
  /** The size in bytes of the previous segment at restart. Set only in a run's first segment, since format 1.1. */
  readonly found?: number | undefined;
  /** Added by readers: the number of segments that are missing between this one and the previous one. */
  readonly missing?: number | undefined;
}

/** Why a keyframe was written. */
export type KeyframeCause = "start" | "segment" | "interval" | "gap";

/** A complete node state, except for the log entries. */
export interface KeyframeRecord {
  /** The record type. */
  readonly type: "Keyframe";
  /** Why the keyframe was written. "start" begins a run. */
  readonly cause: KeyframeCause;
  /** The number of earlier steps in the run. */
  readonly before: number;
  /** The state. Its log has only the snapshot position. */
  readonly node: Node;
  /** The position of the log's last entry. */
  readonly last: EntryId;
  /** The last index that the node applied at startup, or 0. */
  readonly applies: number;
}

/** The next entries of the log of the last keyframe. */
export interface EntriesRecord {
  /** The record type. */
  readonly type: "Entries";
  /** The position before the first entry. */
  readonly prev: EntryId;
  /** Consecutive log entries. */
  readonly entries: readonly Entry[];
}

/** A batch of consecutive steps. */
export interface StepsRecord {
  /** The record type. */
  readonly type: "Steps";
  /** The number of earlier steps in the run. */
  readonly before: number;
  /** The time of the first step or of the segment's creation, in milliseconds since the run started. */
  readonly ms: number;
  /** The time of each step, since format 1.2. */
  readonly times?: readonly number[];
  /** The messages that the node received, in order. */
  readonly messages: readonly Message[];
  /** The checksum of each step's outcome. */
  readonly checks: readonly number[];
  /** The hashes after the last step. */
  readonly hashes: Hashes;
}

/** Steps that were left out, because the recorder could not keep up or could not write. */
export interface GapRecord {
  /** The record type. */
  readonly type: "Gap";
  /** The number of earlier steps in the run. */
  readonly before: number;
  /** The number of dropped steps. */
  readonly steps: number;
}

/** Marks a run whose recorder was closed normally. */
export interface EndRecord {
  /** The record type. */
  readonly type: "End";
  /** The number of steps in the run. */
  readonly before: number;
  /** The error that stopped the node, if any. Since format 1.2. */
  readonly why?: string | undefined;
}

/** Added by readers when a run has no end record: the node crashed or is still running, or the file is truncated. */
export interface CutRecord {
  /** The record type. */
  readonly type: "Cut";
  /** The number of the run's steps that were read. */
  readonly before: number;
  /** The size of the torn record at the end of the file. */
  readonly bytes: number;
  /** Whether the file is known to be complete, because the node recorded the same size at its next start. */
  readonly whole?: boolean | undefined;
}

/** A record that a recorder writes. */
export type WrittenRecord = SegmentRecord | KeyframeRecord | EntriesRecord | StepsRecord | GapRecord | EndRecord;

/** Any record that a reader yields. */
export type RecordingRecord = WrittenRecord | CutRecord;

/** Several records of a message log can share a line, so they carry an explicit order. */
export type OrderedPlace = Place & { readonly order?: number };

/** A record with its file position. */
export interface PlacedRecord {
  /** The decoded record. */
  readonly record: RecordingRecord;
  /** The file and offset or line. */
  readonly place: Place;
}

/** The records of one recording, in batches. */
export type Records = AsyncIterable<readonly PlacedRecord[]> | Iterable<readonly PlacedRecord[]>;

/** Thrown when a replay diverges from the recording. */
export class Disagreement extends RecordingError {
  /** Distinguishes divergence from an unreadable recording. */
  readonly differs = true;
}
recognizeAcrossCopies(Disagreement, "Disagreement");
