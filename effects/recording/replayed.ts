// What a replay yields: states, steps, and differences from the recording.
import type { NodeId } from "../../core/entry.ts";
import type { Message, MessageType } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import type { Outbox } from "../../core/outbox.ts";
import type { Place } from "./record.ts";

/** The state from which a replay starts, or resumes after a gap. */
export interface ReplayedStart {
  /** The run's id, which is the number of its first segment. */
  readonly run: number;
  /** The number of earlier steps in the run; 0 at node startup. */
  readonly before: number;
  /** The node's state. */
  readonly node: Node;
  /** The effects returned at startup; empty when resuming. */
  readonly outbox: Outbox;
  /** The file position of the keyframe. */
  readonly place: Place;
}

/** A step that was replayed. */
export interface ReplayedStep {
  /** The number of the run's first segment. */
  readonly run: number;
  /** The number of the step in its run, from 1. */
  readonly number: number;
  /** The step's time in milliseconds since the run started. */
  readonly ms: number;
  /** The state before the step. */
  readonly before: Node;
  /** The message that the node received. */
  readonly message: Message;
  /** The state after the step. */
  readonly after: Node;
  /** The resulting effects. */
  readonly outbox: Outbox;
  /** The file position of the step's record. */
  readonly place: Place;
}

/** Callbacks that observe a replay. */
export interface Watch {
  /** Called when a run starts, or resumes after a gap. */
  readonly started?: (start: ReplayedStart) => void;
  /** Called for each replayed step, including one that diverges. */
  readonly stepped?: (step: ReplayedStep) => void;
}

/** A divergence between replay and recording. */
export interface Difference {
  /** The number of the run's first segment. */
  readonly run: number;
  /** The node's id. */
  readonly node: NodeId;
  /** The first diverging step, or the last step before a mismatched keyframe. */
  readonly step: number;
  /** The type of the step's input; null if a keyframe differs. */
  readonly message: MessageType | null;
  /** The part of the outcome that differs. */
  readonly what: "outbox" | "state" | "outbox and state" | "keyframe" | "error";
  /** A description of the divergence. */
  readonly details: string;
  /** The file position of the record. */
  readonly place: Place;
}

/** The point at which a run without an end record stops. */
export interface CutEnd {
  /** The number of the run's first segment; 0 if the file has no segment record. */
  readonly run: number;
  /** The number of the run's steps that were read. */
  readonly steps: number;
  /** The size of the torn record at the end of the file. */
  readonly bytes: number;
  /** Whether a later restart confirms that the file is complete. */
  readonly whole: boolean;
  /** The position after the last complete record, or of the `cut` line in JSON Lines. */
  readonly place: Place;
}
